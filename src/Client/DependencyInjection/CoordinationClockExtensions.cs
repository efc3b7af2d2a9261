using System.ComponentModel;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that choose the clock of the recipes in a container.</summary>
public static class CoordinationClockExtensions
{
    /// <summary>
    /// Sets the clock for the timeouts and delays of the recipes and integrations of all clients in this container. By default, they use
    /// the container's <see cref="TimeProvider"/>. Pass <see cref="TimeProvider.System"/> if a test registers a fake clock for its own dates.
    /// </summary>
    /// <remarks>
    /// You can call this method before or after <c>AddCoordination</c>, and the last call wins. Sessions, the loading of configuration and
    /// recipes that you create directly from a client always use real time.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="timeProvider">The clock.</param>
    /// <returns>The same collection, so that calls can be chained.</returns>
    public static IServiceCollection UseCoordinationRecipeClock(this IServiceCollection services, TimeProvider timeProvider)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(timeProvider);
        return services.AddSingleton<IRecipeClock>(new RecipeClock(timeProvider));
    }

    /// <summary>Gets the clock that the recipes use. It is meant for libraries that add their own recipes.</summary>
    /// <param name="services">The container.</param>
    /// <returns>The clock passed to <see cref="UseCoordinationRecipeClock"/>, or else the container's, or else the system's.</returns>
    [EditorBrowsable(EditorBrowsableState.Advanced)]
    public static TimeProvider GetCoordinationRecipeClock(this IServiceProvider services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.GetService<IRecipeClock>()?.Time ?? services.GetService<TimeProvider>() ?? TimeProvider.System;
    }

    /// <summary>The service is an interface, because some containers build any class that is requested but not registered.</summary>
    private interface IRecipeClock
    {
        TimeProvider Time { get; }
    }

    private sealed record RecipeClock(TimeProvider Time) : IRecipeClock;
}
