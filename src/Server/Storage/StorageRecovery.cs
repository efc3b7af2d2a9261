using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// The content of a data directory, fully checked before use: the newest intact snapshot and the log after it. Torn writes are truncated,
/// so that Apache can open the directory and the next startup finds nothing to repair.
/// </summary>
internal sealed class StorageRecovery
{
    private readonly SnapshotStore _snapshots;
    private readonly LogReader _log;
    private readonly LogScan _scan;
    private readonly List<string> _notes;

    /// <summary>A delegate that repeats the call that produced this instance: <see cref="Run"/> or <see cref="Examine"/>.</summary>
    private Func<List<string>, StorageRecovery>? _repeat;

    private StorageRecovery(SnapshotStore snapshots, LogReader log, SnapshotChoice choice, LogScan scan, List<string> notes)
    {
        _snapshots = snapshots;
        _log = log;
        _scan = scan;
        _notes = notes;
        Snapshot = choice.File;
        Damaged = [.. choice.Damaged.Select(damaged => damaged.File.Path)];
        Last = scan.Last;
        Records = scan.Records;
    }

    /// <summary>The snapshot from which recovery starts. Null in a new directory.</summary>
    public SnapshotFile? Snapshot { get; private set; }

    /// <summary>The unreadable snapshots. A purge does not count them among the snapshots to keep.</summary>
    public IReadOnlyList<string> Damaged { get; private set; }

    /// <summary>The last transaction on disk.</summary>
    public Zxid Last { get; }

    /// <summary>The number of transactions to replay.</summary>
    public long Records { get; private set; }

    /// <summary>The size in bytes of the transactions to replay.</summary>
    public long Bytes { get; private set; }

    /// <summary>Descriptions of what was repaired or skipped.</summary>
    public IReadOnlyList<string> Notes => _notes;

    public SnapshotFileReader OpenSnapshot() =>
        _snapshots.Open(Snapshot ?? throw new InvalidOperationException("A new data directory has no snapshot."));

    /// <summary>
    /// Passes logged transactions that the snapshot already contains to the handler, in order. It reads up to two log files, because a new
    /// log is usually started at each snapshot.
    /// </summary>
    /// <exception cref="CorruptLogException">One of the files is damaged. This does not affect the rest of recovery.</exception>
    public void ReadEarlier(LogEntryHandler handler)
    {
        Zxid last = Snapshot?.Last ?? Zxid.Zero;
        List<(Zxid First, string Path)> files = _log.Files().FindAll(file => file.First <= last);
        foreach ((_, string path) in files.Skip(files.Count - 2))
        {
            _log.ReadFile(path, (_, entry) =>
            {
                Zxid zxid = LogRecord.ZxidOf(entry);
                if (zxid <= last)
                    handler(zxid, entry);
            });
        }
    }

    /// <summary>Passes every transaction after the snapshot to the handler, in order.</summary>
    public void Replay(LogEntryHandler handler) => _log.Read(Snapshot?.Last ?? Zxid.Zero, handler);

    /// <summary>Falls back to an older snapshot, because the content of <see cref="Snapshot"/> cannot be loaded.</summary>
    /// <exception cref="StorageException">Recovering from an older snapshot would lose transactions.</exception>
    public void SkipSnapshot(CorruptSnapshotException error)
    {
        _snapshots.Reject(Snapshot!.Value, error);
        List<string> notes = [];
        StorageRecovery older = _repeat!(notes);
        if (older.Last != Last)
            throw error;

        (Snapshot, Damaged, Records, Bytes) = (older.Snapshot, older.Damaged, older.Records, older.Bytes);
        _notes.AddRange(notes.FindAll(note => !_notes.Contains(note)));
    }

    /// <summary>
    /// Returns the empty state with which a member starts if its files are unusable. Do not call <see cref="Replay"/> on the result,
    /// because that would read those files.
    /// </summary>
    public static StorageRecovery Nothing(IDisk disk, StorageOptions options, SnapshotStore snapshots, List<string> notes) =>
        new(snapshots, new LogReader(disk, options.LogFiles, options.MaxEntryLength), new SnapshotChoice(null, []), new LogScan(), notes);

