using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Represents a lock that allows multiple readers or one writer among all processes using the same path, including Curator's
/// <c>InterProcessReadWriteLock</c>.
/// </summary>
/// <remarks>
/// Requests are served in arrival order: a reader waits for earlier writers, so writers do not starve. The lock is not reentrant. You can
/// downgrade a write lock to a read lock, but you cannot upgrade a read lock, because two upgrading readers would deadlock.
/// </remarks>
public interface IDistributedReaderWriterLock
{
    /// <summary>Gets the name that this object was created with.</summary>
    string Name { get; }

    /// <summary>Tries to acquire the read lock within the timeout. If the call does not return a handle, its znode is deleted.</summary>
    /// <param name="timeout">
    /// The maximum time to wait, or <see cref="Timeout.InfiniteTimeSpan"/> to wait indefinitely. The default, zero, makes one attempt
    /// without waiting for other holders.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle, or <see langword="null"/> if the lock could not be acquired in time.</returns>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    /// <exception cref="SequenceExhaustedException">The sequence counter of the path is exhausted.</exception>
    ValueTask<IDistributedLockHandle?> TryAcquireReadLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Acquires the read lock.</summary>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle. Dispose it to release the lock.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    ValueTask<IDistributedLockHandle> AcquireReadLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires the read lock and reports the caller's queue position while it waits.</summary>
    /// <param name="position">Receives the number of writers ahead of the caller, initially and whenever it changes.</param>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle. Dispose it to release the lock.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    ValueTask<IDistributedLockHandle> AcquireReadLockAsync(IProgress<int> position, TimeSpan? timeout, CancellationToken cancellationToken);

    /// <summary>Tries to acquire the write lock within the timeout. If the call does not return a handle, its znode is deleted.</summary>
    /// <param name="timeout">
    /// The maximum time to wait, or <see cref="Timeout.InfiniteTimeSpan"/> to wait indefinitely. The default, zero, makes one attempt
    /// without waiting for other holders.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle, or <see langword="null"/> if the lock could not be acquired in time.</returns>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    /// <exception cref="SequenceExhaustedException">The sequence counter of the path is exhausted.</exception>
    ValueTask<IDistributedWriteLockHandle?> TryAcquireWriteLockAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Acquires the write lock.</summary>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle. Dispose it to release the lock.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    ValueTask<IDistributedWriteLockHandle> AcquireWriteLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires the write lock and reports the caller's queue position while it waits.</summary>
    /// <param name="position">Receives the number of readers and writers ahead of the caller, initially and whenever it changes.</param>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle. Dispose it to release the lock.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    ValueTask<IDistributedWriteLockHandle> AcquireWriteLockAsync(
        IProgress<int> position, TimeSpan? timeout, CancellationToken cancellationToken);

    /// <summary>Returns the holders and waiters of the lock, with the mode of each and the time when it joined the queue.</summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>The queue, as known to the connected server.</returns>
    ValueTask<LockQueue> InspectAsync(CancellationToken cancellationToken = default);

    /// <summary>Asks all current holders to release the lock. See <see cref="IDistributedLock.RequestReleaseAsync"/>.</summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns><see langword="true"/> if the request was sent to at least one holder; otherwise, <see langword="false"/>.</returns>
    ValueTask<bool> RequestReleaseAsync(CancellationToken cancellationToken = default);
}

/// <summary>Represents ownership of the write lock of a reader-writer lock.</summary>
public interface IDistributedWriteLockHandle : IDistributedLockHandle
{
    /// <summary>
    /// Converts the write lock to a read lock and releases this handle. No other writer can acquire the lock in between, and waiting
    /// readers are admitted.
    /// </summary>
    /// <remarks>If this method throws, you still hold the write lock unless it was lost.</remarks>
    /// <param name="cancellationToken">A token to cancel the operation. If it is canceled, you still hold the write lock.</param>
    /// <returns>The read lock handle, which keeps the fencing token of the write lock.</returns>
    /// <exception cref="SessionLostException">The write lock was lost.</exception>
    /// <exception cref="ObjectDisposedException">The write lock has already been released.</exception>
    /// <exception cref="NotSupportedException">The lock uses <see cref="ContenderNaming.Medallion"/> naming.</exception>
    ValueTask<IDistributedLockHandle> DowngradeToReadLockAsync(CancellationToken cancellationToken = default);
}
