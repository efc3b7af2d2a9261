using System.Diagnostics.CodeAnalysis;

namespace Coordination.Server.Sessions;

/// <summary>The sessions that committed transactions have opened and not closed.</summary>
internal sealed class SessionTable
{
    private readonly Dictionary<long, Session> _sessions = [];

    public int Count => _sessions.Count;

    public bool TryGet(long id, [NotNullWhen(true)] out Session? session) => _sessions.TryGetValue(id, out session);

    /// <summary>Opens a session, or returns the existing one with this id.</summary>
    public Session Open(long id, int timeoutMilliseconds)
    {
        if (!_sessions.TryGetValue(id, out Session? session))
            _sessions.Add(id, session = new Session(id, timeoutMilliseconds));
        return session;
    }

    public Session? Close(long id) => _sessions.Remove(id, out Session? session) ? session : null;

    /// <summary>Resets the unreplicated state that a leader keeps per session: Owner, MovedAt, IsTimed and IsClosing.</summary>
    public void ForgetLeadership()
    {
        // Each session is reset independently, so the order does not matter.
        foreach (Session session in _sessions.Values)
        {
            session.Owner = Session.NoOwner;
            session.MovedAt = default;
            session.IsTimed = false;
            session.IsClosing = false;
        }
    }

    /// <summary>Returns all sessions sorted by id, because their order affects snapshots and expiry.</summary>
    public Session[] Ordered()
    {
        Session[] sessions = [.. _sessions.Values];
        Array.Sort(sessions, static (left, right) => left.Id.CompareTo(right.Id));
        return sessions;
    }
}
