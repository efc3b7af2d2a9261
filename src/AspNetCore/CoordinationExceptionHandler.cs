using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.AspNetCore;

/// <summary>Answers the SDK's exceptions before the application's later handlers, for an application that calls <c>AddExceptionHandler</c>.</summary>
internal sealed class CoordinationExceptionHandler : IExceptionHandler, IDeveloperPageExceptionFilter
{
    public async ValueTask<bool> TryHandleAsync(HttpContext httpContext, Exception exception, CancellationToken cancellationToken) =>
        await TryRespondAsync(httpContext, exception, HasErrorPage(httpContext));

    public async Task HandleExceptionAsync(ErrorContext errorContext, Func<ErrorContext, Task> next)
    {
        if (!await TryRespondAsync(errorContext.HttpContext, errorContext.Exception, hasPage: true))
            await next(errorContext);
    }

    /// <summary>
    /// Whether <c>UseExceptionHandler</c> has a page. Its options are not visible here, but it has already set the page's path. Without a
    /// path, it needs either a delegate or the problem details service.
    /// </summary>
    private static bool HasErrorPage(HttpContext context) =>
        !string.Equals(context.Features.Get<IExceptionHandlerFeature>()?.Path, context.Request.Path.Value, StringComparison.Ordinal)
        || context.RequestServices.GetService<IProblemDetailsService>() is null;

    /// <returns>Whether the response is complete. A browser gets only the status and <c>Retry-After</c> if a page writes the body.</returns>
    private static async Task<bool> TryRespondAsync(HttpContext context, Exception failure, bool hasPage)
    {
        if (FailureResponse.For(context, failure) is not { } response)
            return false;

        if (hasPage && response.IsForBrowser)
        {
            response.ImposeStatus();
            return false;
        }

        await response.WriteAsync();
        return true;
    }
}
