namespace Coordination.Server.Sessions;

/// <summary>
/// Blocks new sessions after a backup is restored, until every earlier session would have timed out. Until then, a client that is unaware
/// of the restore may assume that it still holds its locks. The wait is stored and replicated as a placeholder session without a client.
/// Each new leader restarts the placeholder's timeout, and the wait ends on all members when the placeholder expires.
/// </summary>
internal static class RestoreHold
{
    /// <summary>The id of the placeholder session. No server assigns this id, because real ids contain a timestamp.</summary>
    public const long SessionId = 1;

    /// <summary>
    /// The minimum wait. A restore takes its epoch from the clock, in seconds, so the clock must reach that second before a zxid is issued.
    /// </summary>
    public const int MinMilliseconds = 1000;

    /// <summary>Returns the session that represents the wait, or null if sessions may open.</summary>
    public static Session? Find(SessionTable sessions) => sessions.TryGet(SessionId, out Session? hold) ? hold : null;
}
