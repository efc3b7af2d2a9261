using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create locks and elections without dependency injection.</summary>
public static class LockExtensions
{
    /// <summary>Creates a reader-writer lock.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the lock.</param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The lock.</returns>
    public static IDistributedReaderWriterLock CreateReaderWriterLock(
        this ICoordinationClient client, ZnodePath path, LockOptions? options = null) =>
        new DistributedReaderWriterLock(RecipeContext.SharedBy(client), path.Value, path, options ?? new LockOptions());

    /// <summary>Creates a semaphore.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the semaphore.</param>
    /// <param name="maxCount">
    /// The maximum number of concurrent leases. The server does not store this value. If callers pass different values, each
    /// applies its own, so the number of leases never exceeds the largest.
    /// </param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The semaphore.</returns>
    public static IDistributedSemaphore CreateSemaphore(
        this ICoordinationClient client, ZnodePath path, int maxCount, LockOptions? options = null) =>
        new DistributedSemaphore(RecipeContext.SharedBy(client), path.Value, path, maxCount, options ?? new LockOptions());

    /// <summary>Creates a composite lock, which acquires either all of the specified locks or none of them.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="paths">The paths of the locks, in any order.</param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The lock.</returns>
    public static IDistributedCompositeLock CreateCompositeLock(
        this ICoordinationClient client, IReadOnlyList<ZnodePath> paths, LockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(paths);
        var context = RecipeContext.SharedBy(client);
        options ??= new();
        return new DistributedCompositeLock(context, [.. paths.Select(path => new DistributedLock(context, path.Value, path, options))]);
    }
}
