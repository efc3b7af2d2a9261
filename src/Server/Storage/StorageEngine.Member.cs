using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <content>
/// The operations that only an ensemble member needs: truncating its history, installing a snapshot, and reading history for others. The
/// first two run on the log's thread. No snapshot may be written meanwhile, because it would capture a tree that is being replaced.
/// </content>
internal sealed partial class StorageEngine
{
    /// <summary>
    /// A transaction in this member's history after which the files have no gap. Older files may have undetectable gaps between epochs,
    /// left by Apache or by a purge. Read this value after listing the files, because it is raised before any file is deleted.
    /// </summary>
    public Zxid Trusted => new(Volatile.Read(ref _trusted));

    /// <summary>The most bytes of logs to keep for lagging members.</summary>
    public long MaxLaggingLogBytes => _options.MaxLaggingLogBytes;

    /// <summary>Why the snapshots and logs are unusable, or null. They stay untouched until a leader's snapshot is durable.</summary>
    public string? Unusable { get; private set; }

    private LogReader Reader => new(_disk, _options.LogFiles, _options.MaxEntryLength);

    /// <summary>Durably marks the snapshots and logs as unusable.</summary>
    public void MarkUnusable(string reason)
    {
        lock (_purging)
        {
            RequireDirectories();
            new ResyncFile(_disk, _options).Write(reason);
            Unusable = reason;
        }
    }

    /// <summary>At startup, marks the files as unusable and continues as if there were none.</summary>
    /// <param name="reason">Why the files are unusable.</param>
    /// <param name="isLasting">False if the next startup should check again, because the files may be missing only temporarily.</param>
    public void SetAside(string reason, bool isLasting = true)
    {
        if (isLasting)
            MarkUnusable(reason);
        Unusable = reason;
        Recovery = StorageRecovery.Nothing(_disk, _options, _snapshots, []);
        (_hasSnapshot, _found, _trusted) = (false, default, 0);
        ContinueBehind(Zxid.Zero);
    }

    /// <summary>At a member's startup, removes the files that a leader's snapshot has made obsolete.</summary>
    public void Fence(List<string> notes)
    {
        if (Recovery.Snapshot is { } newest)
            new SnapshotInstallation(_disk, _options, _snapshots).Fence(newest.Last, notes);
        notes.RemoveAll(Recovery.Notes.Contains);
    }

    /// <summary>Removes the history after a transaction.</summary>
    /// <param name="last">The last transaction to keep.</param>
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
            ContinueBehind(last);
            _found = (found.Records, found.Bytes);
            if (last < Trusted)
                Volatile.Write(ref _trusted, last.Value);
            return found;
        }
    }

    /// <summary>Replaces the logs and snapshots with a snapshot from the leader.</summary>
    /// <param name="last">The last transaction in the snapshot.</param>
    /// <param name="snapshot">The completely received snapshot.</param>
    /// <param name="isRestore">Whether the snapshot starts a restored history, which keeps the replaced files in a folder.</param>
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
            ContinueBehind(last);
            Volatile.Write(ref _trusted, last.Value);
            return quarantined;
        }
    }

    /// <summary>
    /// Finds the last entry at or before a transaction, or null if the files have a gap after it or a snapshot is cheaper to send. Any
    /// thread may call it. It blocks while it reads the files.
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
        List<(Zxid First, string Path)> files = reader.FilesBehind(new Zxid(after.Value - 1));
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
        List<(Zxid First, string Path)> files = reader.FilesBehind(after);
        return new HistoryReader(reader.OpenCursor(files, _log.Index, after, upTo), pin, upTo, Trusted);
    }

    private void ContinueBehind(Zxid last)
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

    /// <summary>The most bytes of entries that a lagging member receives instead of the newest snapshot.</summary>
    private long CheaperThanSnapshot()
    {
        long snapshot = _snapshots.Files().Select(static file => file.Length).FirstOrDefault();
        return Math.Max(HistoryFiles.AlwaysCheap, (long)(snapshot * _options.SnapshotSizeFactor));
    }

    private void KeepForOthers(List<string> doomed, List<(Zxid First, string Path)> logs, bool forLagging)
    {
        // Use a set, because there can be thousands of logs.
        HashSet<string> going = new(doomed, StringComparer.Ordinal);
        int firstKept = logs.FindIndex(log => !going.Contains(log.Path));
        if (firstKept < 0)
            firstKept = logs.Count;
        if (firstKept == 0)
            return;

        firstKept = KeepForOthers(doomed, logs, firstKept, forLagging);
        long begin = firstKept < logs.Count ? logs[firstKept].First.Value : Volatile.Read(ref _ended);
        if (firstKept > 0 && begin > Trusted.Value)
            Volatile.Write(ref _trusted, begin);
    }

    private int KeepForOthers(List<string> doomed, List<(Zxid First, string Path)> logs, int firstKept, bool forLagging)
    {
        // If the last log is kept, count it as empty. It was started with the snapshot that just finished, and is still being written.
        List<(Zxid First, long Length)> sizes =
            logs.ConvertAll(log => (log.First, firstKept < logs.Count && log == logs[^1] ? 0 : DataLength(log.Path)));
        int kept = _pins.Keep(sizes, firstKept);
        if (forLagging && _options is { MaxLaggingLogBytes: > 0, SnapshotSizeFactor: >= 0 })
        {
            long cheap = CheaperThanSnapshot() + _options.BytesInMemory;
            kept = Math.Min(kept, Retention.KeepForLagging(sizes, firstKept, cheap, _options.MaxLaggingLogBytes));
        }

        // The purge list ends with the logs, oldest first, so the logs to keep are its last entries.
        doomed.RemoveRange(doomed.Count - (firstKept - kept), firstKept - kept);
        return kept;
    }

    /// <summary>The length of a log without the padding that a killed process leaves.</summary>
    private long DataLength(string path)
    {
        using IDiskFile file = _disk.Open(path, DiskOpenMode.Read);
        return LogTail.FindDataEnd(file, 0);
    }
}
