using System.Diagnostics.CodeAnalysis;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// Manages the sessions that only this member knows. Unlike in Apache, they survive a leader change, because no other server can have ended
/// them. <c>table</c> is null if local sessions are disabled.
/// </summary>
internal sealed class LocalSessionTracker(ReplicaContext context, ConnectionTable connections, LocalSessions? table)
{
    private readonly EndedSessions? _ended =
        table is null ? null : new(context.Ensemble.Options.InitMilliseconds + context.Ensemble.Options.SyncMilliseconds);

    /// <summary>
    /// Local sessions that expired here while being upgraded to global ones. The upgrade may have succeeded, so they may still be alive.
    /// The set is cleared when there is a leader again.
    /// </summary>
    private readonly HashSet<long> _uncertain = [];

    /// <summary>The sessions whose writes were in flight when this member lost its connection, until it serves again.</summary>
    private readonly HashSet<long> _abandonedWriters = [];

    public bool IsEnabled => table is not null;

    public IReadOnlyCollection<Session> All => table?.All ?? [];

    public long NextDeadline => table?.NextDeadline ?? long.MaxValue;

    /// <summary>Whether the writes that are still in flight were sent through an observer master.</summary>
    public bool HadObserverMaster { get; set; }

    public bool TryGet(long id, [NotNullWhen(true)] out Session? session)
    {
        session = null;
        return table is not null && table.TryGet(id, out session);
    }

    /// <summary>Whether a session is local, or may have become global without this member's knowledge.</summary>
    public bool MayBeAlive(long id) => TryGet(id, out _) || _uncertain.Contains(id);

    /// <summary>
    /// Leader: whether a session that is not global may be a local session of server <paramref name="sid"/>, which sent a write for it. The
    /// leader cannot see other servers' local sessions, so it assumes that it is, unless a global session with that id has just ended.
    /// </summary>
    public bool MayBeLocalTo(long id, long sid) =>
        _ended is not null && !_ended.Contains(id, context.Now)
        && (sid == context.OwnSid ? TryGet(id, out _) : (byte)(id >> 56) != context.Options.ServerId);

    public void GlobalSessionEnded(long id) => _ended?.Add(id, context.Now);

    public Session Open(long id, int timeout, bool isReadOnly)
    {
        context.Trace(TraceKind.SessionOpened, id, Invariant($"local, timeout {timeout} ms"));
        return table!.Open(id, timeout, isReadOnly, context.Now);
    }

    public void Touch(Session session) => table!.Touch(session, context.Now);

    public void BeginUpgrade(Session session)
    {
        table!.BeginUpgrade(session);
        context.Trace(TraceKind.Note, session.Id, "the local session was upgraded");
    }

    /// <summary>Completes an upgrade: the client continues with the global session of the same id.</summary>
    /// <returns>False if there is no such local session.</returns>
    public bool TryReplace(Session global)
    {
        if (table?.Remove(global.Id) is not { } local)
            return false;

        global.NegotiatedMilliseconds = local.NegotiatedMilliseconds;
        if (connections.TryGet(global.Id, out ClientLink? link))
            link.Bind(global);
        return true;
    }

    public void Close(ClientLink link)
    {
        table!.Remove(link.SessionId);
        context.Trace(TraceKind.SessionClosed, link.SessionId, "local, by its client");
        context.Outbox.ClosedSessions.Add(ClosedSession.By(link));
        connections.Close(link, CloseReason.SessionClosed);
    }

    public void Expire(Session session, string reason)
    {
        session.IsClosing = true;
        table!.Remove(session.Id);
        connections.TraceExpiry(session, reason);
        if (connections.TryGet(session.Id, out ClientLink? link))
            connections.Close(link, CloseReason.SessionExpired);
    }

    public void Expire()
    {
        while (table?.TakeExpired(context.Now) is { } session)
        {
            if (connections.IsKeptWaiting(session))
            {
                Touch(session);
                continue;
            }

            context.Statistics.SessionsExpired++;
            Expire(session, Invariant($"local, no heartbeat for {session.NegotiatedMilliseconds} ms"));
        }
    }

    /// <summary>
    /// Records the sessions that had writes in flight when this member lost its connection. If that connection or the next one leads to an
    /// observer master, the leader does not see one replace the other. The writes can then reach it after newer ones, and it cannot detect
    /// a stale write for a session that it does not know. So such sessions expire.
    /// </summary>
    public void WritesAbandoned(long[] writers)
    {
        _abandonedWriters.UnionWith(writers);
        if (HadObserverMaster)
            ExpireAbandonedWriters();
        HadObserverMaster = false;
    }

    /// <summary>
    /// Leaves the sessions with an upgrade in flight to the leader. A new tree can hide that such a session became global and then ended, so
    /// it must not continue as a local one.
    /// </summary>
    public void StateReplaced()
    {
        foreach (Session session in All.Where(static session => session.IsUpgrading).ToArray())
        {
            table!.Remove(session.Id);
            _uncertain.Add(session.Id);
        }
    }

    /// <summary>Removes the sessions opened in read-only mode. Their clients open a new session when they reconnect.</summary>
    public void RemoveReadOnly()
    {
        foreach (Session session in All.Where(static session => session.IsReadOnly).ToArray())
        {
            table!.Remove(session.Id);
            context.Outbox.ClosedSessions.Add(new ClosedSession(session.Id, "it was read-only, and the server has left read-only mode"));
        }
    }

    public void Suspend() => table?.Suspend();

    public void Resume(HashSet<long> upgrading, bool hasObserverMaster)
    {
        if (hasObserverMaster)
            ExpireAbandonedWriters();
        _abandonedWriters.Clear();
        _uncertain.Clear();
        table?.Resume(context.Now, upgrading.Contains);
    }

    private void ExpireAbandonedWriters()
    {
        // The order does not matter, because each session expires on its own.
        foreach (long id in _abandonedWriters)
        {
            if (!TryGet(id, out Session? session))
                continue;
            if (session.IsUpgrading)
                _uncertain.Add(id);
            Expire(session, "this member changed to or from an observer master while a write was in flight");
        }
    }
}
