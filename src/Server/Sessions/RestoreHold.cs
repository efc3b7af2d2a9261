namespace Coordination.Server.Sessions;

/// <summary>
/// Blocks new sessions after a restore until every earlier session would have timed out, because a client that is unaware of the restore
/// still assumes that it holds its locks for that long. The wait is stored and replicated as an ordinary session without a client. Each new
/// leader restarts that session's timeout, and its expiry ends the wait on all members.
/// </summary>
internal static class RestoreHold
{
    /// <summary>No server assigns this id, because real ids contain a timestamp.</summary>
    public const long SessionId = 1;

    /// <summary>The minimum wait. It lets the clock reach the restore's epoch, a time in seconds, before any zxid is issued.</summary>
    public const int MinMilliseconds = 1000;

    /// <summary>Returns the session that represents the wait, or null if sessions may open.</summary>
    public static Session? Find(SessionTable sessions) => sessions.TryGet(SessionId, out Session? hold) ? hold : null;
}
