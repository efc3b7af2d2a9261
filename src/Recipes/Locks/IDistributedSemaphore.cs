using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Represents a semaphore that limits the number of concurrent holders among all processes using the same path, including Curator's
/// <c>InterProcessSemaphoreV2</c>.
/// </summary>
/// <remarks>The semaphore is not reentrant: code that acquires it twice takes two leases, or waits for itself.</remarks>
public interface IDistributedSemaphore
{
    /// <summary>Gets the name that this object was created with.</summary>
    string Name { get; }

    /// <summary>
    /// Gets the maximum number of concurrent leases. The server does not store this value, so all processes must use the same one.
    /// </summary>
    int MaxCount { get; }

    /// <summary>Tries to acquire a lease within the timeout. If the call does not return a handle, its znodes are deleted.</summary>
    /// <param name="timeout">
    /// The maximum time to wait, or <see cref="Timeout.InfiniteTimeSpan"/> to wait indefinitely. The default, zero, makes one attempt
    /// without waiting for other holders.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lease, or <see langword="null"/> if none could be acquired in time.</returns>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    /// <exception cref="SequenceExhaustedException">The sequence counter of the path is exhausted.</exception>
    ValueTask<IDistributedSemaphoreHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lease.</summary>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lease. Dispose it to release it.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    ValueTask<IDistributedSemaphoreHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lease and reports the caller's queue position while it waits.</summary>
    /// <param name="position">
    /// Receives the number of leases that must be released before the caller gets one, initially and whenever it changes.
    /// </param>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The lease. Dispose it to release it.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    ValueTask<IDistributedSemaphoreHandle> AcquireAsync(IProgress<int> position, TimeSpan? timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Tries to acquire several leases within the timeout: either all of them or none. If the call does not return a handle, its znodes are
    /// deleted.
    /// </summary>
    /// <param name="count">The number of leases, from 1 to <see cref="MaxCount"/>.</param>
    /// <param name="timeout">
    /// The maximum total time to wait. The default, zero, makes one attempt without waiting for other holders.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait and release any leases acquired so far.</param>
    /// <returns>The leases, or <see langword="null"/> if they could not all be acquired in time.</returns>
    /// <exception cref="ArgumentOutOfRangeException">
    /// <paramref name="count"/> is less than 1 or greater than <see cref="MaxCount"/>.
    /// </exception>
    ValueTask<IDistributedSemaphoreLeases?> TryAcquireAsync(
        int count, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Acquires several leases: either all of them or none.</summary>
    /// <remarks>
    /// Only one caller at a time collects leases, so callers that request several cannot deadlock each other. Requesting more leases while
    /// you already hold some can deadlock, so request all of them in one call.
    /// </remarks>
    /// <param name="count">The number of leases, from 1 to <see cref="MaxCount"/>.</param>
    /// <param name="timeout">The maximum total time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait and release any leases acquired so far.</param>
    /// <returns>The leases. Dispose the result to release all of them.</returns>
    /// <exception cref="ArgumentOutOfRangeException">
    /// <paramref name="count"/> is less than 1 or greater than <see cref="MaxCount"/>.
    /// </exception>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    ValueTask<IDistributedSemaphoreLeases> AcquireAsync(int count, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Returns the lease holders and waiters, with the time when each joined the queue.</summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>The queue, as known to the connected server.</returns>
    ValueTask<LockQueue> InspectAsync(CancellationToken cancellationToken = default);
}

/// <summary>Represents a semaphore lease. Stop the protected work when <see cref="HandleLostToken"/> is canceled.</summary>
/// <remarks>
/// A lease has an ID but no fencing token, because concurrent holders have no order. <c>await using</c> waits for the release; <c>using</c>
/// only starts it. Disposal never throws because of a network failure, and it is safe to dispose more than once. After disposal, the
/// properties throw <see cref="ObjectDisposedException"/>.
/// </remarks>
public interface IDistributedSemaphoreHandle : IAsyncDisposable, IDisposable
{
    /// <summary>Gets an ID that is unique among the leases of this semaphore, for use in logs and by the protected resource.</summary>
    string LeaseId { get; }

    /// <summary>Gets the path of the znode that represents the lease.</summary>
    ZnodePath HolderPath { get; }

    /// <summary>
    /// Gets a token that is canceled when the lease is lost or must be assumed lost. See <see cref="IFenced.HandleLostToken"/>.
    /// </summary>
    CancellationToken HandleLostToken { get; }

    /// <inheritdoc cref="IFenced.CreateLinkedTokenSource"/>
    CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, HandleLostToken);

    /// <summary>
    /// Gets the remaining time for which the lease is guaranteed to be held, or zero if it is lost. See <see cref="IFenced.SafeFor"/>.
    /// </summary>
    TimeSpan SafeFor { get; }

    /// <summary>Confirms that the lease is still held. See <see cref="IFenced.ConfirmAsync"/>.</summary>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>
    /// <see langword="true"/> if the lease is held; <see langword="false"/> if it is no longer held or the result cannot be determined.
    /// </returns>
    ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default);
}
