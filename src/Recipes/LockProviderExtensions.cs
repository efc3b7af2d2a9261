using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Provides an extension method that creates locks by name, without dependency injection.</summary>
public static class LockProviderExtensions
{
    /// <summary>Creates a lock provider that is equivalent to the one that <c>AddLocks</c> registers with the same options.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="options">The base path and other options, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The provider.</returns>
    /// <exception cref="ArgumentException"><see cref="LockOptions.BasePath"/> is not a valid znode path.</exception>
    public static IDistributedLockProvider CreateLockProvider(this ICoordinationClient client, LockOptions? options = null) =>
        new DistributedLockProvider(RecipeContext.Of(client), options ?? new LockOptions());
}
