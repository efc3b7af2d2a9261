using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Coordination.AspNetCore;

/// <summary>
/// Gives the SDK's exceptions their status in <c>UseExceptionHandler</c> and the developer exception page, and leaves the last word to the
/// application's handlers. The application usually registers those later, so this handler cannot come last. It comes first and only proposes.
/// </summary>
internal sealed class FallbackExceptionHandler : IExceptionHandler, IDeveloperPageExceptionFilter, IPostConfigureOptions<ProblemDetailsOptions>
{
    /// <summary>Registers everything that answers the SDK's exceptions by default. This method is idempotent.</summary>
    public static void Register(IServiceCollection services)
    {
        AddFirst(services, ServiceDescriptor.Singleton<IStartupFilter, FailureMiddleware>());
        AddFirst(services, ServiceDescriptor.Singleton<IExceptionHandler, FallbackExceptionHandler>());
        AddFirst(services, ServiceDescriptor.Singleton<IDeveloperPageExceptionFilter, FallbackExceptionHandler>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IPostConfigureOptions<ProblemDetailsOptions>, FallbackExceptionHandler>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<MatcherPolicy, ResponseGuard>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IPostConfigureOptions<MvcOptions>, ResponseGuard.ForMvc>());
        ProblemJson.Register(services);
    }

    /// <summary>It never writes the body, because it cannot see whether <c>UseExceptionHandler</c> has a delegate of the application.</summary>
    public ValueTask<bool> TryHandleAsync(HttpContext httpContext, Exception exception, CancellationToken cancellationToken)
    {
        FailureResponse.For(httpContext, exception)?.ProposeStatus();
        return ValueTask.FromResult(false);
    }

    public Task HandleExceptionAsync(ErrorContext errorContext, Func<ErrorContext, Task> next)
    {
        FailureResponse? response = FailureResponse.For(errorContext.HttpContext, errorContext.Exception);
        response?.ProposeStatus();
        if (response is null || response.IsForBrowser)
            return next(errorContext);

        // Run the other filters as the page would, but end with the problem details instead of the page's stack trace.
        Func<ErrorContext, Task> write = _ => response.WriteAsync();
        return errorContext.HttpContext.RequestServices.GetServices<IDeveloperPageExceptionFilter>()
            .Where(static filter => filter is not FallbackExceptionHandler)
            .Reverse()
            .Aggregate(write, static (rest, filter) => error => filter.HandleExceptionAsync(error, rest))(errorContext);
    }

    public void PostConfigure(string? name, ProblemDetailsOptions options)
    {
        // MVC passes no context for a controller that a unit test has created.
        Action<ProblemDetailsContext> describe = static context => context.HttpContext?.Features.Get<FailureResponse>()?.Describe(context.ProblemDetails);
        options.CustomizeProblemDetails = describe + options.CustomizeProblemDetails;
    }

    public static void AddFirst(IServiceCollection services, ServiceDescriptor service)
    {
        if (!services.Any(other => other.ServiceType == service.ServiceType && other.ImplementationType == service.ImplementationType))
            services.Insert(0, service);
    }
}
