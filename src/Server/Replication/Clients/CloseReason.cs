namespace Coordination.Server.Replication;

internal enum CloseReason
{
    None,

    /// <summary>The client closed its session.</summary>
    SessionClosed,

    /// <summary>The session expired, or was closed through another connection.</summary>
    SessionExpired,

    /// <summary>The session reconnected to this server on another connection.</summary>
    SessionMovedHere,

    /// <summary>The session is unknown, or the password is wrong.</summary>
    HandshakeRefused,

    /// <summary>The client has seen a higher zxid than this server has.</summary>
    ClientAhead,

    /// <summary>The client sent a malformed frame.</summary>
    ProtocolViolation,

    UnknownOperation,

    /// <summary>The credentials were rejected or missing.</summary>
    AuthenticationFailed,

    /// <summary>The client does not read its replies.</summary>
    SlowReader,

    Stopping,

    /// <summary>The member has had no leader for too long, or does not serve clients in its role.</summary>
    NotServing,

    /// <summary>The leader was lost with requests in flight, so their outcome is unknown.</summary>
    OutcomeUnknown,

    /// <summary>The session moved to another server.</summary>
    SessionMovedAway,

    /// <summary>The tree was replaced. The client receives its missed watch events when it reconnects.</summary>
    StateReplaced,

    /// <summary>The unread responses to queued reads exceeded <see cref="ReplicaOptions.MaxQueuedOutputBytes"/>.</summary>
    RepliesPiledUp,

    /// <summary>One transaction produced too many watch events. The client receives the missed events when it reconnects.</summary>
    Flooded,

    /// <summary>The watches of a reconnecting client exceed a limit. The client tries another server.</summary>
    WatchesRejected,

    /// <summary>This member cannot serve until its slow or hanging disk responds. The client tries another server.</summary>
    SlowDisk,
}
