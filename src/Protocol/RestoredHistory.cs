namespace Coordination.Protocol;

/// <summary>The traces that a restore leaves in a history. The server writes them, and the client recognizes them.</summary>
internal static class RestoredHistory
{
    /// <summary>A restore chooses at least this epoch. Elections alone do not get there.</summary>
    public const int FirstEpoch = 1 << 24;

    /// <summary>The znode with the ensemble's identity. Each restore writes a new one.</summary>
    public const string IdentityPath = "/zookeeper";

    /// <summary>The version of <see cref="IdentityPath"/> while it holds an identity.</summary>
    public const int IdentityVersion = 1;
}
