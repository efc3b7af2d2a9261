namespace Coordination.Recipes;

/// <summary>Specifies how long a lock or leadership is considered held while the client is disconnected.</summary>
public enum HoldPolicy
{
    /// <summary>
    /// Ownership lasts until the client's local session deadline, so a brief failover does not interrupt it. No server can expire the
    /// session before that deadline.
    /// </summary>
    Deadline,

    /// <summary>Ownership is lost as soon as the connection is suspended. This matches Curator's standard error policy.</summary>
    /// <remarks>
    /// The next holder waits until you dispose the handle, so that your work can stop first. If you do not dispose it, the client releases
    /// it after one session timeout.
    /// </remarks>
    Standard,
}

internal enum HoldLoss
{
    /// <summary>The session ended or is presumed lost.</summary>
    Session,

    /// <summary>The znode was deleted, or the session was ended externally.</summary>
    Deleted,

    /// <summary>The connection was suspended and the policy is <see cref="HoldPolicy.Standard"/>.</summary>
    Suspended,
}
