using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>The settings of <see cref="HistoryRetention"/>.</summary>
/// <param name="Duration">How far back a restore must be able to go.</param>
/// <param name="ReserveBytes">The setting for the disk reserve.</param>
/// <param name="Now">Returns the Unix time in milliseconds.</param>
/// <param name="Shortened">Receives the length of the remaining history when the disk has no space for all of it.</param>
internal sealed record HistoryPolicy(TimeSpan Duration, long? ReserveBytes, Func<long> Now, Action<TimeSpan> Shortened);

/// <summary>
/// Keeps the files for a point-in-time restore out of a purge: a snapshot from before the retention period, and every log after it. A busy
/// server writes a snapshot every few seconds, so only a few of the snapshots in between stay. Purges call it one at a time.
/// </summary>
internal sealed class HistoryRetention(IDisk disk, StorageOptions options, HistoryPolicy policy)
{
    /// <summary>One snapshot is kept in each of this many parts of the period. The history is at most one part too long.</summary>
    private const int Parts = 8;

    private readonly DiskReserve _reserve = new(disk, options, policy.ReserveBytes);

    /// <summary>Removes the files that must stay from the plan of a purge.</summary>
    /// <param name="doomed">The result of <see cref="Retention.Plan"/>.</param>
    /// <param name="whole">The intact snapshots, newest first.</param>
    /// <param name="logs">The logs, oldest first.</param>
    public void Keep(List<string> doomed, List<SnapshotFile> whole, List<(Zxid First, string Path)> logs)
    {
        if (doomed.Count == 0)
            return;

        // Oldest first. The last one stays in any case.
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
        doomed.RemoveAll(kept.Contains);
    }

    /// <summary>Dates a snapshot by the next log's first transaction, which is no earlier, so the history is never too short.</summary>
    private Start StartOf(SnapshotFile file, List<(Zxid First, string Path)> logs, long now)
    {
        int log = logs.FindLastIndex(log => log.First <= file.Last);
        long? time = log + 1 < logs.Count ? LogReader.FirstTime(disk, logs[log + 1].Path, options.MaxEntryLength) : null;
        return new Start(file, Math.Max(0, log), time ?? now);
    }

    /// <summary>
    /// Drops the oldest history until the next snapshots and logs fit well above the reserve. Closer to the reserve, the server would
    /// delete all history at once.
    /// </summary>
    private int FitOnDisk(List<Start> starts, int first, SnapshotFile newest, List<(Zxid First, string Path)> logs)
    {
        Dictionary<string, long> lengths =
            disk.List(options.LogFiles).ToDictionary(static entry => entry.Name, static entry => entry.Length, StringComparer.Ordinal);
        long LengthOf(int log) => lengths.GetValueOrDefault(Path.GetFileName(logs[log].Path));

        // The newest log has only just begun, and is padded.
        _reserve.Check();
        long growth = newest.Length + (logs.Count > 1 ? LengthOf(logs.Count - 2) : 0);
        for (long missing = (2 * (_reserve.Mark + growth)) - _reserve.Free; missing > 0 && first < starts.Count - 1; first++)
            missing -= starts[first].File.Length + Enumerable.Range(starts[first].Log, starts[first + 1].Log - starts[first].Log).Sum(LengthOf);
        return first;
    }

    /// <summary>A snapshot at which the history can start, the index of the first log that it needs, and its approximate time.</summary>
    private readonly record struct Start(SnapshotFile File, int Log, long Time);
}
