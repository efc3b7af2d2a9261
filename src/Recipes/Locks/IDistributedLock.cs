using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Represents a mutual exclusion lock that is shared by all processes using the same path, including Curator's <c>InterProcessMutex</c>.
/// </summary>
/// <remarks>
/// The lock is not reentrant: code that acquires it a second time waits for itself. The lock object is stateless and inexpensive to create.
/// Ownership is represented by the handle that you acquire.
/// <para>
/// A timeout limits only the wait for other holders, so a free lock is acquired with any timeout. If no server responds, the call throws
/// <see cref="ConnectionUnavailableException"/> within the larger of its timeout and <see cref="CoordinationOptions.OperationTimeout"/>.
/// </para>
/// </remarks>
public interface IDistributedLock
{
    /// <summary>Gets the name that this object was created with.</summary>
    string Name { get; }

    /// <summary>Tries to acquire the lock within the timeout. If the call does not return a handle, its znode is deleted.</summary>
    /// <remarks>Prefer <c>RunAsync</c> on <see cref="IDistributedLockProvider"/>, which cancels your work if the lock is lost.</remarks>
    /// <param name="timeout">
    /// The maximum time to wait, or <see cref="Timeout.InfiniteTimeSpan"/> to wait indefinitely. The default, zero, makes one attempt
    /// without waiting for other holders.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle, or <see langword="null"/> if another caller still held the lock after the timeout.</returns>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    /// <exception cref="SequenceExhaustedException">The sequence counter of the path is exhausted.</exception>
    ValueTask<IDistributedLockHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Acquires the lock. If the call does not return a handle, its znode is deleted.</summary>
    /// <remarks>
    /// Prefer <c>RunAsync</c> on <see cref="IDistributedLockProvider"/>, which cancels your work if the lock is lost. In a request, pass a
    /// timeout. If thousands of callers limit their wait only with a token, they can all be canceled before any of them gets the lock.
    /// </remarks>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle. Dispose it to release the lock.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    /// <exception cref="SequenceExhaustedException">The sequence counter of the path is exhausted.</exception>
    ValueTask<IDistributedLockHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires the lock and reports the caller's queue position while it waits.</summary>
    /// <param name="position">
    /// Receives the number of holders and waiters ahead of the caller, initially and whenever it changes. Reporting costs one read for each
    /// change to the queue.
    /// </param>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lock handle. Dispose it to release the lock.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    ValueTask<IDistributedLockHandle> AcquireAsync(IProgress<int> position, TimeSpan? timeout, CancellationToken cancellationToken);

    /// <summary>Returns the holder and waiters of the lock, with the time when each joined the queue.</summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>The queue, as known to the connected server.</returns>
    ValueTask<LockQueue> InspectAsync(CancellationToken cancellationToken = default);

    /// <summary>Asks the current holder to release the lock. The holder decides whether to do so.</summary>
    /// <remarks>
    /// The holder is notified through <see cref="IDistributedLockHandle.ReleaseRequestedToken"/> or, in Curator, through its revocation
    /// listener.
    /// </remarks>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns><see langword="true"/> if the request was sent to a holder; otherwise, <see langword="false"/>.</returns>
    ValueTask<bool> RequestReleaseAsync(CancellationToken cancellationToken = default);
}

