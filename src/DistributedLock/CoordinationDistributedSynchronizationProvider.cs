using Coordination.Client;
using Medallion.Threading;

namespace Coordination.DistributedLockAdapter;

/// <summary>Implements the provider interfaces of the DistributedLock library on a Coordination client.</summary>
/// <remarks>
/// Any string is a valid name. The handle of a lock or a reader-writer lock also implements <see cref="IFenced"/>, which has the fencing
/// token. Upgradeable reader-writer locks are not supported.
/// </remarks>
public sealed class CoordinationDistributedSynchronizationProvider
    : IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    private readonly Recipes.IDistributedLockProvider _locks;

    /// <summary>Initializes a provider without dependency injection.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="options">The base path and other options, or <see langword="null"/> to use the defaults.</param>
    public CoordinationDistributedSynchronizationProvider(ICoordinationClient client, Recipes.LockOptions? options = null)
        : this(Recipes.LockProviderExtensions.CreateLockProvider(client, options))
    {
    }

    internal CoordinationDistributedSynchronizationProvider(Recipes.IDistributedLockProvider locks) => _locks = locks;

    /// <summary>Creates a lock. It is not reentrant.</summary>
    /// <param name="name">The name of the lock. Names are case-sensitive.</param>
    /// <returns>The lock.</returns>
    public IDistributedLock CreateLock(string name) =>
        new LockAdapter(name, Recipes.NameMapper.AllowLeadingSlash(() => _locks.CreateLock(RecipeName.Of(name))));

    /// <summary>Creates a reader-writer lock. A plain lock with the same name counts as one of its writers.</summary>
    /// <param name="name">The name of the lock. Names are case-sensitive.</param>
    /// <returns>The lock.</returns>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name) =>
        new ReaderWriterLockAdapter(name, Recipes.NameMapper.AllowLeadingSlash(() => _locks.CreateReaderWriterLock(RecipeName.Of(name))));

    /// <summary>Creates a semaphore.</summary>
    /// <param name="name">The name of the semaphore. Names are case-sensitive.</param>
    /// <param name="maxCount">The maximum number of concurrent holders. If callers pass different values, each applies its own.</param>
    /// <returns>The semaphore.</returns>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount) =>
        new SemaphoreAdapter(name, Recipes.NameMapper.AllowLeadingSlash(() => _locks.CreateSemaphore(RecipeName.Of(name), maxCount)));
}
