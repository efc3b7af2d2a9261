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
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(InvokeAsync));

    // Another process can listen on the same port of another loopback address, so only two of them are localhost.
    private static string[] SocketsOf(ConnectionInfo connection)
    {
        IPAddress? local = connection.LocalIpAddress is { IsIPv4MappedToIPv6: true } mapped ? mapped.MapToIPv4() : connection.LocalIpAddress;
        if (local is null)
            return [];

        string socket = new IPEndPoint(local, connection.LocalPort).ToString();
        return OwnAddress.IsLocalhost(local) ? [socket, Invariant($"localhost:{connection.LocalPort}")] : [socket];
    }

    private Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        HttpRequest request = context.Request;
        if ((string?)request.Headers[ServiceTarget.Header] is not { } value)
            return next(context);

        if (IsMisdirected(request, value))
        {
            context.Response.StatusCode = StatusCodes.Status421MisdirectedRequest;
            context.Response.Headers[ServiceTarget.Header] = value;
            return Task.CompletedTask;
        }

        // The application cannot verify a signature without a header that it covers.
        if (!ServiceTarget.IsSigned(request.Headers))
            request.Headers.Remove(ServiceTarget.Header);
        return next(context);
    }

    // A proxy or a redirect passes the header on, but to another socket or host. With IIS and HTTP.sys, applications share a socket by path.
    private bool IsMisdirected(HttpRequest request, string value) => !request.PathBase.HasValue
        && ServiceTarget.IsForOther(value, SocketsOf(request.HttpContext.Connection), request.Headers.Host, names.Value.All);
}
