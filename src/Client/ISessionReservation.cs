using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Represents a caller that waits with an ephemeral znode and will depend on the session later, such as a waiter for a lock. Unlike
/// <see cref="ICoordinationClient.HoldSession"/>, it causes no transactions during the wait. One caller uses it at a time.
/// </summary>
/// <remarks>
/// With only a reservation, <see cref="SessionInfo.Lost"/> may be canceled late: the servers may already have expired the session. When
/// your turn comes, call <see cref="TryHold"/>, and then check that the current session still owns your znode and is not lost. Disposing
/// the reservation does not end a hold that <see cref="TryHold"/> returned.
/// </remarks>
public interface ISessionReservation : IDisposable
{
    /// <summary>
    /// Holds the session like <see cref="ICoordinationClient.HoldSession"/> if a quorum has confirmed it recently. The time until the
    /// session is presumed lost then counts from that confirmation, with no grace period.
    /// </summary>
    /// <returns>
    /// An object that ends the hold when it is disposed, or <see langword="null"/> if you must call <see cref="ConfirmAsync"/> first.
    /// </returns>
    IDisposable? TryHold();

    /// <summary>Asks a quorum to confirm the session, unless it was confirmed recently. Concurrent callers share one transaction.</summary>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>A task that completes when the response arrives or the connection is lost. Call <see cref="TryHold"/> afterward.</returns>
    /// <exception cref="CoordinationException">The server rejected the request with <see cref="ErrorCode.NotReadOnly"/>.</exception>
    ValueTask ConfirmAsync(CancellationToken cancellationToken = default);
}
