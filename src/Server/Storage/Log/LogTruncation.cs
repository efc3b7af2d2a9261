using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Truncates a member's history to remove transactions that its leader does not have. It first deletes the snapshots that may contain them
/// (Apache keeps these, so its next startup restores the removed transactions: ZOOKEEPER-4837). It then durably deletes the later logs,
/// newest first, and finally truncates the log that contains the last transaction to keep. A crash at any point leaves the old history
/// without gaps up to at least that transaction. Both this server and Apache can open those files, and the truncation can be repeated.
/// </summary>
internal sealed class LogTruncation
{
    private readonly IDisk _disk;
    private readonly StorageOptions _options;
    private readonly SnapshotStore _snapshots;
    private readonly LogReader _log;

    public LogTruncation(IDisk disk, StorageOptions options, SnapshotStore snapshots)
    {
        _disk = disk;
        _options = options;
        _snapshots = snapshots;
        _log = new LogReader(disk, options.LogFiles, options.MaxEntryLength);
    }

    /// <summary>Removes the history after <paramref name="last"/>. No log or snapshot may be written during the call.</summary>
    /// <returns>False, with nothing changed, if the files lack that transaction or have damage or a gap around it.</returns>
    /// <exception cref="StorageException">The disk failed.</exception>
    public bool Run(Zxid last)
    {
        List<SnapshotFile> all = _snapshots.Files();
        List<SnapshotFile> beyond = all.FindAll(file => IsBeyond(file, last));
        if (FindBase(all, beyond) is not { } start || TryFindCut(start.Last, last) is not { } cut)
            return false;

        foreach (SnapshotFile file in beyond)
            _disk.Delete(file.Path);
        if (beyond.Count > 0)
            _disk.SyncDirectory(_options.SnapshotFiles);

        // Sync after each deletion: deletions can reach the disk out of order, and a missing earlier log would leave a gap.
        for (int i = cut.Later.Count - 1; i >= 0; i--)
        {
            _disk.Delete(cut.Later[i]);
            _disk.SyncDirectory(_options.LogFiles);
        }

        if (cut.Path is { } path)
            Cut(path, cut.Length);
        return true;
    }

    /// <summary>
    /// Whether a snapshot may contain a transaction after <paramref name="last"/>. A fuzzy snapshot can be newer than the zxid in its file
    /// name, so its trailer is checked too.
    /// </summary>
    private bool IsBeyond(SnapshotFile file, Zxid last) =>
        file.Last > last || (_snapshots.LooksIntact(file) && SnapshotTrailerReader.ReachOf(_disk, file) > last);

    private SnapshotFile? FindBase(List<SnapshotFile> all, List<SnapshotFile> beyond)
    {
        foreach (SnapshotFile file in all)
        {
            if (!beyond.Contains(file) && _snapshots.IsIntact(file))
                return file;
        }

        return null;
    }

    private LogCut? TryFindCut(Zxid start, Zxid last)
    {
        try
        {
            return FindCut(start, last);
        }
        catch (CorruptLogException)
        {
            // Damage is not fatal here, because a server can run with damaged files that are older than its newest snapshot. The truncation
            // fails, and the leader can send a snapshot instead.
            return null;
        }
    }

    /// <summary>Finds where to truncate. It reads all logs after the snapshot, to detect gaps or damage before any change.</summary>
    private LogCut? FindCut(Zxid start, Zxid last)
    {
        long length = 0;
        string? path = null;
        bool isFound = start == last;
        List<string> later = [];
        Zxid previous = start;
        foreach ((Zxid first, string file) in _log.FilesAfter(start))
        {
            // A transaction that an Apache server logged twice can be in two files, which leaves no single place to truncate.
            if (first > start && first <= previous)
                return null;

            bool hasAny = false;
            long end = 0;
            LogFileScan scan = _log.ReadFile(file, (offset, entry) =>
            {
                Zxid zxid = LogRecord.ZxidOf(entry);
                if (zxid > start)
                {
                    if (!TransactionLog.IsSuccessor(previous, zxid))
                        throw new CorruptLogException(file, offset, $"transaction {zxid} follows {previous}", "The log was not truncated.");
                    previous = zxid;
                }

                if (zxid > last)
                    return;
                isFound |= zxid == last;
                hasAny = true;
                end = offset + entry.Length + LogRecord.Overhead;
            });
            if (!hasAny || first > last)
            {
                later.Add(file);
            }
            else if (scan.Last > last)
            {
                path = file;
                length = end;
            }
        }

        return isFound ? new LogCut(path, length, later) : null;
    }

    private void Cut(string path, long length)
    {
        using IDiskFile file = _disk.Open(path, DiskOpenMode.ReadWrite);
        file.SetLength(length);
        file.Sync();
    }

    /// <summary>A truncation plan: the log to shorten (if any), its new length, and the later logs to delete, oldest first.</summary>
    private sealed record LogCut(string? Path, long Length, List<string> Later);
}
