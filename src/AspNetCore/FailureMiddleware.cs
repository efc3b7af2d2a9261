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
/// Runs around the application's middleware. It tracks the locks that a request takes, answers the SDK's exceptions that nothing else has handled,
/// and guards the responses that middleware writes without an endpoint.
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
            await ResponseGuard.RunAsync(context, next);
        }
        catch (Exception e) when (FailureResponse.For(context, FirstFailure(context) ?? e) is { } response)
        {
            await response.WriteAsync();
            return;
        }

        // The error page does not accept the request's method.
        if (FirstFailure(context) is { } failure
            && context.Response.StatusCode == StatusCodes.Status405MethodNotAllowed
            && FailureResponse.For(context, failure) is { } replacement)
        {
            await replacement.WriteAsync();
        }
    }

    /// <summary>Runs after a loss. It also keeps the response out of the output cache, even if the handler completes it.</summary>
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
    /// caches of <c>HttpContext</c>. A compressor sets the content encoding at the first write, and can keep the bytes until a flush.
    /// A seekable body is the buffer of a middleware, such as a response logger.
    /// </summary>
    private static bool IsStreaming(IFeatureCollection features) =>
        features.Get<IHttpResponseFeature>() is { Headers.ContentLength: null } response
        && (response.HasStarted
            || response.Headers.ContentEncoding.Count > 0
            || AnnouncesBody(response.Headers.ContentType)
            || features.Get<IHttpResponseBodyFeature>()
                is { Writer: { CanGetUnflushedBytes: true, UnflushedBytes: > 0 } } or { Stream: { CanSeek: true, Length: > 0 } });

    /// <summary>
    /// After a content type, the first rows can be in the handler's own buffer. Plain text and JSON prove nothing, because ASP.NET Core and
    /// middleware set those types before the handler has a result.
    /// </summary>
    private static bool AnnouncesBody(string? contentType) =>
        contentType?.Split(';')[0].Trim().ToLowerInvariant() is not (null or MediaTypeNames.Text.Plain or MediaTypeNames.Application.Json);
}
