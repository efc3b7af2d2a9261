namespace Coordination.Server.Sessions;

/// <summary>
/// After a restore, no session opens until every earlier session would have timed out, because a client that is unaware of the restore
/// relies on its locks for that long. The restored state records this wait as a session without a client, which is stored and replicated
/// like any other. Each new leader restarts its timeout, and its expiry ends the wait on all members.
/// </summary>
internal static class RestoreHold
{
    /// <summary>No server assigns this id, because real ids contain a timestamp.</summary>
    public const long SessionId = 1;

    /// <summary>The shortest wait. A restore's epoch is a time in seconds, and no fencing token may be issued before that second.</summary>
    public const int MinMilliseconds = 1000;

    /// <summary>Returns the session that represents the wait, or null if sessions may open.</summary>
    public static Session? Find(SessionTable sessions) => sessions.TryGet(SessionId, out Session? hold) ? hold : null;
}
