namespace Coordination.Protocol;

/// <summary>The markers that a restore leaves in the data. The server writes them, and the client recognizes them.</summary>
internal static class RestoredHistory
{
    /// <summary>The lowest epoch that a restore chooses. Elections alone do not reach it.</summary>
    public const int FirstEpoch = 1 << 24;

    /// <summary>The znode with the ensemble's identity. Each restore writes a new one.</summary>
    public const string IdentityPath = "/zookeeper";

    /// <summary>The version of <see cref="IdentityPath"/> while it holds an identity.</summary>
    public const int IdentityVersion = 1;
}
