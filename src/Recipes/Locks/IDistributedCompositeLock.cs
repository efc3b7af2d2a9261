using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents a set of locks that are acquired together: either all of them or none.</summary>
/// <remarks>
/// The locks are always acquired in path order, regardless of the order you specify, so composite locks that overlap cannot deadlock.
/// </remarks>
public interface IDistributedCompositeLock
{
    /// <summary>Gets the names of the locks, in the order they were specified.</summary>
    IReadOnlyList<string> Names { get; }

    /// <summary>
    /// Tries to acquire all locks within the timeout. If the call does not return a handle, no lock stays held and its znodes are deleted.
    /// </summary>
    /// <param name="timeout">
    /// The maximum total time to wait. The default, zero, tries each lock once without waiting for its holder.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The handle, or <see langword="null"/> if any lock could not be acquired in time.</returns>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    /// <exception cref="SequenceExhaustedException">The sequence counter of a lock path is exhausted.</exception>
    ValueTask<IDistributedCompositeLockHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Acquires all locks.</summary>
    /// <param name="timeout">The maximum total time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The handle. Dispose it to release all locks.</returns>
    /// <exception cref="LockTimeoutException">The timeout elapsed while waiting for another caller.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded in time.</exception>
    ValueTask<IDistributedCompositeLockHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Returns the holders and waiters of each lock, with the time when each joined the queue.</summary>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>One queue for each entry in <see cref="Names"/>.</returns>
    ValueTask<IReadOnlyList<LockQueue>> InspectAsync(CancellationToken cancellationToken = default);
}

/// <summary>Represents ownership of all locks in a composite lock.</summary>
/// <remarks>
/// Fencing tokens of different locks are not comparable, so each lock has its own. <c>await using</c> waits for the release; <c>using</c>
/// only starts it. Disposal never throws because of a network failure, and it is safe to dispose more than once.
/// </remarks>
public interface IDistributedCompositeLockHandle : IAsyncDisposable, IDisposable
{
    /// <summary>
    /// Gets the individual locks, in the order of <see cref="IDistributedCompositeLock.Names"/>. Use them for fencing tokens and guarded
    /// transactions.
    /// </summary>
    IReadOnlyList<IFenced> Holds { get; }

    /// <summary>
    /// Gets a token that is canceled as soon as any lock is lost or must be assumed lost. Releasing the locks does not cancel it.
    /// </summary>
    CancellationToken HandleLostToken { get; }

    /// <inheritdoc cref="IFenced.CreateLinkedTokenSource"/>
    CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, HandleLostToken);

    /// <summary>Gets the remaining time for which all locks are guaranteed to be held, or zero if any lock is lost.</summary>
    TimeSpan SafeFor { get; }

    /// <summary>Confirms that all locks are still held, using one round trip that requires a quorum.</summary>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>
    /// <see langword="true"/> if all locks are held; <see langword="false"/> if any lock is lost or the result cannot be determined.
    /// </returns>
    ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default);
}
