using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

/// <summary>
/// The host's access to the disk. One thread at a time uses the log (<see cref="AppendAndFlush"/>, <see cref="Roll"/>). Another thread may
/// write a snapshot and purge at the same time. Purges wait for each other.
/// </summary>
internal sealed partial class StorageEngine : ILogStore, IDisposable
{
    private const int PurgedAtOnce = 16;

    private readonly Lock _purging = new();
    private readonly IDisk _disk;
    private readonly StorageOptions _options;
    private readonly DataDirectory _directory;
    private readonly SnapshotStore _snapshots;
    private readonly TransactionLog _log;
    private readonly LogPins _pins;
    private long _trusted;

    /// <summary>The zxid at which the closed logs end. Only the log that is being written can contain later transactions.</summary>
    private long _ended;

    /// <summary>
    /// The size of the log after the newest snapshot, as found at startup or after a truncation. It counts toward the snapshot limits until
    /// the next roll.
    /// </summary>
    private (long Records, long Bytes) _found;

    /// <summary>The number of the current purge plan. A newer plan or a change of history cancels the earlier plans.</summary>
    private int _plan;
    private volatile bool _hasSnapshot;
    private long _recordLimit;
    private long _byteLimit;

    private StorageEngine(IDisk disk, StorageOptions options, DataDirectory directory, SnapshotStore snapshots, StorageRecovery recovery)
    {
        _disk = disk;
        _options = options;
        _directory = directory;
        _snapshots = snapshots;
        Recovery = recovery;
        _hasSnapshot = recovery.Snapshot is not null;
        _log = new TransactionLog(disk, options, recovery.Last);
        _pins = new LogPins(options.MaxPinnedLogBytes);
        _trusted = (recovery.Snapshot?.Last ?? Zxid.Zero).Value;
        _ended = recovery.Last.Value;
        _found = (recovery.Records, recovery.Bytes);
        DrawLimits();
    }

    /// <summary>The state found on disk at startup.</summary>
    public StorageRecovery Recovery { get; private set; }

    /// <summary>The last transaction appended or recovered.</summary>
    public Zxid Last => _log.Last;

    /// <summary>
    /// Whether the log has grown enough since the last roll for another snapshot. If so, call <see cref="Roll"/>, and then
    /// <see cref="BeginSnapshot"/> unless a snapshot is in progress. Records from earlier processes count too, or a server that restarts
    /// often would never write a snapshot or purge.
    /// </summary>
    public bool IsSnapshotDue =>
        _found.Records + _log.RecordsSinceRoll > _recordLimit
        || (_options.SnapSizeLimitKiB > 0 && _found.Bytes + _log.BytesSinceRoll > _byteLimit);

