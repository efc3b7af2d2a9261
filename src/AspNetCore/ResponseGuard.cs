using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Coordination.Recipes;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.Abstractions;
using Microsoft.AspNetCore.Mvc.Filters;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.Extensions.Options;
using CandidateSet = Microsoft.AspNetCore.Routing.Matching.CandidateSet;

namespace Coordination.AspNetCore;

/// <summary>
/// Throws when a lost lock has cut a response short. It runs around every endpoint, inside the application's middleware.
/// After a normal return, a compressor would mark the end of the body, and a cache would store it.
/// </summary>
internal sealed class ResponseGuard : MatcherPolicy, IEndpointSelectorPolicy
{
    private readonly ConditionalWeakTable<Endpoint, Endpoint> _guarded = [];

    /// <summary>The last policy, because others can replace an endpoint too.</summary>
    public override int Order => int.MaxValue;

    /// <summary>
    /// After an exception, the web server sends what was flushed, such as an error event, and omits the end of the body. HTTP/1.0 marks no
    /// end, so only a reset shows the failure there.
    /// </summary>
    public static async Task RunAsync(HttpContext context, RequestDelegate next)
    {
        IHttpResponseBodyFeature body = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        WatchedBody watched = body as WatchedBody ?? new(body);
        context.Features.Set<IHttpResponseBodyFeature>(watched);
        try
        {
            await next(context);
        }
        finally
        {
            if (context.Features.Get<IHttpResponseBodyFeature>() == watched)
                context.Features.Set(body);
        }

        if (!LostHandleScope.IsResponseCutShort || !ReportsSuccess(context))
            return;
        if (HttpProtocol.IsHttp10(context.Request.Protocol) && !LockProblem.CanReplace(context.Response))
            context.Abort();
        throw Failure();
    }

    public static LockLostException Failure() => new("The request lost its lock while it produced its response.");

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => true;

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (int i = 0; i < candidates.Count; i++)
        {
            if (candidates.IsValidCandidate(i))
                candidates.ReplaceEndpoint(i, _guarded.GetValue(candidates[i].Endpoint, Guard), candidates[i].Values);
        }

        return Task.CompletedTask;
    }

    private static Endpoint Guard(Endpoint endpoint)
    {
        if (endpoint.RequestDelegate is not { } handler || endpoint.Metadata.GetMetadata<ActionDescriptor>() is not null)
            return endpoint;

        RequestDelegate guarded = context => RunAsync(context, handler);
        if (endpoint is RouteEndpoint route)
            return new RouteEndpoint(guarded, route.RoutePattern, route.Order, route.Metadata, route.DisplayName);

        // Middleware may depend on the type of a derived endpoint.
        return endpoint.GetType() == typeof(Endpoint) ? new(guarded, endpoint.Metadata, endpoint.DisplayName) : endpoint;
    }

    /// <summary>Over HTTP/2 and HTTP/3, a WebSocket has the status 200. So has a gRPC error, whose own status is a trailer.</summary>
    private static bool ReportsSuccess(HttpContext context) =>
        context.Response.StatusCode is >= 200 and <= 299
        && context.Features.Get<IExceptionHandlerFeature>() is null
        && !HttpMethods.IsConnect(context.Request.Method)
        && (context.Response.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) != true
            || context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers["grpc-status"].ToString() == "0");

    /// <summary>
    /// Guards actions and pages with a filter, so that a request's endpoint stays the object that <see cref="EndpointDataSource"/> lists.
    /// Minimal APIs have no global filter, but their data source creates new objects for each reader anyway.
    /// </summary>
    internal sealed class ForMvc : IPostConfigureOptions<MvcOptions>, IAsyncResourceFilter, IOrderedFilter
    {
        public int Order => int.MinValue;

        public void PostConfigure(string? name, MvcOptions options) => options.Filters.Insert(0, this);

        public Task OnResourceExecutionAsync(ResourceExecutingContext context, ResourceExecutionDelegate next) =>
            RunAsync(context.HttpContext, async _ =>
            {
                // MVC reports an exception in the result of next() instead of throwing it.
                if (await next() is { Exception: { } failure, ExceptionHandled: false })
                    ExceptionDispatchInfo.Throw(failure);
            });
    }

    /// <summary>Notices <c>Response.CompleteAsync()</c>, because ASP.NET Core does not tell whether a response is complete.</summary>
    private sealed class WatchedBody(IHttpResponseBodyFeature body) : IHttpResponseBodyFeature
    {
        public Stream Stream => body.Stream;

        public PipeWriter Writer => body.Writer;

        public void DisableBuffering() => body.DisableBuffering();

        public Task StartAsync(CancellationToken cancellationToken = default) => body.StartAsync(cancellationToken);

        public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
            body.SendFileAsync(path, offset, count, cancellationToken);

        public Task CompleteAsync()
        {
            LostHandleScope.RecordCompletion();
            return body.CompleteAsync();
        }
    }
}
