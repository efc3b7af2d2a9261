using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Provides extension methods that add elections, shared values, caches, barriers, groups, queues and job leases to an
/// <see cref="ICoordinationBuilder"/>.
/// </summary>
/// <remarks>
/// A keyed builder registers each service under its key. If you register the same service more than once, the first call takes effect.
/// </remarks>
public static class CoordinationProvidersBuilderExtensions
{
    /// <summary>Registers <see cref="IElectionProvider"/>, which creates leader latches.</summary>
    /// <remarks>Prefer <c>AddElectedService</c>, unless you join elections at run time.</remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="basePath">The parent path of elections that are created by name.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddElections(this ICoordinationBuilder builder, string basePath = "/leaders") =>
        builder.AddProvider<IElectionProvider>(basePath, static (context, path) => new ElectionProvider(context, path));

    /// <summary>Registers <see cref="ISharedValueProvider"/>.</summary>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="basePath">The parent path of values that are created by name.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddSharedValues(this ICoordinationBuilder builder, string basePath = "/values") =>
        builder.AddProvider<ISharedValueProvider>(basePath, static (context, path) => new SharedValueProvider(context, path));

    /// <summary>Registers <see cref="IBarrierProvider"/>.</summary>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="basePath">The parent path of barriers that are created by name.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddBarriers(this ICoordinationBuilder builder, string basePath = "/barriers") =>
        builder.AddProvider<IBarrierProvider>(basePath, static (context, path) => new BarrierProvider(context, path));

    /// <summary>Registers <see cref="IGroupProvider"/>, which creates groups, persistent nodes and partitioners.</summary>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="basePath">The parent path of groups that are created by name.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddGroups(this ICoordinationBuilder builder, string basePath = "/groups") =>
        builder.AddProvider<IGroupProvider>(basePath, static (context, path) => new GroupProvider(context, path));

    /// <summary>Registers <see cref="IQueueProvider"/>.</summary>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="basePath">The parent path of queues that are created by name.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddQueues(this ICoordinationBuilder builder, string basePath = "/queues")
    {
        ArgumentNullException.ThrowIfNull(builder);
        foreach (DefaultQueues implied in builder.Services.Where(static service => service.ServiceType == typeof(DefaultQueues))
            .Select(static service => (DefaultQueues)service.ImplementationInstance!).Where(implied => Equals(implied.Provider.ServiceKey, builder.ServiceKey)).ToArray())
        {
            builder.Services.Remove(implied.Provider);
        }

        return builder.AddProvider<IQueueProvider>(basePath, static (context, path) => new QueueProvider(context, path));
    }

    /// <summary>Registers <see cref="IJobLeaseProvider"/>.</summary>
    /// <remarks>
    /// Prefer <c>AddScheduledJob</c>, with <c>@manual</c> for work that starts on demand. Use a job lease if the caller must do the work
    /// itself, or if runs need a minimum interval.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="basePath">The parent path of job leases that are created by name.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddJobLeases(this ICoordinationBuilder builder, string basePath = "/jobs") =>
        builder.AddProvider<IJobLeaseProvider>(basePath, static (context, path) => new JobLeaseProvider(context, path));

    /// <summary>
    /// Registers a singleton cache as a keyed <see cref="IZnodeCache"/> service. Its key is the path, or <c>"key:path"</c> with a keyed
    /// builder. The cache starts loading when it is first resolved.
    /// </summary>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="path">The path of the root znode. It does not have to exist.</param>
    /// <param name="scope">Which znodes under the root to include.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddZnodeCache(this ICoordinationBuilder builder, string path, CacheScope scope = CacheScope.Tree)
    {
        builder.AddRecipes();
        ZnodePath root = path;
        object? key = builder.ServiceKey;
        builder.Services.TryAddKeyedSingleton<IZnodeCache>(
            builder.KeyOf(path), (services, _) => new ZnodeCache(services.Recipes(key), root, scope));
        return builder;
    }

    /// <summary>Registers a provider that a later call of <see cref="AddQueues"/> replaces.</summary>
    internal static void AddDefaultQueues(this ICoordinationBuilder builder)
    {
        builder.AddRecipes();
        if (!builder.Services.Any(service => service.ServiceType == typeof(IQueueProvider) && Equals(service.ServiceKey, builder.ServiceKey)))
            builder.Services.AddSingleton(new DefaultQueues(builder.AddQueues().Services.Last(static service => service.ServiceType == typeof(IQueueProvider))));
    }

    private static ICoordinationBuilder AddProvider<TProvider>(
        this ICoordinationBuilder builder, string basePath, Func<RecipeContext, ZnodePath, TProvider> make)
        where TProvider : class
    {
        builder.AddRecipes();
        ZnodePath path = basePath;
        if (builder.ServiceKey is { } key)
            builder.Services.TryAddKeyedSingleton(key, (services, k) => make(services.Recipes(k), path));
        else
            builder.Services.TryAddSingleton(services => make(services.Recipes(key: null), path));
        return builder;
    }

    private sealed record DefaultQueues(ServiceDescriptor Provider);
}