    /// <summary>Locks a data directory, reads and checks its files, and truncates torn writes.</summary>
    /// <exception cref="StorageException">The message names the file, the problem and the remedy.</exception>
    public static StorageEngine Open(IDisk disk, StorageOptions options)
    {
        options.Validate();
        List<string> notes = [];
        DataDirectory directory = DataDirectory.Open(disk, options, notes);
        try
        {
            SnapshotStore snapshots = new(disk, options.SnapshotFiles, options.MaxEntryLength);
            new SnapshotInstallation(disk, options, snapshots).Finish(notes);
            RestoreFiles.KeepOldLogs(disk, options, notes);
            string? unusable = options.RepairsDamage ? new ResyncFile(disk, options).Reason : null;
            try
            {
                if (unusable is null)
                    return new StorageEngine(disk, options, directory, snapshots, StorageRecovery.Run(disk, options, snapshots, notes));
            }
            catch (StorageException e) when (options.RepairsDamage && e.Damage is not null)
            {
                unusable = e.Damage;
            }

            StorageEngine blank = new(disk, options, directory, snapshots, StorageRecovery.Nothing(disk, options, snapshots, notes));
            blank.MarkUnusable(unusable);
            return blank;
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    /// <summary>Writes a batch of transactions and makes them durable. A new directory needs a completed snapshot first.</summary>
    /// <exception cref="DiskException">Fatal: the log accepts no further writes.</exception>
    public void AppendAndFlush(LogBatch batch)
    {
        // Apache rejects a log that has no preceding snapshot.
        if (!_hasSnapshot)
            throw new InvalidOperationException("The first snapshot must be durable before the first transaction is logged.");

        // An open log checks its own path after each fsync, which also covers the directory that contains it.
        bool beginsFile = _log.RecordsSinceRoll == 0;
        if (beginsFile)
            RequireDirectories();
        _log.Append(batch);
        _log.Flush();
        if (beginsFile || _directory.HasTwoDirectories)
            RequireDirectories();
    }

    /// <summary>Checks that the directories were not deleted, moved or replaced. Call it before changing files by name.</summary>
    /// <exception cref="DiskException">Fatal.</exception>
    public void RequireDirectories() => _directory.RequireInPlace();

    /// <summary>Ends the current log file and picks random limits for the next snapshot.</summary>
    public void Roll()
    {
        RequireDirectories();
        _log.Roll();
        Volatile.Write(ref _ended, _log.Last.Value);
        _found = default;
        DrawLimits();
    }

    /// <summary>Begins a snapshot of the state after <paramref name="last"/>. It takes effect only when completed.</summary>
    public SnapshotFileWriter BeginSnapshot(Zxid last)
    {
        RequireDirectories();
        return _snapshots.Begin(last, _ => _hasSnapshot = true);
    }

    /// <summary>
    /// Deletes obsolete snapshots and logs in small batches, the least needed first. An imported directory can have thousands of files, and
    /// each stays open until its space is freed.
    /// </summary>
    /// <param name="pause">Waits for the given time between two steps of freeing space. Null means no pauses.</param>
    /// <param name="forLagging">Whether to keep logs for lagging members. Pass false if disk space is low.</param>
    /// <param name="isHurried">Returns true to stop early and leave the remaining files for the next purge.</param>
    /// <returns>The paths of the deleted files.</returns>
    public IReadOnlyList<string> Purge(Action<TimeSpan>? pause = null, bool forLagging = true, Func<bool>? isHurried = null)
    {
        List<string> doomed;
        int plan;
        lock (_purging)
        {
            doomed = Unusable is null ? PlanPurge(forLagging) : [];
            plan = ++_plan;
        }

        return CarryOut(plan, doomed, pause, isHurried);
    }

    /// <summary>The total size of the snapshot files.</summary>
    public long SnapshotBytes() => _snapshots.Files().Sum(file => file.Length);

    /// <summary>The total size of the log files, including the padding of the current one.</summary>
    public long LogBytes() =>
        _disk.List(_options.LogFiles).Where(entry => DataFileName.TryParseLog(entry.Name, out _)).Sum(entry => entry.Length);

    /// <summary>Closes gracefully: makes all appended entries durable and removes the log's padding.</summary>
    public void Close()
    {
        try
        {
            _log.Roll();
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>Releases the files and the lock without writing anything, so it is safe after a failure.</summary>
    public void Dispose()
    {
        _log.Dispose();
        _directory.Dispose();
    }

    private List<string> CarryOut(int plan, List<string> doomed, Action<TimeSpan>? pause, Func<bool>? isHurried)
    {
        int gone = 0;
        while (gone < doomed.Count && (gone == 0 || isHurried?.Invoke() != true))
        {
            using GradualRelease release = new();
            lock (_purging)
            {
                if (_plan != plan || Unusable is not null)
                    break;
                List<string> some = doomed.GetRange(gone, Math.Min(PurgedAtOnce, doomed.Count - gone));
                Delete(some, release);
                gone += some.Count;
            }

            release.Run(pause ?? (static _ => { }));
        }

        return doomed.GetRange(0, gone);
    }

    private List<string> PlanPurge(bool forLagging)
    {
        List<SnapshotFile> all = _snapshots.Files();
        List<SnapshotFile> whole = all.FindAll(file => !Recovery.Damaged.Contains(file.Path) && _snapshots.LooksWhole(file));
        List<(Zxid First, string Path)> logs = Reader.Files();
        List<string> doomed = Retention.Plan(whole, all, logs, _options.SnapRetainCount);
        if (_options.History is { } history)
            new HistoryRetention(_disk, _options, history).Keep(doomed, whole, logs);
        KeepForOthers(doomed, logs, forLagging);
        return doomed;
    }

    private void Delete(List<string> paths, GradualRelease release)
    {
        RequireDirectories();
        foreach (string path in paths)
            release.Delete(_disk, path);
        foreach (string directory in paths.Select(static path => Path.GetDirectoryName(path)!).Distinct(StringComparer.Ordinal))
            _disk.SyncDirectory(directory);
    }

    // The limits are randomized so that the members of an ensemble do not write their snapshots at the same time.
    private void DrawLimits()
    {
        _recordLimit = (_options.SnapCount / 2) + _options.Random.Next(_options.SnapCount / 2);
        long half = _options.SnapSizeLimitKiB * 1024 / 2;
        _byteLimit = half <= 0 ? long.MaxValue : half + _options.Random.NextInt64(half);
    }
}