    /// <summary>Reads the directory and repairs it.</summary>
    /// <exception cref="StorageException">The directory's content cannot be trusted. Nothing was changed.</exception>
    public static StorageRecovery Run(IDisk disk, StorageOptions options, SnapshotStore snapshots, List<string> notes)
    {
        StorageRecovery found = Examine(disk, options, snapshots, notes);
        found.Repair(disk, options.LogFiles);
        found.Settle(disk, options);
        found._repeat = more => Run(disk, options, snapshots, more);
        return found;
    }

    /// <summary>Returns the state that a startup would find, without changing any file.</summary>
    /// <exception cref="StorageException">The directory's content cannot be trusted.</exception>
    public static StorageRecovery Examine(IDisk disk, StorageOptions options, SnapshotStore snapshots, List<string> notes)
    {
        LogReader log = new(disk, options.LogFiles, options.MaxEntryLength);
        SnapshotChoice choice = snapshots.FindNewest();
        long bytes = 0;
        Zxid start = choice.File?.Last ?? Zxid.Zero;

        // A damaged snapshot can be skipped only if the log contains its zxid, so collect the zxids to look for. Exclude those with a
        // counter of 0: Apache can name a snapshot for the start of an epoch, but no log entry has that zxid.
        HashSet<Zxid> unseen = [.. choice.Damaged.Select(static one => one.File.Last).Where(last => last > start && last.Counter > 0)];
        LogScan scan = log.Read(start, (zxid, entry) =>
        {
            bytes += entry.Length + LogRecord.Overhead;
            unseen.Remove(zxid);
        });
        if (choice.File is null)
            RequireNew(choice, scan, options);
        if (choice.File is null && scan.Records > 0)
        {
            notes.Add(
                $"There is no snapshot, so the log was replayed on an empty tree (snapshot.trust.empty). If '{options.SnapshotFiles}' ever "
                + "had snapshots, znodes are missing. Remove the setting after the first snapshot");
        }

        foreach ((SnapshotFile file, CorruptSnapshotException error) in choice.Damaged)
            RequireCovered(file, error, scan, !unseen.Contains(file.Last), notes);
        notes.AddRange(scan.Skipped.DistinctBy(static damage => damage.Path).Select(UnneededDamage));
        if (scan.Repeats > 0)
            notes.Add(
                Invariant($"Skipped {scan.Repeats} duplicate transactions in the logs. Apache ZooKeeper can leave such duplicates ")
                + "(ZOOKEEPER-4712).");
        return new StorageRecovery(snapshots, log, choice, scan, notes)
        {
            Bytes = bytes,
            _repeat = more => Examine(disk, options, snapshots, more),
        };
    }

    /// <summary>Formats a recovery note about log damage that does not affect recovery.</summary>
    public static string UnneededDamage(StorageException error) =>
        $"Skipped log data that the newest snapshot already contains: {error.Damage ?? error.Message}. Nothing is lost, but check the disk.";

    private static void RequireNew(SnapshotChoice choice, LogScan scan, StorageOptions options)
    {
        if (choice.Damaged.Count > 0)
        {
            throw new DataDirectoryException(
                $"No snapshot in '{options.SnapshotFiles}' can be read. The newest failed with: {choice.Damaged[0].Error.Message}. "
                + "Restore a snapshot from a backup. To lose all data and start with an empty database instead, move all snapshots and "
                + "logs away. " + RepairAdvice.StandaloneOnly,
                choice.Damaged[0].Error.Damage);
        }

        // The scan has already rejected logs that do not start at the first transaction of an epoch.
        if (scan.Records > 0 && !options.TrustsMissingSnapshot)
        {
            throw new DataDirectoryException(
                $"'{options.LogFiles}' has logs up to transaction {scan.Last}, but '{options.SnapshotFiles}' has no snapshot to replay "
                + "them on. Check dataDir and dataLogDir, or restore the newest snapshot from a backup. If the directory is from ZooKeeper "
                + "3.4 and never had a snapshot, set snapshot.trust.empty=true for one start. To lose all data and start with "
                + "an empty database, move the logs away. " + RepairAdvice.StandaloneOnly);
        }
    }

