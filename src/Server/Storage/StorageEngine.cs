using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

/// <summary>
/// Everything the host does with the disk. One thread at a time uses the log (<see cref="AppendAndFlush"/>, <see cref="Roll"/>), and
/// another one may at the same time write a snapshot and purge: the two sides share no state but the directory. Purges wait for each other.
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

    /// <summary>No file but the one that is being written has anything beyond this transaction.</summary>
    private long _ended;

    /// <summary>What there was behind the newest snapshot at the start, or after a cut: it counts until the next roll.</summary>
    private (long Records, long Bytes) _found;

    /// <summary>Numbers the plans of purges. Only the newest is carried out, and none that was made for files of another history.</summary>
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

    /// <summary>What was on disk at the start.</summary>
    public StorageRecovery Recovery { get; private set; }

    /// <summary>The last transaction appended or recovered.</summary>
    public Zxid Last => _log.Last;

    /// <summary>
    /// Whether the log has grown enough since the last roll for another snapshot: then <see cref="Roll"/>, and unless one is being
    /// written, <see cref="BeginSnapshot"/>. What earlier processes have logged counts too: else one that never lives long enough would
    /// never write a snapshot, and never purge.
    /// </summary>
    public bool IsSnapshotDue =>
        _found.Records + _log.RecordsSinceRoll > _recordLimit
        || (_options.SnapSizeLimitKiB > 0 && _found.Bytes + _log.BytesSinceRoll > _byteLimit);

    /// <summary>Opens a data directory: locks it, reads and checks what is there, cuts off torn writes.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="options">Where and how.</param>
    /// <exception cref="StorageException">The message says what is wrong with which file and what the operator can do.</exception>
    public static StorageEngine Open(IDisk disk, StorageOptions options)
    {
        options.Validate();
        List<string> notes = [];
        DataDirectory directory = DataDirectory.Open(disk, options, notes);
        try
        {
            SnapshotStore snapshots = new(disk, options.SnapshotFiles, options.MaxEntryLength);
            new SnapshotInstallation(disk, options, snapshots).Finish(notes);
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

    /// <summary>Writes a turn's transactions and makes them durable. In a new directory a snapshot has to be completed first.</summary>
    /// <exception cref="DiskException">Fatal: the log accepts nothing any more.</exception>
    public void AppendAndFlush(LogBatch batch)
    {
        // Apache refuses a log that no snapshot precedes.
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

    /// <summary>Ends the present log file and draws the distance to the next snapshot.</summary>
    public void Roll()
    {
        RequireDirectories();
        _log.Roll();
        Volatile.Write(ref _ended, _log.Last.Value);
        _found = default;
        DrawLimits();
    }

    /// <summary>Begins the snapshot of the state after <paramref name="last"/>; it counts when completed.</summary>
    public SnapshotFileWriter BeginSnapshot(Zxid last)
    {
        RequireDirectories();
        return _snapshots.Begin(last, _ => _hasSnapshot = true);
    }

    /// <summary>
    /// Deletes snapshots and logs that nobody needs any more, the least needed first, and only so many at a time: a directory that comes from
    /// elsewhere may have thousands, each of which is open until its room is given back.
    /// </summary>
    /// <param name="pause">Waits so long between two pieces of the work that the file system has with it; null for no pauses.</param>
    /// <param name="forLagging">Whether logs are kept for members that may come back: not where the disk has no room for them.</param>
    /// <param name="isHurried">Whether somebody waits for the end: then the rest stays for the next time.</param>
    /// <returns>What was deleted.</returns>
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

    /// <summary>Bytes of the snapshot files.</summary>
    public long SnapshotBytes() => _snapshots.Files().Sum(file => file.Length);

    /// <summary>Bytes of the log files, padding of the present one included.</summary>
    public long LogBytes() =>
        _disk.List(_options.LogFiles).Where(entry => DataFileName.TryParseLog(entry.Name, out _)).Sum(entry => entry.Length);

    /// <summary>Ends in order: everything appended is durable and the log carries no padding.</summary>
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

    /// <summary>Lets go of files and lock without writing anything, as after a failure.</summary>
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

    // The random half keeps the servers of an ensemble from writing their snapshots at the same time.
    private void DrawLimits()
    {
        _recordLimit = (_options.SnapCount / 2) + _options.Random.Next(_options.SnapCount / 2);
        long half = _options.SnapSizeLimitKiB * 1024 / 2;
        _byteLimit = half <= 0 ? long.MaxValue : half + _options.Random.NextInt64(half);
    }
}
