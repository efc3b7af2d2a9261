using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents a barrier that blocks all waiters while it is closed and releases them when it opens.</summary>
/// <remarks>Interoperates with Curator's <c>DistributedBarrier</c> and kazoo's <c>Barrier</c> on the same path.</remarks>
public interface IDistributedBarrier
{
    /// <summary>Closes the barrier. It stays closed until a client opens it, even if the process that closed it exits.</summary>
    /// <param name="cancellationToken">A token to cancel the wait. The call might close the barrier anyway.</param>
    /// <returns><see langword="true"/> if this call closed the barrier; <see langword="false"/> if it was already closed.</returns>
    /// <exception cref="ConnectionUnavailableException">No server could be reached.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost, and the barrier is open. This call might have closed it before another client opened it.
    /// </exception>
    ValueTask<bool> CloseAsync(CancellationToken cancellationToken = default);

    /// <summary>Opens the barrier.</summary>
    /// <param name="cancellationToken">A token to cancel the wait. The call might open the barrier anyway.</param>
    /// <returns><see langword="true"/> if this call opened the barrier; <see langword="false"/> if it was already open.</returns>
    /// <exception cref="ConnectionUnavailableException">No server could be reached.</exception>
    ValueTask<bool> OpenAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits until the barrier is open. The wait continues across reconnects and lost sessions.</summary>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>A task that completes when the barrier is open.</returns>
    /// <exception cref="TimeoutException">The barrier did not open before the timeout elapsed.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded when the timeout elapsed.</exception>
    ValueTask WaitAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);
}

/// <summary>
/// Represents a double barrier. No participant enters until the required number have arrived, and <see cref="IBarrierStay.LeaveAsync"/>
/// waits until all of them have finished.
/// </summary>
/// <remarks>Interoperates with Curator's <c>DistributedDoubleBarrier</c> and kazoo's <c>DoubleBarrier</c> on the same path.</remarks>
public interface IDistributedDoubleBarrier
{
    /// <summary>
    /// Enters the barrier and waits until the required number of participants have arrived. If the call fails, times out or is canceled,
    /// the participant's znode is deleted.
    /// </summary>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait. While connected, the call throws only after the znode is deleted.</param>
    /// <returns>A handle that you use to leave the barrier.</returns>
    /// <exception cref="TimeoutException">Too few participants arrived before the timeout elapsed.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded when the timeout elapsed.</exception>
    ValueTask<IBarrierStay> EnterAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);
}

/// <summary>
/// Represents a participant that has entered a double barrier. Disposing it leaves the barrier without waiting for the others.
/// </summary>
public interface IBarrierStay : IAsyncDisposable
{
    /// <summary>Leaves the barrier and waits until every other participant has left or lost its session.</summary>
    /// <param name="timeout">The maximum time to wait, or <see langword="null"/> to wait indefinitely.</param>
    /// <param name="cancellationToken">A token to cancel the wait. This participant leaves the barrier regardless.</param>
    /// <returns>A task that completes when all participants have left.</returns>
    /// <exception cref="TimeoutException">
    /// Another participant was still inside when the timeout elapsed. This participant leaves the barrier regardless.
    /// </exception>
    /// <exception cref="ConnectionUnavailableException">No server responded when the timeout elapsed.</exception>
    ValueTask LeaveAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);
}
