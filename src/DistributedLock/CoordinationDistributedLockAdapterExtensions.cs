using Coordination.DistributedLockAdapter;
using Medallion.Threading;
using Provider = Coordination.DistributedLockAdapter.CoordinationDistributedSynchronizationProvider;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides an extension method that registers the providers of the DistributedLock library.</summary>
public static class CoordinationDistributedLockAdapterExtensions
{
    /// <summary>
    /// Registers <see cref="CoordinationDistributedSynchronizationProvider"/> as <see cref="IDistributedLockProvider"/>,
    /// <see cref="IDistributedReaderWriterLockProvider"/> and <see cref="IDistributedSemaphoreProvider"/>.
    /// </summary>
    /// <remarks>
    /// Use the adapter for existing code. For new code, prefer the locks of Coordination.Recipes.
    /// The providers take precedence over earlier registrations of these interfaces. They use the base path and options of <c>AddLocks</c>.
    /// A keyed builder registers them under its key.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddDistributedLockAdapter(this ICoordinationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        object? key = builder.ServiceKey;
        builder.AddLocks();
        Add(builder, services => new Provider(Resolve<Coordination.Recipes.IDistributedLockProvider>(services, key)));
        Add<IDistributedLockProvider>(builder, services => Resolve<Provider>(services, key));
        Add<IDistributedReaderWriterLockProvider>(builder, services => Resolve<Provider>(services, key));
        Add<IDistributedSemaphoreProvider>(builder, services => Resolve<Provider>(services, key));
        return builder;
    }

    private static void Add<TService>(ICoordinationBuilder builder, Func<IServiceProvider, TService> create)
        where TService : class
    {
        if (builder.ServiceKey is { } key)
            builder.Services.AddKeyedSingleton(key, (services, _) => create(services));
        else
            builder.Services.AddSingleton(create);
    }

    private static TService Resolve<TService>(IServiceProvider services, object? key)
        where TService : class =>
        key is null ? services.GetRequiredService<TService>() : services.GetRequiredKeyedService<TService>(key);
}
