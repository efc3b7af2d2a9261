using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create recipes without dependency injection.</summary>
public static class RecipeExtensions
{
    /// <summary>Creates a lock.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the lock.</param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The lock.</returns>
    public static IDistributedLock CreateLock(this ICoordinationClient client, ZnodePath path, LockOptions? options = null) =>
        new DistributedLock(RecipeContext.SharedBy(client), path.Value, path, options ?? new LockOptions());

    /// <summary>Creates an election participant.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the election.</param>
    /// <param name="options">The participant ID, layout, maximum term and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The latch. It joins the election when you first wait for leadership.</returns>
    /// <exception cref="ArgumentException"><see cref="ElectionOptions.MaximumTerm"/> is not positive or exceeds 49 days.</exception>
    public static ILeaderLatch CreateLeaderLatch(this ICoordinationClient client, ZnodePath path, LeaderLatchOptions? options = null) =>
        new LeaderLatch(RecipeContext.Of(client), path, options ?? new LeaderLatchOptions());

    /// <summary>Registers a service instance until the returned handle is disposed.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="instance">The instance to register.</param>
    /// <param name="basePath">The parent path of all services, or <see langword="null"/> to use <c>/services</c> and any shared path.</param>
    /// <returns>
    /// The handle. Registration runs in the background, and <see cref="IServiceRegistration.Status"/> reports when it has completed.
    /// </returns>
    /// <exception cref="ArgumentException">The service type of the instance is <see cref="ServiceType.DynamicSequential"/>.</exception>
    public static IServiceRegistration RegisterService(this ICoordinationClient client, ServiceInstance instance, ZnodePath? basePath = null)
    {
        ArgumentNullException.ThrowIfNull(instance);
        return ServicePaths.Register(RecipeContext.Of(client), basePath, instance);
    }

    /// <summary>Creates a service directory for discovering service instances.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="basePath">The parent path of all services, or <see langword="null"/> to use <c>/services</c> and any shared path.</param>
    /// <returns>The service directory.</returns>
    public static IServiceDirectory CreateServiceDirectory(this ICoordinationClient client, ZnodePath? basePath = null) =>
        ServicePaths.OpenDirectory(RecipeContext.Of(client), basePath);
}
