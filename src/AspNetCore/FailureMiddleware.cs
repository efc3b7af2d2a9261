using System.Net.Mime;
using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.OutputCaching;

namespace Coordination.AspNetCore;

/// <summary>
/// The outermost middleware. It tracks the locks that a request takes, answers the SDK's exceptions that nothing else has handled, and
/// aborts a response that a lost lock has cut short.
/// </summary>
internal sealed class FailureMiddleware : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(InvokeAsync));

    private static async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        using var handles = LostHandleScope.Enter(static features => IsCutShort((IFeatureCollection)features), context.Features);
        using var label = WorkLabel.Enter(static features => RequestWork.LabelOf((IFeatureCollection)features), context.Features);
        try
        {
            await next(context);
        }
        catch (Exception e) when (FailureResponse.For(context, FirstFailure(context) ?? e) is { } response)
        {
            await response.WriteAsync();
            return;
        }

        if (FirstFailure(context) is { } failure)
        {
            // The error page does not accept the request's method.
            if (context.Response.StatusCode == StatusCodes.Status405MethodNotAllowed && FailureResponse.For(context, failure) is { } response)
                await response.WriteAsync();
        }
        else if (handles.IsResponseCutShort && ReportsSuccess(context))
        {
            await FailAsync(context);
        }
    }

    /// <summary>
    /// After an exception, the web server sends what was flushed, such as an error event, and omits the end of the body. It leaves a completed
    /// response alone. HTTP/1.0 marks no end, so only a reset shows the failure there.
    /// </summary>
    private static async Task FailAsync(HttpContext context)
    {
        var lost = new LockLostException("The request lost its lock while it produced its response.");
        if (FailureResponse.For(context, lost) is { } response)
            await response.WriteAsync();
        else if (HttpProtocol.IsHttp10(context.Request.Protocol))
            context.Abort();
        else
            throw lost;
    }

    /// <summary>Runs after a loss. It also keeps the response out of the output cache, which stores it before this middleware can act.</summary>
    private static bool IsCutShort(IFeatureCollection features)
    {
        bool isStreaming = IsStreaming(features);
        if (isStreaming)
            features.Get<IOutputCacheFeature>()?.Context.AllowCacheStorage = false;
        return isStreaming;
    }

    /// <summary>The exception that <c>UseExceptionHandler</c> caught, if any. That middleware throws another one if its page is missing.</summary>
    private static Exception? FirstFailure(HttpContext context) => context.Features.Get<IExceptionHandlerFeature>()?.Error;

    /// <summary>
    /// Whether the handler has begun a body whose end the client cannot verify. Any of the request's tasks can call this, so it avoids the
    /// caches of <c>HttpContext</c>.
    /// </summary>
    private static bool IsStreaming(IFeatureCollection features) =>
        features.Get<IHttpResponseFeature>() is { Headers.ContentLength: null } response
        && (response.HasStarted
            || AnnouncesBody(response.Headers.ContentType)
            || features.Get<IHttpResponseBodyFeature>()?.Writer is { CanGetUnflushedBytes: true, UnflushedBytes: > 0 });

    /// <summary>
    /// After a content type, the first rows can be in the handler's own buffer. Plain text and JSON prove nothing, because ASP.NET Core and
    /// middleware set those types before the handler has a result.
    /// </summary>
    private static bool AnnouncesBody(string? contentType) =>
        contentType?.Split(';')[0].Trim().ToLowerInvariant() is not (null or MediaTypeNames.Text.Plain or MediaTypeNames.Application.Json);

    /// <summary>Over HTTP/2 and HTTP/3, a WebSocket has the status 200. So has a gRPC error, whose own status is a trailer.</summary>
    private static bool ReportsSuccess(HttpContext context) =>
        context.Response.StatusCode is >= 200 and <= 299
        && !HttpMethods.IsConnect(context.Request.Method)
        && (context.Response.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) != true
            || context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers["grpc-status"].ToString() == "0");
}
