namespace Coordination.Server.Storage;

/// <summary>Where and how the server keeps its data. The defaults are Apache's, except that old files are purged.</summary>
internal sealed record StorageOptions
{
    /// <summary>The directory whose <c>version-2</c> subdirectory holds the snapshots.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The directory whose <c>version-2</c> subdirectory holds the logs. Null stores them with the snapshots.</summary>
    public string? DataLogDirectory { get; init; }

    /// <summary>How far a log file is extended at a time, in KiB (<c>preAllocSize</c>); 0 extends it with each write.</summary>
    public int PreAllocSizeKiB { get; init; } = 65536;

    /// <summary>
    /// The most transactions between snapshots (<c>snapCount</c>), at least 2. A snapshot is triggered at a random point between 50% and
    /// 100% of this number.
    /// </summary>
    public int SnapCount { get; init; } = 100_000;

    /// <summary>The most KiB of log between snapshots (<c>snapSizeLimitInKb</c>). Zero or less disables the limit.</summary>
    public long SnapSizeLimitKiB { get; init; } = 4_194_304;

    /// <summary>How many snapshots to keep, with the logs they need; 0 keeps everything.</summary>
    public int SnapRetainCount { get; init; } = 3;

    /// <summary>The policy for keeping extra files for point-in-time restores. Null keeps no extra files.</summary>
    public HistoryPolicy? History { get; init; }

    /// <summary>Whether to fsync before acknowledging a transaction. If false, a power loss can lose acknowledged writes.</summary>
    public bool ForceSync { get; init; } = true;

    /// <summary>The maximum size in bytes of a log entry, and of a string or buffer read from a snapshot.</summary>
    public int MaxEntryLength { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// A lagging member is sent log entries instead of a snapshot if their size is at most this fraction of the newest snapshot
    /// (<c>snapshotSizeFactor</c>), or at most <see cref="HistoryFiles.AlwaysCheap"/>. A negative value always sends a snapshot.
    /// </summary>
    public double SnapshotSizeFactor { get; init; } = 0.33;

    /// <summary>The most bytes of logs kept for lagging members, beyond what the snapshots need. Zero on a standalone server.</summary>
    public long MaxLaggingLogBytes { get; init; }

    /// <summary>The bytes of recent log entries that the member also caches in memory for sending to lagging members.</summary>
    public long BytesInMemory { get; init; }

    /// <summary>The most bytes of otherwise purgeable logs that are kept for active readers.</summary>
    public long MaxPinnedLogBytes { get; init; } = 1L << 30;

    /// <summary>
    /// Whether a member that finds no data starts a new database. If false, it assumes that it may have lost its disk and waits for a
    /// leader's snapshot. Until then it writes no snapshot of its own, which the next startup would mistake for valid data.
    /// </summary>
    public bool TrustsEmpty { get; init; } = true;

    /// <summary>Whether a member that starts a new database assumes that it may have lost an earlier one, because no operator said otherwise.</summary>
    public bool DoubtsEmpty { get; init; }

    /// <summary>Whether a member may vote if it has only the empty snapshot that an earlier start wrote to a new directory.</summary>
    public bool TrustsFirstSnapshot { get; init; } = true;

    /// <summary>
    /// Whether a member without data may start voting without a leader's snapshot, to form a new ensemble
    /// (<c>coordination.bootstrapWhenAllEmpty</c>). Such a member writes an empty first snapshot.
    /// </summary>
    public bool BootstrapsWhenAllEmpty { get; init; }

    /// <summary>Whether logs without any snapshot are replayed on an empty tree (<c>snapshot.trust.empty</c>).</summary>
    public bool TrustsMissingSnapshot { get; init; }

    /// <summary>Whether a member with damaged files starts anyway and replaces them with a leader's snapshot.</summary>
    public bool RepairsDamage { get; init; }

    /// <summary>The most <see cref="Quarantine"/> folders. Each holds one set of unusable snapshots and logs.</summary>
    public int QuarantineLimit { get; init; } = 3;

    /// <summary>The random source that staggers the snapshots of different servers.</summary>
    public Random Random { get; init; } = new();

    public string SnapshotFiles => Path.Combine(DataDirectory, DataFileName.FormatDirectory);

    public string LogFiles => Path.Combine(DataLogDirectory ?? DataDirectory, DataFileName.FormatDirectory);

    public void Validate()
    {
        Require(DataDirectory.Length > 0, "dataDir must be set");
        Require(PreAllocSizeKiB >= 0, "preAllocSize must be 0 or more KiB");
        Require(SnapCount >= 2, "snapCount must be at least 2");
        Require(SnapRetainCount >= 0, "snapRetainCount must be 0 (keep everything) or more");
        Require(MaxLaggingLogBytes >= 0 && MaxPinnedLogBytes >= 0, "the amount of log kept for lagging members must be 0 or more bytes");
        Require(MaxEntryLength >= LogRecord.MinEntryLength, "the maximum entry length must be at least the size of a transaction header");
    }

    private static void Require(bool holds, string rule)
    {
        if (!holds)
            throw new StorageException($"Invalid storage configuration: {rule}.");
    }
}
