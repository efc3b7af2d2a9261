using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

/// <summary>
/// Owns the logs and snapshots of a data directory. One thread at a time uses the log (<see cref="AppendAndFlush"/>, <see cref="Roll"/>).
/// Another thread may write a snapshot and purge at the same time. Purges wait for each other.
/// </summary>
internal sealed class StorageEngine : ILogStore, IDisposable
{
    private const int PurgedAtOnce = 16;

    private readonly Lock _purging = new();
    private readonly IDisk _disk;
    private readonly StorageOptions _options;
    private readonly DataDirectory _directory;
    private readonly SnapshotStore _snapshots;
    private readonly TransactionLog _log;
    private readonly LogPins _pins;
    private NewestLogFile? _newestLog;
    private long _trusted;

    /// <summary>The last zxid in the closed log files. Only the log that is being written can contain later transactions.</summary>
    private long _ended;

    /// <summary>
    /// The records and bytes that the log already had after the newest snapshot, at startup or after a truncation. They count toward
    /// <see cref="IsSnapshotDue"/> until the next <see cref="Roll"/>.
    /// </summary>
    private (long Records, long Bytes) _found;

    /// <summary>
    /// The number of the current purge. Starting a purge, truncating the log or installing a snapshot increments it, which cancels any
    /// purge in progress.
    /// </summary>
    private int _plan;
    private volatile bool _hasSnapshot;
    private long _recordLimit;
    private long _byteLimit;

