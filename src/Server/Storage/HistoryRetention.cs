using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>The settings of <see cref="HistoryRetention"/>.</summary>
/// <param name="Duration">How far back a restore must be able to go.</param>
/// <param name="ReserveBytes">
/// The size of the <see cref="DiskReserve"/> (the free space below which writes are rejected), or null for the default.
/// </param>
/// <param name="Now">Returns the Unix time in milliseconds.</param>
/// <param name="Shortened">Called with the time span that is still retained when low disk space shortens the history.</param>
internal sealed record HistoryPolicy(TimeSpan Duration, long? ReserveBytes, Func<long> Now, Action<TimeSpan> Shortened);

/// <summary>
/// Stops a purge from deleting the files that a point-in-time restore needs: a snapshot from before the retention period, and every later
/// log. A busy server writes a snapshot every few seconds, so only a few of the later snapshots are kept. Not thread-safe.
/// </summary>
internal sealed class HistoryRetention(IDisk disk, StorageOptions options, HistoryPolicy policy)
{
    /// <summary>
    /// The number of intervals into which the retention period is divided. One snapshot is kept per interval, so the retained history can
    /// be up to one interval longer than the period.
    /// </summary>
    private const int Parts = 8;

    private readonly DiskReserve _reserve = new(disk, options, policy.ReserveBytes);

    /// <summary>Excludes from <paramref name="toDelete"/> the files that the retention policy still needs.</summary>
    /// <param name="whole">The intact snapshots, newest first.</param>
    /// <param name="logs">The logs, oldest first.</param>
    public void Keep(List<string> toDelete, List<SnapshotFile> whole, List<(Zxid First, string Path)> logs)
    {
        if (toDelete.Count == 0)
            return;

        // List the snapshots at which the retained history can start, oldest first. The list ends with the oldest of the SnapRetainCount
        // snapshots that a purge keeps anyway.
        long now = policy.Now();
        List<Start> starts = [.. whole.Skip(options.SnapRetainCount - 1).Reverse().Select(file => StartOf(file, logs, now))];
        long period = (long)policy.Duration.TotalMilliseconds;
        int wanted = Math.Max(0, starts.FindLastIndex(start => start.Time <= now - period));
        int first = FitOnDisk(starts, wanted, whole[0], logs);
        if (first > wanted)
            policy.Shortened(TimeSpan.FromSeconds(Math.Max(0, now - starts[first].Time) / 1000));

        HashSet<string> kept = new(logs.Skip(starts[first].Log).Select(static log => log.Path), StringComparer.Ordinal);
        long part = Math.Max(1, period / Parts);
        kept.UnionWith(starts.Skip(first).DistinctBy(start => start.Time / part).Select(static start => start.File.Path));
        toDelete.RemoveAll(kept.Contains);
    }

    /// <summary>
    /// Estimates a snapshot's time from the first transaction of the next log. The estimate is never too early, so the retained history is
    /// never too short.
    /// </summary>
    private Start StartOf(SnapshotFile file, List<(Zxid First, string Path)> logs, long now)
    {
        int log = logs.FindLastIndex(log => log.First <= file.Last);
        long? time = log + 1 < logs.Count ? LogReader.FirstTime(disk, logs[log + 1].Path, options.MaxEntryLength) : null;
        return new Start(file, Math.Max(0, log), time ?? now);
    }

    /// <summary>
    /// Returns the index in <paramref name="starts"/> of the oldest snapshot from which history can be kept while free space stays well
    /// above the <see cref="DiskReserve"/>. If free space got close to the reserve, the server would delete all history at once.
    /// </summary>
    private int FitOnDisk(List<Start> starts, int first, SnapshotFile newest, List<(Zxid First, string Path)> logs)
    {
        Dictionary<string, long> lengths =
            disk.List(options.LogFiles).ToDictionary(static entry => entry.Name, static entry => entry.Length, StringComparer.Ordinal);
        long LengthOf(int log) => lengths.GetValueOrDefault(Path.GetFileName(logs[log].Path));

        // Estimate the growth from the previous log, because the newest log has just been started and its length is mostly padding.
        _reserve.Check();
        long growth = newest.Length + (logs.Count > 1 ? LengthOf(logs.Count - 2) : 0);
        for (long missing = (2 * (_reserve.Mark + growth)) - _reserve.Free; missing > 0 && first < starts.Count - 1; first++)
            missing -= starts[first].File.Length + Enumerable.Range(starts[first].Log, starts[first + 1].Log - starts[first].Log).Sum(LengthOf);
        return first;
    }

    /// <summary>A snapshot at which the history can start, the index of the first log that it needs, and its approximate time.</summary>
    private readonly record struct Start(SnapshotFile File, int Log, long Time);
}
