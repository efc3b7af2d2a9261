using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Reserves the session without quorum heartbeats, and asks a quorum to confirm it on demand.</summary>
internal sealed class SessionReservation : ISessionReservation
{
    private readonly SessionLoop _loop;
    private readonly QuorumChecker _quorum;
    private readonly SessionHold _reserved;
    private SessionHold? _holdAfterRejection;
    private bool _wasJustConfirmed;

    public SessionReservation(SessionLoop loop, QuorumChecker quorum) =>
        (_loop, _quorum, _reserved) = (loop, quorum, new(loop, SessionDemand.Reserved));

    private TimeSpan Timeout => _loop.Publisher.Session.Timeout;

    public IDisposable? TryHold()
    {
        // Normally, the last quorum confirmation may be up to one heartbeat interval old. Its age counts from when the request was sent, so
        // a slow quorum could never meet that limit. Right after ConfirmAsync, therefore, allow an age up to the reply timeout.
        TimeSpan maxAge = _wasJustConfirmed ? ClientSession.ReplyTimeoutFor(Timeout) : ClientSession.HeartbeatIntervalFor(Timeout);
        _wasJustConfirmed = false;
        if (!_loop.Publisher.WasConfirmedWithin(maxAge))
            return null;

        // The hold enforces the deadline of the last confirmation, so an old confirmation would end a healthy session. The check above
        // prevents that. Check again after taking the hold, in case this thread was paused in between.
        var hold = new SessionHold(_loop, SessionDemand.Confirmed);
        if (_loop.Publisher.WasConfirmedWithin(maxAge))
            return hold;

        hold.Dispose();
        return null;
    }

    public async ValueTask ConfirmAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        QuorumCheckResult response = await _quorum.CheckAsync(ClientSession.HeartbeatIntervalFor(Timeout)).WaitAsync(cancellationToken);
        _wasJustConfirmed = response == QuorumCheckResult.Succeeded;
        if (response != QuorumCheckResult.Refused)
            return;

        // The caller's znode blocks the waiters queued after it. Hold the session, so that if the server keeps rejecting the check, the
        // session is presumed lost and the caller does not keep its place forever.
        _holdAfterRejection ??= new(_loop, SessionDemand.Held);
        throw new CoordinationException(
            ErrorCode.NotReadOnly, "The server refused to confirm the session. Its disk may be full, or it may be overloaded.");
    }

    public void Dispose()
    {
        _holdAfterRejection?.Dispose();
        _reserved.Dispose();
    }
}
