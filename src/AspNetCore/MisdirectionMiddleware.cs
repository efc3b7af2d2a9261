using System.Net;
using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;

namespace Coordination.AspNetCore;

/// <summary>Answers 421 to a call for a crashed service whose address this application has taken over.</summary>
internal sealed class MisdirectionMiddleware(IOptions<HostedServiceNames> names) : IStartupFilter
{
    private readonly HashSet<string> _services = new(names.Value.All.Select(Uri.EscapeDataString), StringComparer.OrdinalIgnoreCase);

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(InvokeAsync));

    private static bool IsLocal(string socket, ConnectionInfo connection)
    {
        IPAddress? local = connection.LocalIpAddress is { IsIPv4MappedToIPv6: true } mapped ? mapped.MapToIPv4() : connection.LocalIpAddress;
        return local is not null && (socket == new IPEndPoint(local, connection.LocalPort).ToString()
            || (IPAddress.IsLoopback(local) && socket == Invariant($"localhost:{connection.LocalPort}")));
    }

    // A proxy or a redirect passes the header on, but to another socket or host. With IIS and HTTP.sys, applications share a socket by path.
    private Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        HttpRequest request = context.Request;
        if (((string?)request.Headers[ServiceTarget.Header])?.Split('@', ' ') is not [var service, var socket, var host] || _services.Contains(service)
            || !IsLocal(socket, context.Connection) || host != request.Headers.Host || request.PathBase.HasValue)
        {
            return next(context);
        }

        context.Response.StatusCode = StatusCodes.Status421MisdirectedRequest;
        context.Response.Headers[ServiceTarget.Header] = socket;
        return Task.CompletedTask;
    }
}
