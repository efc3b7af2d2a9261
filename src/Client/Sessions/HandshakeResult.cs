namespace Coordination.Client;

internal enum HandshakeResult
{
    /// <summary>The server created a new session.</summary>
    Created,

    /// <summary>The existing session was resumed.</summary>
    Resumed,

    /// <summary>Attached to a session that is presumed lost. Close it and connect again.</summary>
    AttachedToClose,

    /// <summary>The server has a quorum, so the client must close its old, lost session before it starts a new one.</summary>
    CloseOldSessionFirst,

    /// <summary>The server no longer knows the session.</summary>
    Refused,

    /// <summary>The server is read-only because it has no quorum, and the client cannot accept a read-only session.</summary>
    ReadOnly,
}
