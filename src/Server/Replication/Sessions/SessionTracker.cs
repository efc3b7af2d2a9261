using Coordination.Protocol;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// Assigns session ids and tracks session activity. The leader keeps the deadlines of global sessions. A learner collects the active
/// sessions and reports them in its ping replies.
/// </summary>
internal sealed class SessionTracker(ReplicaContext context, AppliedState applied, ServingState serving, LocalSessionTracker local)
{
    private readonly SessionExpiry _expiry = new(context.Options.TickMilliseconds);
    private readonly SessionIds _ids = new(context.Options.ServerId, context.Options.SessionIdSeedMilliseconds);
    private readonly TouchedSessions _touched = new();
    private long _holdEndsAt;

    public LocalSessionTracker Local { get; } = local;

    public long NextDeadline => _expiry.NextDeadline;

    /// <summary>
    /// How much longer new sessions are blocked after a restore (see <see cref="RestoreHold"/>), or null if they are not. A learner counts
    /// from when it began to serve, so a learner that joined late reports more time than the leader.
    /// </summary>
    public TimeSpan? HoldRemaining => RestoreHold.Find(applied.State.Sessions) is { } hold
        ? TimeSpan.FromMilliseconds(serving.IsServing ? Math.Max(0, _holdEndsAt - context.Now) : LengthOf(hold))
        : null;

    public long NextId()
    {
        if (context.Options.SessionIdsFollowClock)
            _ids.SkipPast(SessionIds.First(context.Options.ServerId, context.Time.WallMilliseconds) - 1);
        long id = _ids.Next();
        applied.State.EmptyStart?.Assigned(id);
        return id;
    }

    /// <summary>
    /// Advances the next session id past all ids in use, in case the clock was set back. It also skips the ids from before the session
    /// secret was configured, because a session with such an id would accept Apache's predictable password.
    /// </summary>
    public void SkipUsedIds()
    {
        if (context.Options.Passwords.KeyedFrom != 0)
            _ids.SkipPast(context.Options.Passwords.KeyedFrom - 1);
        foreach (Session session in applied.State.Sessions.Ordered())
            _ids.SkipPast(session.Id);
    }

    public void Touch(Session session)
    {
        if (session.IsLocal)
            Local.Touch(session);
        else if (serving.IsLeading)
            _expiry.Touch(session, context.Now);
        else
            _touched.Add(session);
    }

    /// <summary>Gives every global session its full timeout, because a new leader does not know when each was last active.</summary>
    public void RenewAll()
    {
        BeginHold();
        foreach (Session session in applied.State.Sessions.Ordered())
            _expiry.Touch(session, context.Now);
    }

    /// <summary>Starts the timer of the <see cref="RestoreHold"/>, if there is one, and logs its duration.</summary>
    public void BeginHold()
    {
        if (RestoreHold.Find(applied.State.Sessions) is not { } hold)
            return;

        hold.NegotiatedMilliseconds = LengthOf(hold);
        _holdEndsAt = _expiry.DeadlineOf(context.Now, hold.NegotiatedMilliseconds);
        context.Trace(TraceKind.RestoreHold, _holdEndsAt - context.Now, "");
    }

    /// <summary>
    /// Shortens the <see cref="RestoreHold"/> to its minimum. This works on a learner too, because the hold is a session whose new timeout
    /// the learner reports to the leader.
    /// </summary>
    /// <returns>False if there is no hold.</returns>
    public bool ShortenHold()
    {
        if (RestoreHold.Find(applied.State.Sessions) is not { } hold)
            return false;

        if (serving.IsServing && !hold.IsClosing)
        {
            hold.NegotiatedMilliseconds = RestoreHold.MinMilliseconds;
            Touch(hold);
        }

        return true;
    }

    /// <summary>
    /// Keeps a session alive while the server is not reading from its client. Between leaders, a global session is skipped if it has moved
    /// to another server, or if this member could still learn of such a move from the previous epoch. This member's timeout for the session
    /// could be outdated, and a new leader adopts the first timeout that is reported to it.
    /// </summary>
    public void KeepAlive(ClientLink link)
    {
        if (link is { Stage: LinkStage.Serving, Session: { IsClosing: false } session }
            && (serving.IsServing || session.IsLocal || (serving.Status.IsEstablished && !link.HasMoved)))
        {
            Touch(session);
        }
    }

    /// <summary>Leader or observer master: records the sessions in a learner's ping reply.</summary>
    public void TouchReported(ReadOnlySpan<byte> touches)
    {
        if (!serving.IsLeading && serving.Status.State != PeerState.Following)
            return;

        var list = new SessionTouches(touches);
        while (list.TryReadNext(out SessionTouch touch))
        {
            if (applied.State.Sessions.TryGet(touch.SessionId, out Session? session))
                TouchRemote(touch.SessionId, session.IsTimed ? 0 : touch.TimeoutMilliseconds);
            else if (!serving.IsLeading)
                ReportToLeader(touch);
        }
    }

    /// <summary>Renews a session that is active at another server. Adopts the timeout negotiated there, unless 0 is passed.</summary>
    public void TouchRemote(long id, int timeout)
    {
        if (!applied.TryGetLiveSession(id, out Session? session))
            return;

        if (timeout > 0)
        {
            session.NegotiatedMilliseconds = timeout;
            session.IsTimed = serving.IsLeading;
        }

        Touch(session);
    }

    /// <summary>Learner: reports a session as active, even if its createSession transaction has not been applied here yet.</summary>
    public void ReportToLeader(SessionTouch touch) => _touched.AddUnknown(touch);

    /// <inheritdoc cref="TouchedSessions.Take"/>
    public ReadOnlySpan<SessionTouch> TakeTouches() => _touched.Take();

    public Session? TakeExpired() => _expiry.TakeExpired(context.Now);

    public void MarkClosing(Session session)
    {
        session.IsClosing = true;
        _expiry.Remove(session);
    }

    /// <summary>Starts tracking a newly created global session. It replaces a local session with the same id.</summary>
    public void Opened(Session session)
    {
        // This member may have opened the session before a power loss removed the transaction from its log.
        _ids.SkipPast(session.Id);
        if (Local.TryReplace(session) || serving.IsLeading)
            Touch(session);
    }

    /// <summary>Stops all expiry, because clients cannot ping while there is no leader.</summary>
    public void SuspendExpiry()
    {
        _expiry.Clear();
        Local.Suspend();
    }

    /// <summary>Restarts the expiry of local sessions, except those that became global in the meantime.</summary>
    /// <param name="upgrading">The sessions whose upgrade will be sent to the new leader.</param>
    public void ResumeLocal(HashSet<long> upgrading)
    {
        foreach (Session session in Local.All.ToArray())
        {
            if (applied.State.Sessions.TryGet(session.Id, out Session? global) && Local.TryReplace(global) && !serving.IsLeading)
                _touched.Add(global);
        }

        Local.Resume(upgrading, hasObserverMaster: serving.Status.Master is not null);
    }

    /// <summary>Discards the session activity and ownership that were recorded under the previous leader.</summary>
    public void ForgetLeader()
    {
        _touched.Take();
        applied.State.Sessions.ForgetLeadership();
    }

    // Wait at least the maximum session timeout, because a session opened after the backup is unknown and may have used that timeout.
    private int LengthOf(Session hold) => Math.Max(hold.TimeoutMilliseconds, context.Options.EffectiveMaxSessionTimeout);
}
