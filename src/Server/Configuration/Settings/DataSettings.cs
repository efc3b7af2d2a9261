namespace Coordination.Server.Configuration;

internal static class DataSettings
{
    public static SettingGroup Directories { get; } = new("Directories",
    [
        Setting.Text("dataDir", o => o.DataDirectory, (o, v) => o.DataDirectory = v,
            "The directory for snapshots, which are stored in its `version-2` subdirectory.")
            with { Default = "required; without a file: `./data`; embedded: a temporary directory" },
        Setting.Text("dataLogDir", o => o.DataLogDirectory ?? o.DataDirectory, (o, v) => o.DataLogDirectory = v,
            "The directory for the transaction log, which is stored in its `version-2` subdirectory.")
            with { Default = "`dataDir`" },
        Setting.Switch("datadir.autocreate", o => o.CreateDataDirectory, (o, v) => o.CreateDataDirectory = v,
            "Whether to create missing data directories. With `no`, the server does not start if they are missing."),
        Setting.Switch("db.autocreate", o => o.CreateDatabase, (o, v) => o.CreateDatabase = v,
            "Whether to create an empty database if there is no data. With `no` and no data, a standalone server does not start, and an "
            + "[ensemble member](../server/ensembles.md) does not vote until it has synchronized with a leader. If only the log in `dataLogDir` is "
            + "missing, neither starts. With `yes`, a member without data awaits the other voters' histories, and a standalone server that has "
            + "run before needs its log. A file named `initialize` in `dataDir` or `dataLogDir` overrides these checks and is deleted by the "
            + "first successful start."),
        Setting.Switch("snapshot.trust.empty", o => o.TrustMissingSnapshot, (o, v) => o.TrustMissingSnapshot = v,
            "Whether a log without any snapshot is replayed on an empty tree. Use it once, for a directory from ZooKeeper 3.4. A log "
            + "that starts in the middle of an epoch is still rejected."),
    ]);

    public static SettingGroup Log { get; } = new("Log",
    [
        Setting.Number("preAllocSize", "KiB", (0, 4 << 20), o => o.LogPreallocation >> 10, (o, v) => o.LogPreallocation = v << 10,
            "The amount by which a log file grows at a time."),

        // Apache calls fsync unless the value is exactly `no`, so `false` must not turn fsync off here either.
        Setting.Switch("forceSync", o => o.ForceSync, (o, v) => o.ForceSync = v,
            "Whether to fsync each write before acknowledging it. With `no`, acknowledged writes can be lost if the machine fails, and "
            + "the server logs a warning at every start.")
            with { Range = "yes, true or no", Accepts = static text => Setting.IsYes(text) || text == "no" },
        Setting.Milliseconds("fsync.warningthresholdms", (1, int.MaxValue), o => o.SlowSyncThreshold, (o, v) => o.SlowSyncThreshold = v,
            "An fsync that takes longer is logged, with the amount written and the amount queued. At most three are logged in 10 seconds."),
        Setting.Switch("digest.enabled", o => o.WriteDigests, (o, v) => o.WriteDigests = v,
            "Whether each transaction records the digest of the resulting tree. The `hash` command lists the digests."),
    ]);

    public static SettingGroup Snapshots { get; } = new("Snapshots",
    [
        Setting.Number("snapCount", "transactions", (2, int.MaxValue), o => o.SnapshotEvery, (o, v) => o.SnapshotEvery = (int)v,
            "The maximum number of transactions between snapshots. The actual number is chosen at random between half this value and "
            + "this value."),
        Setting.Number("snapSizeLimitInKb", "KiB", (long.MinValue, long.MaxValue >> 10), o => o.SnapshotEveryBytes >> 10,
            (o, v) => o.SnapshotEveryBytes = v <= 0 ? 0 : v << 10,
            "The maximum amount of log written between snapshots. 0 or less means no limit."),
        Setting.Number("autopurge.snapRetainCount", "snapshots", (3, int.MaxValue), o => o.SnapshotsToKeep, (o, v) => o.SnapshotsToKeep = (int)v,
            "The number of snapshots to keep, with the logs that they need. Only one is kept when the disk is nearly full."),
        Setting.Number("coordination.retainHistoryInMinutes", "minutes", (0, 5_256_000), o => (long)Math.Floor(o.HistoryRetention.TotalMinutes),
            (o, v) => o.HistoryRetention = TimeSpan.FromMinutes(v),
            "How far back a [point-in-time restore](../server/backup.md#keep-history) can go. Purging keeps the snapshots and logs for this period, "
            + "unless the disk gets close to its reserve. 0 keeps no extra files."),
        WithUnits(Setting.Number("autopurge.purgeInterval", "", (0, int.MaxValue), o => o.PurgeOldFiles ? 1 : 0, (o, v) => o.PurgeOldFiles = v > 0,
            "0 keeps all files. Any greater value deletes obsolete files after each snapshot and when the disk is nearly full; the "
            + "interval itself is ignored.")
            with { Default = "on" }),
    ]);

    public static SettingGroup Reserve { get; } = new("Disk reserve",
    [
        Setting.Number("coordination.diskReserveInKb", "KiB", (-1, long.MaxValue >> 10), o => o.DiskReserve >> 10 ?? -1,
            (o, v) => o.DiskReserve = v < 0 ? null : v << 10,
            "The [disk space](../server/disk-space.md) kept free so that sessions can still open and close. -1 means 5% of the disk, at most 1 "
            + "GiB. 0 disables the reserve."),
        Setting.Milliseconds("coordination.diskReserveCheckMs", (1, int.MaxValue), o => o.DiskReserveCheckInterval,
            (o, v) => o.DiskReserveCheckInterval = v, "The interval between checks of free disk space."),
    ]);

    public static SettingGroup Memory { get; } = new("Memory",
    [
        Setting.Number("coordination.memoryLimitInKb", "KiB", (-1, long.MaxValue >> 10), o => o.MemoryLimit >> 10 ?? -1,
            (o, v) => o.MemoryLimit = v < 0 ? null : v << 10,
            "The [memory](../server/memory.md) that the server plans with. The tree can use about a third of it. -1 means the GC heap limit, 75% of "
            + "a container's limit, or the machine's memory. 0 disables the limit. Other values must be at least 1024."),
    ]);

    /// <summary>Accepts a time unit after the number, as Apache 3.10 does, but ignores it: only zero or nonzero matters.</summary>
    private static ServerSetting WithUnits(ServerSetting number) => number with
    {
        Range = $"{number.Range}, optionally followed by ms, s, m, h or d",
        Accepts = text => number.Accepts(WithoutUnit(text)),
        Apply = (options, text) => number.Apply(options, WithoutUnit(text)),
    };

    private static string WithoutUnit(string text)
    {
        string unit = text.AsSpan().TrimStart("0123456789").ToString().ToLowerInvariant();
        return unit is "ms" or "s" or "m" or "h" or "d" ? text[..^unit.Length] : text;
    }
}
