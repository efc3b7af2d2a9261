namespace Coordination.Protocol;

/// <summary>
/// The values that mark data as restored from a backup. The server writes them, and the client uses them to detect a restore.
/// </summary>
internal static class RestoredHistory
{
    /// <summary>The lowest epoch after a restore. It is far higher than any epoch that elections alone would reach.</summary>
    public const int FirstEpoch = 1 << 24;

    /// <summary>The znode that stores the ensemble's identity. Each restore writes a new identity.</summary>
    public const string IdentityPath = "/zookeeper";

    /// <summary>The data version of the <see cref="IdentityPath"/> znode when it stores an identity.</summary>
    public const int IdentityVersion = 1;
}
