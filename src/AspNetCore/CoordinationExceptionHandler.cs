using Coordination.Client;
using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.AspNetCore;

/// <summary>
/// Answers the SDK's exceptions with the statuses of <c>RequireLock</c>. ASP.NET Core calls an <see cref="IExceptionHandler"/> only from
/// <c>UseExceptionHandler</c>. Without that, an exception reaches the developer exception page or leaves the pipeline, so both are covered too.
/// </summary>
internal sealed class CoordinationExceptionHandler : IExceptionHandler, IDeveloperPageExceptionFilter, IStartupFilter
{
    public async ValueTask<bool> TryHandleAsync(HttpContext httpContext, Exception exception, CancellationToken cancellationToken)
    {
        if (ProblemOf(httpContext, exception) is not { } problem)
            return false;

        await RespondAsync(httpContext, exception, problem);
        return true;
    }

    public Task HandleExceptionAsync(ErrorContext errorContext, Func<ErrorContext, Task> next) =>
        ProblemOf(errorContext.HttpContext, errorContext.Exception) is { } problem
            ? RespondAsync(errorContext.HttpContext, errorContext.Exception, problem)
            : next(errorContext);

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(CatchAsync));

    private static async Task CatchAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
        }
        catch (Exception e) when (ProblemOf(context, e) is { } problem)
        {
            await RespondAsync(context, e, problem);
        }
    }

    /// <summary>Polly's exceptions and cancellations have no response here, because any other dependency can cause them too.</summary>
    private static LockProblem? ProblemOf(HttpContext context, Exception failure) => failure switch
    {
        _ when !LockProblem.CanReplace(context.Response) => null,
        LockTimeoutException => LockProblem.Busy,
        LockLostException => LockProblem.Lost,
        CoordinationException when LockProblem.IsOutage(failure) || RetryRules.IsTransient(failure) => LockProblem.Interrupted,
        _ => null,
    };

    private static Task RespondAsync(HttpContext context, Exception failure, LockProblem problem)
    {
        // ASP.NET Core does not log a handled exception.
        if (problem != LockProblem.Busy)
            context.RequestServices.RecipesLog().RequestInterrupted(failure);
        return problem.ReplaceAsync(context.Response, "Some or all of the request's work may have been done.");
    }
}
