using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Coordination.Recipes;

/// <summary>
/// Looks up classes that may not be registered. Some containers build any class that is requested, even for <c>GetService</c> and
/// <c>GetServices</c>. They cannot build an interface, so one marks each class that is registered.
/// </summary>
internal static class OptionalServices
{
    private interface IMarker<T>;

    public static IServiceCollection MarkRegistered<T>(this IServiceCollection services)
        where T : class
    {
        services.TryAddSingleton<IMarker<T>>(new Marker<T>());
        return services;
    }

    public static T? GetIfMarked<T>(this IServiceProvider services)
        where T : class => services.GetService<IMarker<T>>() is null ? null : services.GetService<T>();

    public static IEnumerable<T> GetAllIfMarked<T>(this IServiceProvider services)
        where T : class => services.GetService<IMarker<T>>() is null ? [] : services.GetServices<T>();

    private sealed class Marker<T> : IMarker<T>;
}
