using Coordination.Server.Storage;

namespace Coordination.Server;

public sealed partial class CoordinationServerOptions
{
    /// <summary>
    /// The directory for snapshots (<c>dataDir</c>), and for the transaction log unless <see cref="DataLogDirectory"/> is set.
    /// </summary>
    /// <value>A directory. Default: <c>./data</c>.</value>
    public string DataDirectory { get; set; } = "./data";

    /// <summary>The directory for the transaction log (<c>dataLogDir</c>).</summary>
    /// <value>A directory, or null to use <see cref="DataDirectory"/>. Default: null.</value>
    public string? DataLogDirectory { get; set; }

    /// <summary>
    /// Whether to create missing data directories (<c>datadir.autocreate</c>). If false, the server does not start when they are missing.
    /// </summary>
    /// <value>Default: true.</value>
    public bool CreateDataDirectory { get; set; } = true;

    /// <summary>
    /// Whether to create an empty database if there is no data (<c>db.autocreate</c>). If false and there is no data, a standalone server
    /// does not start, and an ensemble member does not vote until it has synchronized with a leader. If only the log in
    /// <see cref="DataLogDirectory"/> is missing, no server starts. A file named <c>initialize</c> in either directory overrides this check
    /// and is deleted by the first successful start.
    /// </summary>
    /// <value>Default: true.</value>
    public bool CreateDatabase { get; set; } = true;

    /// <summary>
    /// Whether to replay the log on an empty tree if there is no snapshot (<c>snapshot.trust.empty</c>). Use it once, for a directory from
    /// ZooKeeper 3.4. If false, the server treats a missing snapshot as lost data and does not start.
    /// </summary>
    /// <value>Default: false.</value>
    public bool TrustMissingSnapshot { get; set; }

    /// <summary>
    /// The maximum number of transactions between snapshots (<c>snapCount</c>). The actual number is chosen at random between half this
    /// value and this value.
    /// </summary>
    /// <value>2 or more. Default: 100000.</value>
    public int SnapshotEvery { get; set; } = 100_000;

    /// <summary>The maximum amount of log written between snapshots (<c>snapSizeLimitInKb</c>).</summary>
    /// <value>A number of bytes; 0 or less means no limit. Default: 4 GiB.</value>
    public long SnapshotEveryBytes { get; set; } = 4L << 30;

    /// <summary>The number of bytes by which a log file grows at a time (<c>preAllocSize</c>).</summary>
    /// <value>0 to 4 GiB, a multiple of 1024. Default: 64 MiB.</value>
    public long LogPreallocation { get; set; } = 64L << 20;

    /// <summary>
    /// Whether to fsync each write before acknowledging it (<c>forceSync</c>). If false, acknowledged writes can be lost when the machine
    /// fails.
    /// </summary>
    /// <value>Default: true.</value>
    public bool ForceSync { get; set; } = true;

    /// <summary>The duration above which an fsync of the log is logged as a warning (<c>fsync.warningthresholdms</c>).</summary>
    /// <value>1 ms to 24 days. Default: 1 s.</value>
    public TimeSpan SlowSyncThreshold { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether each transaction records the digest of the resulting tree (<c>digest.enabled</c>). The <c>hash</c> command lists the
    /// digests.
    /// </summary>
    /// <value>Default: true.</value>
    public bool WriteDigests { get; set; } = true;

    /// <summary>
    /// The number of snapshots to keep, with the logs that they need, when old files are purged (<c>autopurge.snapRetainCount</c>). Only
    /// one is kept when the disk is nearly full.
    /// </summary>
    /// <value>3 or more. Default: 3.</value>
    public int SnapshotsToKeep { get; set; } = 3;

    /// <summary>
    /// How far back a point-in-time restore must be able to go (<c>coordination.retainHistoryInMinutes</c>). Purging keeps the snapshots
    /// and logs for this period, unless the disk is nearly full.
    /// </summary>
    /// <value>0 to 10 years. With 0, only <see cref="SnapshotsToKeep"/> applies. Default: 0.</value>
    public TimeSpan HistoryRetention { get; set; }

    /// <summary>Whether old files are purged after each snapshot. Setting <c>autopurge.purgeInterval</c> to 0 turns this off.</summary>
    /// <value>Default: true.</value>
    public bool PurgeOldFiles { get; set; } = true;

    /// <summary>
    /// The free disk space below which client writes are rejected with error -119 (<c>coordination.diskReserveInKb</c>). The reserve lets
    /// sessions still open and close.
    /// </summary>
    /// <value>A number of bytes, 0 for no reserve, or null for 5% of the file system, at most 1 GiB. Default: null.</value>
    public long? DiskReserve { get; set; }

    /// <summary>The interval between checks of free disk space (<c>coordination.diskReserveCheckMs</c>).</summary>
    /// <value>1 ms to 24 days. Default: 1 s.</value>
    public TimeSpan DiskReserveCheckInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary><see cref="DataLogDirectory"/>, or null if that is unset or is the same directory as <see cref="DataDirectory"/>.</summary>
    internal string? SeparateLogDirectory => DataLogDirectory is { } logs && !DirectoryIdentity.AreSame(
        Path.Combine(DataDirectory, DataFileName.FormatDirectory), Path.Combine(logs, DataFileName.FormatDirectory)) ? logs : null;
}
