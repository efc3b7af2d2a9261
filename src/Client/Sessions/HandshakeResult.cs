namespace Coordination.Client;

internal enum HandshakeResult
{
    Created,

    Resumed,

    /// <summary>The client resumed a session that it presumes lost. It must close that session and connect again.</summary>
    AttachedToClose,

    /// <summary>The server has a quorum, so the client must close its old, lost session before it starts a new one.</summary>
    CloseOldSessionFirst,

    /// <summary>The server no longer knows the session.</summary>
    Refused,

    /// <summary>The server is read-only because it has no quorum, and the client cannot accept a read-only session.</summary>
    ReadOnly,
}
