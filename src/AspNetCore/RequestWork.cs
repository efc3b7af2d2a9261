using System.Runtime.CompilerServices;
using System.Text;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace Coordination.AspNetCore;

/// <summary>Names a request in the znodes of its locks, by its method and route template. Nothing that the caller chose freely is stored.</summary>
internal sealed class RequestWork(string method, WorkMarker marker)
{
    private const string EventStream = "text/event-stream";

    private static readonly TimeSpan ShortStream = TimeSpan.FromSeconds(10);

    private static readonly string[] KnownMethods =
    [
        HttpMethods.Get, HttpMethods.Post, HttpMethods.Put, HttpMethods.Patch, HttpMethods.Delete, HttpMethods.Head, HttpMethods.Options,
        HttpMethods.Connect, HttpMethods.Trace, HttpMethods.Query,
    ];

    private static readonly ConditionalWeakTable<Endpoint, RequestWork> LastOfEndpoints = [];

    private string Method => method;

    private WorkMarker Marker => marker;

    public static WorkMarker? Of(HttpContext context)
    {
        if (context.GetEndpoint() is not RouteEndpoint endpoint)
            return null;

        string method = context.Request.Method;
        LockWorkKind kind = AsksForStream(context.Request) ? LockWorkKind.Stream : LockWorkKind.Request;
        if (LastOfEndpoints.TryGetValue(endpoint, out RequestWork? last) && last.Method == method && last.Marker.Kind == kind)
            return last.Marker;

        var marker = new WorkMarker(kind, $"{NameOf(method, endpoint)} {NameOf(endpoint.RoutePattern)}");
        LastOfEndpoints.AddOrUpdate(endpoint, new(method, marker));
        return marker;
    }

    public static bool IsEventStream(string? mediaType) => mediaType?.StartsWith(EventStream, StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Corrects the record of a request that has turned out to be an event stream, unless that ends soon. It never fails.</summary>
    public static async Task RecordStreamAsync(Hold hold)
    {
        await ((Task)hold.Ended).WaitAsync(ShortStream, hold.Context.Time, CancellationToken.None).ConfigureAwait(RetryRules.NoThrow);
        if (!hold.IsHeld)
            return;

        ICoordinationClient client = hold.Context.Client;
        try
        {
            if (await client.TryGetAsync(hold.Contender.Path) is not { } znode || znode.Stat.Czxid != hold.Contender.Czxid)
                return;

            string data = Encoding.UTF8.GetString(znode.Data.Span);
            if (hold.IsHeld && WorkMarker.Read(data) is { Kind: LockWorkKind.Request })
                await client.TrySetAsync(znode.Path, Encoding.UTF8.GetBytes(WorkMarker.AsStream(data)), znode.Stat.Version);
        }
        catch (Exception)
        {
            // The record is only diagnostic.
        }
    }

    /// <summary>Over HTTP/2 and HTTP/3, a WebSocket begins with CONNECT.</summary>
    private static bool AsksForStream(HttpRequest request) =>
        HttpMethods.IsConnect(request.Method)
        || string.Equals(request.Headers.Upgrade, "websocket", StringComparison.OrdinalIgnoreCase)
        || string.Equals(request.Headers.Accept, EventStream, StringComparison.OrdinalIgnoreCase);

    private static string NameOf(string method, Endpoint endpoint) =>
        KnownMethods.Concat(endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? [])
            .FirstOrDefault(known => HttpMethods.Equals(known, method)) ?? "HTTP";

    /// <summary>All actions of a conventional route share its template, so the action's name is added.</summary>
    private static string NameOf(RoutePattern pattern)
    {
        string template = $"/{pattern.RawText?.TrimStart('~', '/')}";
        return pattern.GetParameter("action") is not null && pattern.RequiredValues.GetValueOrDefault("action") is string action
            ? $"{template} ({pattern.RequiredValues.GetValueOrDefault("controller") as string}.{action})"
            : template;
    }
}
