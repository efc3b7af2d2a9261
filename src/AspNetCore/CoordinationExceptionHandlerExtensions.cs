using Coordination.AspNetCore;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides the extension method that turns the SDK's exceptions into HTTP responses.</summary>
public static class CoordinationExceptionHandlerExtensions
{
    /// <summary>Answers an unhandled lock timeout with 409, and a lost lock or an outage with 503, as <c>RequireLock</c> does.</summary>
    /// <remarks>
    /// This registers an <see cref="IExceptionHandler"/> for the exceptions of all clients, and also works without <c>UseExceptionHandler</c>.
    /// The responses say that the request's work may have been done. A cancellation counts as a lost lock if the request disposed a lost
    /// handle. Other exceptions are not affected. A browser gets the status with the application's error page, if there is one.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddExceptionHandler(this ICoordinationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IExceptionHandler, CoordinationExceptionHandler>());
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IDeveloperPageExceptionFilter, CoordinationExceptionHandler>());
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, CoordinationExceptionHandler>());
        ProblemJson.Register(builder.Services);
        return builder;
    }
}
