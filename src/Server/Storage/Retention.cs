using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Selects the files to purge by Apache's rule. It keeps the newest intact snapshots and every log needed to recover from the oldest of
/// them. Losing one of these snapshots therefore loses no transaction.
/// </summary>
internal static class Retention
{
    /// <summary>Returns the files to delete, least needed first.</summary>
    /// <param name="whole">The intact snapshots, newest first.</param>
    /// <param name="all">All snapshots, newest first.</param>
    /// <param name="logs">Logs, oldest first.</param>
    /// <param name="keep">How many snapshots to keep; 0 keeps everything.</param>
    public static List<string> Plan(
        IReadOnlyList<SnapshotFile> whole, IReadOnlyList<SnapshotFile> all, IReadOnlyList<(Zxid First, string Path)> logs, int keep)
    {
        List<string> toDelete = [];
        if (keep == 0 || whole.Count < keep)
            return toDelete;

        Zxid oldestKept = whole[keep - 1].Last;
        int firstKeptLog = 0;
        for (int i = 0; i < logs.Count && logs[i].First <= oldestKept; i++)
            firstKeptLog = i;

        for (int i = all.Count - 1; i >= 0 && all[i].Last < oldestKept; i--)
            toDelete.Add(all[i].Path);
        for (int i = 0; i < firstKeptLog; i++)
            toDelete.Add(logs[i].Path);
        return toDelete;
    }

    /// <summary>
    /// Decides which logs to keep, beyond those that the snapshots need, so that a lagging member can catch up from the log. It keeps as
    /// many as are cheaper to send than a snapshot. It ignores which members are down now, so every member keeps the same logs in case it
    /// becomes the leader. Older logs never become cheap enough again, because the log grows faster than <paramref name="cheap"/> does.
    /// </summary>
    /// <param name="logs">All logs, oldest first, with their data lengths.</param>
    /// <param name="firstKept">The index of the first log that the snapshots need.</param>
    /// <param name="cheap">The most bytes of entries that are sent instead of a snapshot.</param>
    /// <param name="space">The most bytes of logs to keep for lagging members.</param>
    /// <returns>The index of the first log to keep.</returns>
    public static int KeepForLagging(IReadOnlyList<(Zxid First, long Length)> logs, int firstKept, long cheap, long space)
    {
        long behind = 0;
        for (int i = firstKept; i < logs.Count; i++)
            behind += logs[i].Length;

        // Also keep the log just before the range that is cheap to send. It may end with a lagging member's last entry, which the leader
        // needs to match that member's history.
        int kept = firstKept;
        while (kept > 0 && behind <= cheap && logs[kept - 1].Length <= space)
        {
            long length = logs[--kept].Length;
            behind += length;
            space -= length;
        }

        return kept;
    }
}