    private static void RequireCovered(SnapshotFile file, CorruptSnapshotException error, LogScan scan, bool isLogged, List<string> notes)
    {
        if (scan.Last < file.Last || !isLogged)
        {
            string gap = scan.Last < file.Last ? $"reach only transaction {scan.Last}" : $"skip transaction {file.Last}";
            throw new DataDirectoryException(
                $"{error.Message}. The logs {gap}, so starting from an older snapshot would lose the "
                + $"transactions up to {file.Last}. Restore the snapshot or the logs from a backup, or move the snapshot away to accept "
                + "the loss. " + RepairAdvice.StandaloneOnly,
                error.Damage);
        }

        notes.Add($"Skipped an unreadable snapshot; the logs contain its transactions: {error.Message}.");
    }

    private void Repair(IDisk disk, string directory)
    {
        foreach ((string path, LogTailVerdict verdict) in _scan.Torn)
        {
            if (verdict.Offset <= FileHeader.Length)
                disk.Delete(path);
            else
                Cut(disk, path, verdict.Offset);
            _notes.Add(Invariant($"Truncated '{path}' at offset {verdict.Offset}, where a write was interrupted: {verdict.Reason}."));
        }

        foreach ((string path, long offset) in _scan.ChangedMarkers)
        {
            using IDiskFile file = disk.Open(path, DiskOpenMode.ReadWrite);
            file.Write([LogRecord.EndMarker], offset);
            file.Sync();
            _notes.Add(Invariant($"Repaired a damaged end marker in '{path}' at offset {offset}. Its record is intact."));
        }

        foreach (string path in _scan.Empty)
        {
            disk.Delete(path);
            _notes.Add($"Removed '{path}', which was created but never written.");
        }

        if (_scan.Torn.Count + _scan.Empty.Count > 0)
            disk.SyncDirectory(directory);
    }

    /// <summary>
    /// Fsyncs the recovered files, because the server will report their transactions as durable. They may exist only in the page cache: the
    /// previous process may have been killed before an fsync, or its fsync may have failed. Apache also starts a new log before it syncs
    /// the previous one, and never syncs most snapshots.
    /// </summary>
    private void Settle(IDisk disk, StorageOptions options)
    {
        if (Snapshot is { } snapshot)
        {
            // Open read-only: the snapshot may have been copied here and belong to another user.
            using IDiskFile file = disk.Open(snapshot.Path, DiskOpenMode.Read);
            file.Sync();
        }

        for (int i = 0; i < _scan.Files.Count; i++)
            Settle(disk, _scan.Files[i].Path, _scan.Files[i].LastRecord, isNewest: i == _scan.Files.Count - 1);

        disk.SyncDirectory(options.LogFiles);
        if (options.SnapshotFiles != options.LogFiles)
            disk.SyncDirectory(options.SnapshotFiles);
    }

    /// <summary>
    /// Makes one log durable. A server stops after a failed fsync, so only the end of the newest log needs rewriting (see
    /// <see cref="UncertainTail"/>). Older logs need only an fsync, which also works on read-only files, such as copies from a backup.
    /// </summary>
    private void Settle(IDisk disk, string path, long lastRecord, bool isNewest)
    {
        IDiskFile file;
        try
        {
            file = disk.Open(path, DiskOpenMode.ReadWrite);
        }
        catch (DiskException denied) when (denied.IsDenied && !isNewest)
        {
            using IDiskFile readable = disk.Open(path, DiskOpenMode.Read);
            readable.Sync();
            _notes.Add($"Using '{path}' unchanged because it is not writable.");
            return;
        }

        using (file)
        {
            UncertainTail.WriteAgain(file, lastRecord);
            file.Sync();
        }
    }

    private static void Cut(IDisk disk, string path, long length)
    {
        using IDiskFile file = disk.Open(path, DiskOpenMode.ReadWrite);
        file.SetLength(length);
        file.Sync();
    }
}
