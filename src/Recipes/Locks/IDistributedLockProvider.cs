using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Creates locks and semaphores by name.</summary>
/// <remarks>
/// Locks are created under the provider's base path, and <c>/</c> in a name separates path segments. A segment that is not a valid znode
/// name, such as <c>..</c> or text with control characters, is percent-encoded, so untrusted input cannot escape the base path. The methods
/// that end in <c>At</c> ignore the base path and take a full znode path, such as one shared with Java clients. A name that starts
/// with <c>/</c>, or has more than 1,000 segments or 1,000,000 bytes, causes an <see cref="ArgumentException"/>. So does one whose bytes
/// times its segments exceed 64,000,000. A lock counts as a writer of the reader-writer lock with the same name. A semaphore with that name
/// is independent of both.
/// </remarks>
public interface IDistributedLockProvider
{
    /// <summary>Creates a lock.</summary>
    /// <param name="name">The name of the lock, for example <c>orders/4711</c>.</param>
    /// <returns>The lock.</returns>
    IDistributedLock CreateLock(string name);

    /// <summary>Creates a lock at a specified znode path, ignoring the base path.</summary>
    /// <param name="path">The path of the lock.</param>
    /// <returns>The lock.</returns>
    IDistributedLock CreateLockAt(ZnodePath path);

    /// <summary>Creates a reader-writer lock.</summary>
    /// <param name="name">The name, relative to the base path.</param>
    /// <returns>The lock.</returns>
    IDistributedReaderWriterLock CreateReaderWriterLock(string name);

    /// <summary>Creates a reader-writer lock at a specified znode path, ignoring the base path.</summary>
    /// <param name="path">The path of the lock.</param>
    /// <returns>The lock.</returns>
    IDistributedReaderWriterLock CreateReaderWriterLockAt(ZnodePath path);

    /// <summary>Creates a semaphore.</summary>
    /// <param name="name">The name, relative to the base path.</param>
    /// <param name="maxCount">
    /// The maximum number of concurrent leases. The server does not store this value. If callers pass different values, each
    /// applies its own, so the number of leases never exceeds the largest.
    /// </param>
    /// <returns>The semaphore.</returns>
    IDistributedSemaphore CreateSemaphore(string name, int maxCount);

    /// <summary>Creates a semaphore at a specified znode path, ignoring the base path.</summary>
    /// <param name="path">The path of the semaphore.</param>
    /// <param name="maxCount">
    /// The maximum number of concurrent leases. The server does not store this value. If callers pass different values, each
    /// applies its own, so the number of leases never exceeds the largest.
    /// </param>
    /// <returns>The semaphore.</returns>
    IDistributedSemaphore CreateSemaphoreAt(ZnodePath path, int maxCount);

    /// <summary>Creates a composite lock, which acquires either all of the specified locks or none of them.</summary>
    /// <param name="names">The lock names, in any order. Each refers to the same lock as in <see cref="CreateLock"/>.</param>
    /// <returns>The lock.</returns>
    IDistributedCompositeLock CreateCompositeLock(params IReadOnlyList<string> names);

    /// <summary>Creates a composite lock from znode paths. It acquires either all of the specified locks or none of them.</summary>
    /// <param name="paths">The lock paths, in any order. Each refers to the same lock as in <see cref="CreateLockAt"/>.</param>
    /// <returns>The lock.</returns>
    IDistributedCompositeLock CreateCompositeLockAt(params IReadOnlyList<ZnodePath> paths);

    /// <summary>Returns a provider of the same locks with another <see cref="LockOptions.MaximumHoldTime"/>.</summary>
    /// <param name="maximumHoldTime">The time after which a holder's work is canceled, or <see langword="null"/> for no limit.</param>
    /// <returns>The new provider. This provider is not changed.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time is not positive, or is longer than 49 days.</exception>
    IDistributedLockProvider WithMaximumHoldTime(TimeSpan? maximumHoldTime);
}
