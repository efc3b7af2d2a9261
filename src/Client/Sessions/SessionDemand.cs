namespace Coordination.Client;

/// <summary>What callers need from the session. Each level includes the ones before it.</summary>
internal enum SessionDemand
{
    /// <summary>No caller uses the session's ephemeral znodes.</summary>
    None,

    /// <summary>A caller waits with an ephemeral znode. The session cannot be detached, but pings are enough to keep it alive.</summary>
    Reserved,

    /// <summary>A caller depends on the session, so heartbeats need a quorum. An idle session gets time for its first confirmation.</summary>
    Held,

    /// <summary>A caller relies on a quorum confirmation from before its hold began, so the session deadline applies immediately.</summary>
    Confirmed,
}
