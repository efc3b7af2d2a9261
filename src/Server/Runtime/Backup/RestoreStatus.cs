namespace Coordination.Server.Runtime.Backup;

/// <summary>Tells the parts of the event loop that a restore is in progress. Only the loop uses it.</summary>
internal sealed class RestoreStatus
{
    /// <summary>Whether a restore is replacing the data. All handshakes are then rejected.</summary>
    public bool IsRestoring { get; set; }
}
