using Coordination.AspNetCore;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides the extension method that answers the SDK's exceptions before the application's handlers.</summary>
public static class CoordinationExceptionHandlerExtensions
{
    /// <summary>Answers a lock timeout with 409, and a lost lock or an outage with 503, before the application's own exception handlers.</summary>
    /// <remarks>
    /// Without this call, the SDK's exceptions get the same statuses, but the application's handlers write the body and can change the status.
    /// Call it if they answer every exception with 500, and before you add such an <see cref="IExceptionHandler"/>. It applies to the
    /// exceptions of all clients. A browser gets the status with the application's error page, if there is one.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddExceptionHandler(this ICoordinationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IExceptionHandler, CoordinationExceptionHandler>());
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IDeveloperPageExceptionFilter, CoordinationExceptionHandler>());
        FallbackExceptionHandler.Register(builder.Services);
        return builder;
    }
}