    /// <summary>The newest snapshot file and the newest intact one, as of the last checksum verification.</summary>
    private (SnapshotFile Newest, SnapshotFile Whole)? _verified;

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
        ChooseRandomLimits();
    }

    /// <summary>The state found on disk at startup.</summary>
    public StorageRecovery Recovery { get; private set; }

    /// <summary>The last transaction appended or recovered.</summary>
    public Zxid Last => _log.Last;

    /// <summary>
    /// Whether the log has grown enough since the last roll to trigger a snapshot. If so, call <see cref="Roll"/>, and then
    /// <see cref="BeginSnapshot"/> unless a snapshot is in progress. Records logged before a restart count too. Otherwise, a server that
    /// restarts often would never write a snapshot or purge.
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

    /// <summary>Keeps the <see cref="NewestLogFile"/> current from now on. A member needs none, because it has a commit record.</summary>
    public void RecordNewestLog()
    {
        _newestLog = new(_disk, _options);
        _newestLog.Reset(Reader.Files() is [.., var newest] ? newest.First : null);
    }

    /// <summary>Writes a batch of transactions and makes them durable. A new directory needs a completed snapshot first.</summary>
    /// <exception cref="DiskException">Fatal: the log accepts no further writes.</exception>
    public void AppendAndFlush(LogBatch batch)
    {
        // Apache rejects a log that has no preceding snapshot.
        if (!_hasSnapshot)
            throw new InvalidOperationException("The first snapshot must be durable before the first transaction is logged.");

        // Check that the directories were not moved or deleted. This is needed only for a new log file or a separate snapshot directory,
        // because an open log checks its own path after each fsync.
        bool beginsFile = _log.RecordsSinceRoll == 0;
        if (beginsFile)
            RequireDirectories();
        _log.Append(batch);
        _log.Flush();
        if (beginsFile || _directory.HasTwoDirectories)
            RequireDirectories();
        if (beginsFile && batch.Entries is [var first, ..])
            _newestLog?.Advance(first.Zxid);
    }

    /// <summary>Checks that the directories were not deleted, moved or replaced. Call it before changing files by name.</summary>
    /// <exception cref="DiskException">Fatal.</exception>
    public void RequireDirectories() => _directory.RequireInPlace();

    /// <summary>Ends the current log file, and picks the random record count and log size that trigger the next snapshot.</summary>
    public void Roll()
    {
        RequireDirectories();
        _log.Roll();
        Volatile.Write(ref _ended, _log.Last.Value);
        _found = default;
        ChooseRandomLimits();
    }

    /// <summary>Begins a snapshot of the state after <paramref name="last"/>. It takes effect only when completed.</summary>
    public SnapshotFileWriter BeginSnapshot(Zxid last)
    {
        RequireDirectories();
        return _snapshots.Begin(last, _ => _hasSnapshot = true);
    }

    /// <summary>
    /// Deletes obsolete snapshots and logs, the least needed first. It works in small batches, because an imported directory can have
    /// thousands of files, and each file stays open until its space is freed.
    /// </summary>
    /// <param name="pause">
    /// Sleeps between the steps in which a deleted file's space is freed (see <see cref="GradualRelease"/>). Null means no pauses.
    /// </param>
    /// <param name="forLagging">Whether to keep logs for lagging members. Pass false if disk space is low.</param>
    /// <param name="shouldAbandon">Returns true to stop early and leave the remaining files for the next purge.</param>
    /// <returns>The paths of the deleted files.</returns>
    public IReadOnlyList<string> Purge(Action<TimeSpan>? pause = null, bool forLagging = true, Func<bool>? shouldAbandon = null)
    {
        List<string> toDelete;
        int plan;
        lock (_purging)
        {
            toDelete = Unusable is null ? PlanPurge(forLagging) : [];
            plan = ++_plan;
        }

        return ExecutePurge(plan, toDelete, pause, shouldAbandon);
    }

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

    private List<string> ExecutePurge(int plan, List<string> toDelete, Action<TimeSpan>? pause, Func<bool>? shouldAbandon)
    {
        int gone = 0;
        while (gone < toDelete.Count && (gone == 0 || shouldAbandon?.Invoke() != true))
        {
            using GradualRelease release = new();
            lock (_purging)
            {
                if (_plan != plan || Unusable is not null)
                    break;
                List<string> some = toDelete.GetRange(gone, Math.Min(PurgedAtOnce, toDelete.Count - gone));
                Delete(some, release);
                gone += some.Count;
            }

            release.Run(pause ?? (static _ => { }));
        }

        return toDelete.GetRange(0, gone);
    }

    private List<string> PlanPurge(bool forLagging)
    {
        List<SnapshotFile> all = _snapshots.Files();
        List<SnapshotFile> whole = all.FindAll(file => !Recovery.Damaged.Contains(file.Path) && _snapshots.LooksIntact(file));
        List<(Zxid First, string Path)> logs = Reader.Files();
        List<string> toDelete = Retention.Plan(whole, all, logs, _options.SnapRetainCount);
        if (_options.History is { } history)
            new HistoryRetention(_disk, _options, history).Keep(toDelete, whole, logs);
        KeepForOthers(toDelete, logs, forLagging);
        return toDelete;
    }

    private void Delete(List<string> paths, GradualRelease release)
    {
        RequireDirectories();
        _newestLog?.BeforeDeleting(paths);
        foreach (string path in paths)
            release.Delete(_disk, path);
        foreach (string directory in paths.Select(static path => Path.GetDirectoryName(path)!).Distinct(StringComparer.Ordinal))
            _disk.SyncDirectory(directory);
    }

    // The limits are randomized so that the members of an ensemble do not write their snapshots at the same time.
    private void ChooseRandomLimits()
    {
        _recordLimit = (_options.SnapCount / 2) + _options.Random.Next(_options.SnapCount / 2);
        long half = _options.SnapSizeLimitKiB * 1024 / 2;
        _byteLimit = half <= 0 ? long.MaxValue : half + _options.Random.NextInt64(half);
    }

    /// <summary>
    /// The zxid after which the log files are known to have no gap. Older files may have undetectable gaps between epochs, left by Apache
    /// or by a purge. Read this value after listing the files. A purge raises it before deleting any file, so the value then covers every
    /// gap that a concurrent purge left in the list.
    /// </summary>
    public Zxid Trusted => new(Volatile.Read(ref _trusted));

    public long MaxLaggingLogBytes => _options.MaxLaggingLogBytes;

    /// <summary>Why the snapshots and logs are unusable, or null. The files stay until a leader's snapshot is durable.</summary>
    public string? Unusable { get; private set; }

    private LogReader Reader => new(_disk, _options.LogFiles, _options.MaxEntryLength);

    public void MarkUnusable(string reason)
    {
        lock (_purging)
        {
            RequireDirectories();
            new ResyncFile(_disk, _options).Write(reason);
            Unusable = reason;
        }
    }

    /// <summary>At startup, marks the snapshots and logs as unusable and continues as if the directory were empty.</summary>
    /// <param name="isPermanent">False if the next startup should check again, because the files may be missing only temporarily.</param>
    public void SetAside(string reason, bool isPermanent = true)
    {
        if (isPermanent)
            MarkUnusable(reason);
        Unusable = reason;
        Recovery = StorageRecovery.Nothing(_disk, _options, _snapshots, []);
        (_hasSnapshot, _found, _trusted) = (false, default, 0);
        ContinueAfter(Zxid.Zero);
    }

    /// <summary>At a member's startup, removes the files that a leader's snapshot has made obsolete.</summary>
    public void Fence(List<string> notes)
    {
        if (Recovery.Snapshot is { } newest)
            new SnapshotInstallation(_disk, _options, _snapshots).Fence(newest.Last, notes);
        notes.RemoveAll(Recovery.Notes.Contains);
    }

    /// <summary>Removes all transactions after <paramref name="last"/>.</summary>
    /// <returns>The state from which to rebuild the tree, or null if the files cannot be truncated there and are unchanged.</returns>
    /// <exception cref="StorageException">Fatal: the state on disk is unknown.</exception>
    public StorageRecovery? Truncate(Zxid last)
    {
        lock (_purging)
        {
            _plan++;
            Roll();
            if (!new LogTruncation(_disk, _options, _snapshots).Run(last))
                return null;

            StorageRecovery found = Examine(last);
            ContinueAfter(last);
            _found = (found.Records, found.Bytes);
            if (last < Trusted)
                Volatile.Write(ref _trusted, last.Value);
            return found;
        }
    }

    /// <summary>Replaces the logs and snapshots with a snapshot from the leader, whose last zxid is <paramref name="last"/>.</summary>
    /// <param name="isRestore">Whether the snapshot comes from a restore. The replaced files are then kept in a folder.</param>
    /// <returns>The quarantine folder to which unusable files were moved, or null.</returns>
    /// <exception cref="StorageException">Fatal: the state on disk is unknown.</exception>
    public string? Install(Zxid last, IReceivedSnapshot snapshot, bool isRestore = false)
    {
        lock (_purging)
        {
            _plan++;
            Roll();
            if (Unusable is not null)
                MarkUnusable(Unusable);
            string? quarantined = new SnapshotInstallation(_disk, _options, _snapshots) { IsRestore = isRestore }.Run(last, _log.Last, snapshot);
            Unusable = null;
            _hasSnapshot = true;
            ContinueAfter(last);
            Volatile.Write(ref _trusted, last.Value);
            return quarantined;
        }
    }

    /// <summary>
    /// Finds the point from which a lagging member can catch up from the log: the last entry at or before <paramref name="after"/>. Returns
    /// null if later entries are missing or a snapshot is cheaper to send. Any thread may call it. It blocks while it reads the files.
    /// </summary>
    /// <param name="after">A lagging member's last transaction.</param>
    /// <param name="upTo">The transaction at which the in-memory history begins. It must be durable.</param>
    public Zxid? LocateHistory(Zxid after, Zxid upTo)
    {
        if (_options.SnapshotSizeFactor < 0)
            return null;

        long limit = CheaperThanSnapshot();
        using LogPin pin = _pins.Add(after);
        LogReader reader = Reader;
        List<(Zxid First, string Path)> files = reader.FilesAfter(new Zxid(after.Value - 1));
        using LogCursor cursor = reader.OpenCursor(files, _log.Index, after, upTo);
        return HistoryFiles.Locate(cursor, after, upTo, Trusted, limit);
    }

    /// <summary>Opens a range of the history that <c>LocateHistory</c> found. Any thread may call it.</summary>
    /// <param name="after">The entry after which to start, or <see cref="Trusted"/>.</param>
    /// <param name="upTo">The last entry to read. It must be durable.</param>
    public HistoryReader OpenHistory(Zxid after, Zxid upTo)
    {
        LogPin pin = _pins.Add(after);
        LogReader reader = Reader;
        List<(Zxid First, string Path)> files = reader.FilesAfter(after);
        return new HistoryReader(reader.OpenCursor(files, _log.Index, after, upTo), pin, upTo, Trusted);
    }

    private void ContinueAfter(Zxid last)
    {
        _log.Continue(last);
        Volatile.Write(ref _ended, last.Value);
        _pins.BreakAll();
    }

    private StorageRecovery Examine(Zxid last)
    {
        var found = StorageRecovery.Examine(_disk, _options, _snapshots, []);
        return found.Last == last && found.Snapshot is not null
            ? found
            : throw new StorageException($"The log was truncated after {last}, but recovery would end at {found.Last}.");
    }

    /// <summary>The size in bytes up to which a lagging member is sent log entries instead of a snapshot.</summary>
    private long CheaperThanSnapshot()
    {
        long snapshot = _snapshots.Files().Select(static file => file.Length).FirstOrDefault();
        return Math.Max(HistoryFiles.AlwaysCheap, (long)(snapshot * _options.SnapshotSizeFactor));
    }

    private void KeepForOthers(List<string> toDelete, List<(Zxid First, string Path)> logs, bool forLagging)
    {
        HashSet<string> deleting = new(toDelete, StringComparer.Ordinal);
        int firstKept = logs.FindIndex(log => !deleting.Contains(log.Path));
        if (firstKept < 0)
            firstKept = logs.Count;
        if (firstKept == 0)
            return;

        firstKept = KeepForOthers(toDelete, logs, firstKept, forLagging);
        long begin = firstKept < logs.Count ? logs[firstKept].First.Value : Volatile.Read(ref _ended);
        if (firstKept > 0 && begin > Trusted.Value)
            Volatile.Write(ref _trusted, begin);
    }

    private int KeepForOthers(List<string> toDelete, List<(Zxid First, string Path)> logs, int firstKept, bool forLagging)
    {
        // If the newest log is kept, count its size as zero. It was started along with the latest snapshot and is still being written.
        List<(Zxid First, long Length)> sizes =
            logs.ConvertAll(log => (log.First, firstKept < logs.Count && log == logs[^1] ? 0 : DataLength(log.Path)));
        int kept = _pins.Keep(sizes, firstKept);
        if (forLagging && _options is { MaxLaggingLogBytes: > 0, SnapshotSizeFactor: >= 0 })
        {
            long cheap = CheaperThanSnapshot() + _options.BytesInMemory;
            kept = Math.Min(kept, Retention.KeepForLagging(sizes, firstKept, cheap, _options.MaxLaggingLogBytes));
        }

        // toDelete ends with the logs, oldest first, so the extra logs to keep are its last items.
        toDelete.RemoveRange(toDelete.Count - (firstKept - kept), firstKept - kept);
        return kept;
    }

    /// <summary>The length of a log without the padding that a killed process leaves.</summary>
    private long DataLength(string path)
    {
        using IDiskFile file = _disk.Open(path, DiskOpenMode.Read);
        return LogTail.FindDataEnd(file, 0);
    }

    /// <summary>Like <see cref="Purge"/>, but keeps only the newest intact snapshot and the logs needed to recover from it.</summary>
    public IReadOnlyList<string> PurgeToNewest(Action<TimeSpan>? pause = null, Func<bool>? shouldAbandon = null)
    {
        if (_options.SnapRetainCount == 0)
            return [];

        int before;
        List<SnapshotFile> files;
        SnapshotFile? whole;
        lock (_purging)
        {
            before = _plan;
            files = _snapshots.Files();
            whole = FindVerified(files);
        }

        // No fallback snapshot will remain, so verify this one completely. That can be slow, so it runs outside the lock.
        whole ??= _snapshots.FindIntact(shouldAbandon);
        if (whole is not { } kept || files.Count == 0)
            return [];

        List<string> toDelete;
        int plan;
        lock (_purging)
        {
            // Stop if another purge, a truncation or a snapshot installation began while the lock was released.
            if (_plan != before)
                return [];
            _verified = (files[0], kept);
            toDelete = PlanPurgeTo(kept.Last);
            plan = ++_plan;
        }

        return ExecutePurge(plan, toDelete, pause, shouldAbandon);
    }

    /// <summary>
    /// Returns the bytes that a new snapshot would make obsolete: the newest intact snapshot, the logs that recovery from it needs, and any
    /// damaged snapshots after it.
    /// </summary>
    public long BytesNeeded()
    {
        List<SnapshotFile> files = _snapshots.Files();
        if (files.Count == 0)
            return 0;

        Zxid snapshot;
        lock (_purging)
            snapshot = (FindVerified(files) ?? files[0]).Last;
        Zxid ended = new(Volatile.Read(ref _ended));
        List<(Zxid First, string Path)> logs = Reader.Files();
        long bytes = files.TakeWhile(file => file.Last >= snapshot).Sum(static file => file.Length);
        for (int i = FirstNeeded(logs, snapshot); i < logs.Count; i++)
            bytes += logs[i].First > ended ? _log.BytesSinceRoll : DataLength(logs[i].Path);
        return bytes;
    }

    /// <summary>Returns the snapshot whose checksum was last verified, if it still exists and no newer snapshot has appeared.</summary>
    private SnapshotFile? FindVerified(List<SnapshotFile> files) =>
        _verified is { } proven && files is [var newest, ..] && newest == proven.Newest && files.Contains(proven.Whole) ? proven.Whole : null;

    private List<string> PlanPurgeTo(Zxid snapshot)
    {
        List<SnapshotFile> older = _snapshots.Files().FindAll(file => file.Last < snapshot);
        older.Reverse();
        List<(Zxid First, string Path)> logs = Reader.Files();
        List<string> toDelete =
        [
            .. older.Select(static file => file.Path),
            .. logs.Take(FirstNeeded(logs, snapshot)).Select(static log => log.Path),
        ];
        KeepForOthers(toDelete, logs, forLagging: false);
        return toDelete;
    }

    /// <summary>The index of the first log that recovery from a snapshot needs, or the number of logs if it needs none.</summary>
    private int FirstNeeded(List<(Zxid First, string Path)> logs, Zxid snapshot)
    {
        // A log normally ends just before the zxid in the next log's name. After a roll, the next log does not exist until the next write,
        // so _ended supplies the end of the last log.
        Zxid ended = new(Volatile.Read(ref _ended));
        return ended <= snapshot
            ? logs.Count(log => log.First <= ended)
            : Math.Max(0, logs.FindLastIndex(log => log.First <= snapshot.Next));
    }
}
