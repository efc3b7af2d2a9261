using System.Diagnostics.CodeAnalysis;

namespace Coordination.Server.Sessions;

/// <summary>
/// The sessions that exist only on this server. No transaction opens or closes them, and they cannot move or own znodes. Before a local
/// session creates an ephemeral znode, a transaction upgrades it to a global session.
/// </summary>
internal sealed class LocalSessions(int tickMilliseconds)
{
    // Sorted, so that sessions are processed in a deterministic order.
    private readonly SortedDictionary<long, Session> _sessions = [];
    private readonly SessionExpiry _expiry = new(tickMilliseconds);

    public int Count => _sessions.Count;

    /// <summary>The earliest expiry time, or <see cref="long.MaxValue"/>.</summary>
    public long NextDeadline => _expiry.NextDeadline;

    /// <summary>All local sessions, in ascending order of id.</summary>
    public IReadOnlyCollection<Session> All => _sessions.Values;

    /// <summary>Opens a session and starts its timeout.</summary>
    public Session Open(long id, int timeoutMilliseconds, bool isReadOnly, long now)
    {
        var session = new Session(id, timeoutMilliseconds) { IsLocal = true, IsReadOnly = isReadOnly };
        _sessions.Add(id, session);
        _expiry.Touch(session, now);
        return session;
    }

    public bool TryGet(long id, [NotNullWhen(true)] out Session? session) => _sessions.TryGetValue(id, out session);

    /// <summary>Restarts a session's timeout, unless it is upgrading or closing.</summary>
    public void Touch(Session session, long now)
    {
        if (!session.IsUpgrading && !session.IsClosing)
            _expiry.Touch(session, now);
    }

    /// <summary>Marks a session's upgrade as in flight. The session does not expire locally unless the upgrade fails.</summary>
    public void BeginUpgrade(Session session)
    {
        session.IsUpgrading = true;
        _expiry.Remove(session);
    }

    /// <summary>Removes a session that has ended or become global.</summary>
    public Session? Remove(long id)
    {
        if (!_sessions.Remove(id, out Session? session))
            return null;

        _expiry.Remove(session);
        return session;
    }

    /// <summary>Takes the next expired session. The caller must remove it, or touch it to extend it.</summary>
    public Session? TakeExpired(long now) => _expiry.TakeExpired(now);

    /// <summary>Suspends expiry while the server is not serving and clients cannot ping. A touch restarts a session's timeout.</summary>
    public void Suspend() => _expiry.Clear();

    /// <summary>Restarts all timeouts when serving resumes. A session stays local if its pending upgrade will not be retried.</summary>
    /// <param name="isRetried">Given a session id, returns whether that session's upgrade will be sent again.</param>
    public void Resume(long now, Func<long, bool> isRetried)
    {
        foreach (Session session in _sessions.Values)
        {
            session.IsUpgrading &= isRetried(session.Id);
            Touch(session, now);
        }
    }
}
