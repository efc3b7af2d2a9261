using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Represents a caller that waits with an ephemeral znode and will depend on the session later, such as a waiter for a lock. Unlike
/// <see cref="ICoordinationClient.HoldSession"/>, it causes no transactions during the wait. One caller uses it at a time.
/// </summary>
/// <remarks>
/// While you only have the reservation, <see cref="SessionInfo.Lost"/> can be canceled after the servers have expired the session. When
/// your turn comes, call <see cref="TryHold"/>, and then check that the current session still owns your znode and is not lost.
/// </remarks>
public sealed class SessionReservation : IDisposable
{
    private readonly SessionLoop _loop;
    private readonly QuorumInquiry _quorum;
    private readonly SessionHold _reserved;
    private SessionHold? _heldSinceRefusal;
    private bool _wasJustConfirmed;

    internal SessionReservation(SessionLoop loop, QuorumInquiry quorum) =>
        (_loop, _quorum, _reserved) = (loop, quorum, new(loop, SessionDemand.Reserved));

    private TimeSpan Timeout => _loop.Publisher.Session.Timeout;

    /// <summary>
    /// Holds the session like <see cref="ICoordinationClient.HoldSession"/> if a quorum has confirmed it recently. The session deadline
    /// then applies immediately.
    /// </summary>
    /// <returns>
    /// An object that ends the hold when it is disposed, or <see langword="null"/> if you must call <see cref="ConfirmAsync"/> first.
    /// </returns>
    public IDisposable? TryHold()
    {
        // A holder's own confirmation is up to one heartbeat old. A slow quorum could never meet that limit, so a confirmation that was
        // just requested gets as long as any response.
        TimeSpan maxAge = _wasJustConfirmed ? ClientSession.ReplyTimeoutFor(Timeout) : ClientSession.HeartbeatIntervalFor(Timeout);
        _wasJustConfirmed = false;
        if (!_loop.Publisher.WasConfirmedWithin(maxAge))
            return null;

        // The first check keeps an old deadline from ending a healthy session. The second covers a pause of this thread in between.
        var hold = new SessionHold(_loop, SessionDemand.Confirmed);
        if (_loop.Publisher.WasConfirmedWithin(maxAge))
            return hold;

        hold.Dispose();
        return null;
    }

    /// <summary>Asks a quorum to confirm the session, unless one has recently. Concurrent callers share one transaction.</summary>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>A task that completes when the response arrives or the connection is lost. Call <see cref="TryHold"/> afterward.</returns>
    /// <exception cref="CoordinationException">The server rejected the request with <see cref="ErrorCode.NotReadOnly"/>.</exception>
    public async ValueTask ConfirmAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        QuorumAnswer answer = await _quorum.AskAsync(ClientSession.HeartbeatIntervalFor(Timeout)).WaitAsync(cancellationToken);
        _wasJustConfirmed = answer == QuorumAnswer.Given;
        if (answer != QuorumAnswer.Refused)
            return;

        // The caller blocks everyone after it in its queue. If the server keeps refusing, the deadline must end the session.
        _heldSinceRefusal ??= new(_loop, SessionDemand.Held);
        throw new CoordinationException(
            ErrorCode.NotReadOnly, "The server refused to confirm the session. Its disk may be full, or it may be overloaded.");
    }

    /// <summary>Ends the reservation. A hold that <see cref="TryHold"/> returned is not affected.</summary>
    public void Dispose()
    {
        _heldSinceRefusal?.Dispose();
        _reserved.Dispose();
    }
}
