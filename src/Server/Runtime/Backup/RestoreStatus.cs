namespace Coordination.Server.Runtime.Backup;

/// <summary>The state of a restore, shared by the parts of the event loop. Not thread-safe.</summary>
internal sealed class RestoreStatus
{
    /// <summary>Whether a restore is replacing the data. All handshakes are then rejected.</summary>
    public bool IsRestoring { get; set; }
}
