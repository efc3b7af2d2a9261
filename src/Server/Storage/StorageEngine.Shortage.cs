using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <content>
/// When disk space is low, only the files that recovery needs are kept. The shortage would not end otherwise: rejected writes add nothing
/// to the log, so no snapshot becomes due and no purge follows.
/// </content>
internal sealed partial class StorageEngine
{
    /// <summary>
    /// The result of the last verification: the newest snapshot file, and the newest intact one. Any snapshot newer than the intact one is
    /// damaged.
    /// </summary>
    private (SnapshotFile Newest, SnapshotFile Whole)? _proven;

    /// <summary>Deletes everything except the newest intact snapshot and the logs that recovery from it needs.</summary>
    /// <param name="pause">As for <see cref="Purge"/>.</param>
    /// <param name="isHurried">As for <see cref="Purge"/>.</param>
    /// <returns>The paths of the deleted files.</returns>
    public IReadOnlyList<string> PurgeToNewest(Action<TimeSpan>? pause = null, Func<bool>? isHurried = null)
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
            whole = FindProven(files);
        }

        // No fallback snapshot will remain, so verify this one completely. That can be slow, so it runs outside the lock.
        whole ??= _snapshots.FindWhole(isHurried);
        if (whole is not { } kept || files.Count == 0)
            return [];

        List<string> doomed;
        int plan;
        lock (_purging)
        {
            // The history may have changed while the lock was released.
            if (_plan != before)
                return [];
            _proven = (files[0], kept);
            doomed = PlanPurgeTo(kept.Last);
            plan = ++_plan;
        }

        return CarryOut(plan, doomed, pause, isHurried);
    }

    /// <summary>The bytes that a new snapshot could free: the newest intact snapshot, any newer ones, and the logs it needs.</summary>
    public long BytesNeeded()
    {
        List<SnapshotFile> files = _snapshots.Files();
        if (files.Count == 0)
            return 0;

        Zxid snapshot;
        lock (_purging)
            snapshot = (FindProven(files) ?? files[0]).Last;
        Zxid ended = new(Volatile.Read(ref _ended));
        List<(Zxid First, string Path)> logs = Reader.Files();
        long bytes = files.TakeWhile(file => file.Last >= snapshot).Sum(static file => file.Length);
        for (int i = FirstNeeded(logs, snapshot); i < logs.Count; i++)
            bytes += logs[i].First > ended ? _log.BytesSinceRoll : DataLength(logs[i].Path);
        return bytes;
    }

    /// <summary>Returns the verified snapshot if it still exists and no newer snapshot has appeared.</summary>
    private SnapshotFile? FindProven(List<SnapshotFile> files) =>
        _proven is { } proven && files is [var newest, ..] && newest == proven.Newest && files.Contains(proven.Whole) ? proven.Whole : null;

    private List<string> PlanPurgeTo(Zxid snapshot)
    {
        List<SnapshotFile> older = _snapshots.Files().FindAll(file => file.Last < snapshot);
        older.Reverse();
        List<(Zxid First, string Path)> logs = Reader.Files();
        List<string> doomed =
        [
            .. older.Select(static file => file.Path),
            .. logs.Take(FirstNeeded(logs, snapshot)).Select(static log => log.Path),
        ];
        KeepForOthers(doomed, logs, forLagging: false);
        return doomed;
    }

    /// <summary>The index of the first log that recovery from a snapshot needs, or the number of logs if it needs none.</summary>
    private int FirstNeeded(List<(Zxid First, string Path)> logs, Zxid snapshot)
    {
        // The name of the next log usually shows where a log ends. The last log has no successor until the next write, so use _ended.
        Zxid ended = new(Volatile.Read(ref _ended));
        return ended <= snapshot
            ? logs.Count(log => log.First <= ended)
            : Math.Max(0, logs.FindLastIndex(log => log.First <= snapshot.Next));
    }
}
