using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Storage;

/// <summary>A snapshot received from the leader. It is held in memory beside the current tree and is not yet on disk.</summary>
internal interface IReceivedSnapshot
{
    /// <summary>Applies an entry of the leader's log. An entry that the snapshot already contains has no effect.</summary>
    void Apply(ReadOnlySpan<byte> entry);

    /// <summary>Writes this snapshot's content to a new snapshot file and completes the file.</summary>
    void WriteTo(SnapshotFileWriter file);
}

/// <summary>
/// Replaces all of a member's data with a snapshot from the leader. All older files are removed, because there may be an undetectable gap
/// between the old log and the snapshot. The writes in that gap would be lost by a follower that later synchronized from this log
/// (ZOOKEEPER-2099, 2846), or by a recovery from an older snapshot. The old files are removed only once the new snapshot is durable, so
/// acknowledged writes are always on disk.
/// </summary>
internal sealed class SnapshotInstallation(IDisk disk, StorageOptions options, SnapshotStore snapshots)
{
    private readonly LogReader _log = new(disk, options.LogFiles, options.MaxEntryLength);
    private readonly ResyncFile _resync = new(disk, options);
    private readonly Quarantine _quarantine = new(disk, options);

    /// <summary>Whether the snapshot comes from a restore. Older files are then kept, so that the restore can be undone.</summary>
    public bool IsRestore { get; init; }

    /// <summary>Installs the snapshot. No log or other snapshot may be written during the call.</summary>
    /// <param name="last">The last transaction in the snapshot.</param>
    /// <param name="logged">The last transaction in the current log.</param>
    /// <param name="snapshot">The completely received snapshot.</param>
    /// <returns>The quarantine folder to which unusable files were moved, or null.</returns>
    /// <exception cref="DiskException">Fatal.</exception>
    public string? Run(Zxid last, Zxid logged, IReceivedSnapshot snapshot)
    {
        string? unusable = _resync.Reason;
        int? slot = unusable is not null && _quarantine.HasFilesToKeep ? _quarantine.NextSlot() : null;
        if (unusable is not null)
            _resync.Write(unusable, slot);

        // If the new snapshot is newer than all local files, recovery picks it even if they remain. Otherwise, recovery would replay the
        // old log onto the new snapshot or prefer an old snapshot, so the new one has a temporary name until the old files are deleted.
        // After a crash, the next startup finishes the installation.
        bool isAhead = unusable is null && last >= logged && snapshots.Files().TrueForAll(file => file.Last <= last);
        if (IsRestore)
            new PendingRestore(disk, options).Begin(last, CommitRecord.None);
        using (SnapshotFileWriter writer = isAhead ? snapshots.Begin(last) : snapshots.BeginHidden(last, DataFileName.Installing(last)))
            snapshot.WriteTo(writer);
        if (isAhead)
            RemoveOthers(last);
        else
            Expose(last);
        return slot is { } used ? _quarantine.PathOf(used) : null;
    }

    /// <summary>At startup, finishes an installation that a crash interrupted while the snapshot still had its temporary name.</summary>
    public void Finish(List<string> notes)
    {
        foreach (DiskEntry entry in disk.List(options.SnapshotFiles))
        {
            if (!DataFileName.TryParseInstalling(entry.Name, out Zxid last))
                continue;
            Expose(last);
            notes.Add(
                $"Finished installing the leader's snapshot of transaction {last}, which replaces the local data. A shutdown had "
                + "interrupted the installation.");
        }
    }

    /// <summary>
    /// At a member's startup, removes all files older than the newest snapshot if there is a gap between the log and that snapshot. The gap
    /// means that the snapshot came from a leader, and that Apache or a crash left the older files behind.
    /// </summary>
    /// <param name="newest">The zxid of the intact snapshot from which recovery starts.</param>
    public void Fence(Zxid newest, List<string> notes)
    {
        List<string> logs;
        try
        {
            if (IsInLog(newest))
                return;
            logs = LogsUpTo(newest);
        }
        catch (StorageException error) when (error is CorruptLogException or DiskException)
        {
            // The damage is in older files that recovery does not need, so it is not fatal. The files can stay, because all code that reads
            // them checks for damage and gaps.
            notes.Add(StorageRecovery.UnneededDamage(error));
            return;
        }

        Remove(options.LogFiles, logs);
        List<string> older = [.. snapshots.Files().Where(file => file.Last < newest).Select(static file => file.Path)];
        Remove(options.SnapshotFiles, older);
        int removed = logs.Count + older.Count;
        if (removed > 0)
            notes.Add(
                Invariant($"Removed {removed} files older than the snapshot of {newest}. The snapshot came from a leader, and the local log does ")
                + "not lead up to it.");
    }

    private bool IsInLog(Zxid zxid)
    {
        bool isFound = false;
        string? path = _log.Files().FindLast(file => file.First <= zxid).Path;
        if (path is not null)
            _log.ReadFile(path, (_, entry) => isFound |= LogRecord.ZxidOf(entry) == zxid);
        return isFound;
    }

    private void Expose(Zxid last)
    {
        // If the operator discarded this member's history, also reset the record of what the member knows to be committed. Otherwise the
        // member would again refuse to follow the leader, which lacks those transactions.
        if (_resync.Reason == RejectedHistory.Reason)
            new CommitRecordFile(disk, options).Replace(CommitRecord.None with { Traits = HistoryTraits.Copy });
        if (_resync.Slot is { } slot)
            _quarantine.MoveAll(slot);

        // Delete the snapshots before the logs. If a crash leaves only old logs, Apache does not accept them as valid data.
        Remove(options.SnapshotFiles, snapshots.Files().ConvertAll(static file => file.Path));
        Remove(options.LogFiles, _log.Files().ConvertAll(static file => file.Path));
        _resync.Remove();
        disk.Rename(
            Path.Combine(options.SnapshotFiles, DataFileName.Installing(last)), Path.Combine(options.SnapshotFiles, DataFileName.Snapshot(last)));
        disk.SyncDirectory(options.SnapshotFiles);
    }

    private void RemoveOthers(Zxid last)
    {
        if (IsRestore)
        {
            new PendingRestore(disk, options).Finish(last);
            return;
        }

        string kept = Path.Combine(options.SnapshotFiles, DataFileName.Snapshot(last));
        Remove(options.LogFiles, _log.Files().ConvertAll(static file => file.Path));
        Remove(options.SnapshotFiles, [.. snapshots.Files().Select(static file => file.Path).Where(path => path != kept)]);
    }

    /// <summary>The logs that contain no transaction after <paramref name="newest"/>.</summary>
    private List<string> LogsUpTo(Zxid newest) =>
        [.. _log.Files().Where(log => log.First <= newest && _log.ReadFile(log.Path).Last <= newest).Select(static log => log.Path)];

    private void Remove(string directory, List<string> paths)
    {
        foreach (string path in paths)
            disk.Delete(path);
        if (paths.Count > 0)
            disk.SyncDirectory(directory);
    }
}
