namespace Coordination.Server.Storage;

/// <summary>Where and how the server keeps its data. The defaults are Apache's, except that old files are purged.</summary>
internal sealed record StorageOptions
{
    /// <summary>Snapshots go to its <c>version-2</c>.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>Logs go to its <c>version-2</c>; null: with the snapshots.</summary>
    public string? DataLogDirectory { get; init; }

    /// <summary>How far a log file is extended at a time, in KiB (<c>preAllocSize</c>); 0 extends it with each write.</summary>
    public int PreAllocSizeKiB { get; init; } = 65536;

    /// <summary>Transactions between two snapshots, at most (<c>snapCount</c>); at least 2. The actual number is drawn from the upper half.</summary>
    public int SnapCount { get; init; } = 100_000;

    /// <summary>Log bytes between two snapshots in KiB, at most (<c>snapSizeLimitInKb</c>); 0 or less: no such limit.</summary>
    public long SnapSizeLimitKiB { get; init; } = 4_194_304;

    /// <summary>How many snapshots to keep, with the logs they need; 0 keeps everything.</summary>
    public int SnapRetainCount { get; init; } = 3;

    /// <summary>Keeps more files for a point-in-time restore; null keeps none.</summary>
    public HistoryPolicy? History { get; init; }

    /// <summary>False skips the sync before a transaction is acknowledged: a power loss then loses acknowledged writes.</summary>
    public bool ForceSync { get; init; } = true;

    /// <summary>The largest log entry and the largest string or buffer of a snapshot that is read, in bytes.</summary>
    public int MaxEntryLength { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// A lagging member gets entries from the log files if they take at most this part of the newest snapshot's size
    /// (<c>snapshotSizeFactor</c>), or are few anyway; below zero it gets a snapshot always.
    /// </summary>
    public double SnapshotSizeFactor { get; init; } = 0.33;

    /// <summary>
    /// How many bytes of logs are kept, beyond what the snapshots need, for members that may come back and lag; 0 for a server that is alone.
    /// </summary>
    public long MaxLaggingLogBytes { get; init; }

    /// <summary>So many bytes at the end of the history are in memory too, and no lagging member needs files for them.</summary>
    public long BytesInMemory { get; init; }

    /// <summary>How many bytes of logs are kept, beyond what is kept anyway, for those who read them at the moment.</summary>
    public long MaxPinnedLogBytes { get; init; } = 1L << 30;

    /// <summary>
    /// Whether a member that finds no data begins a new database. If not, it may have lost its disk: it waits for a leader's snapshot, and writes
    /// none of its own before that, which the next start would take for data.
    /// </summary>
    public bool TrustsEmpty { get; init; } = true;

    /// <summary>Whether logs without any snapshot are replayed on an empty tree (<c>snapshot.trust.empty</c>).</summary>
    public bool TrustsMissingSnapshot { get; init; }

    /// <summary>Whether damaged files are set aside, to be replaced by a leader's snapshot, instead of stopping the start.</summary>
    public bool RepairsDamage { get; init; }

    /// <summary>How many sets of files the quarantine folder takes.</summary>
    public int QuarantineLimit { get; init; } = 3;

    /// <summary>Spreads the snapshots of several servers.</summary>
    public Random Random { get; init; } = new();

    /// <summary>The directory of the snapshot files.</summary>
    public string SnapshotFiles => Path.Combine(DataDirectory, DataFileName.FormatDirectory);

    /// <summary>The directory of the log files.</summary>
    public string LogFiles => Path.Combine(DataLogDirectory ?? DataDirectory, DataFileName.FormatDirectory);

    /// <summary>Refuses values that cannot work.</summary>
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
