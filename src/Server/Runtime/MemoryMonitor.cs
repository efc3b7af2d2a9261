using Coordination.Server.Diagnostics;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime;

/// <summary>Logs when the tree nears its memory limit and when writes are rejected. Runs after each event loop iteration.</summary>
internal sealed class MemoryMonitor(ReplicaStatistics statistics, ServerLog log)
{
    private const int WarningPercent = 75;
    private const int FullPercent = 95;

    /// <summary>How far the tree must shrink below a threshold before that threshold is reported again.</summary>
    private const int MarginPercent = 5;

    private long _limit;
    private long _checkedBytes;
    private long _rejected;
    private bool _hasWarned;
    private bool _isFull;

    /// <summary>Whether the tree is so close to its limit that writes are rejected, or will be soon.</summary>
    public static bool IsNearlyFull(ReplicaStatistics statistics) =>
        statistics.MaxTreeBytes > 0 && Reaches(statistics.TreeBytes, statistics.MaxTreeBytes, FullPercent);

    public void Check()
    {
        long bytes = statistics.TreeBytes;
        bool hasChanged = bytes != _checkedBytes || _limit != statistics.MaxTreeBytes;
        (_checkedBytes, _limit) = (bytes, statistics.MaxTreeBytes);
        if (hasChanged && _limit > 0)
            CheckSize(bytes);
        if (_rejected == statistics.GrowthRejected)
            return;

        _rejected = statistics.GrowthRejected;
        log.GrowthRejected(_limit, _rejected);
        NameSmallestVoter();
    }

    private static bool Reaches(long bytes, long limit, int percent) => bytes * 100.0 >= (double)limit * percent;

    private void NameSmallestVoter()
    {
        if (statistics.TreeLimit.Smallest is { } voter)
            log.Memory.BoundByVoter(voter);
    }

    private void CheckSize(long bytes)
    {
        bool warns = Reaches(bytes, _limit, _hasWarned ? WarningPercent - MarginPercent : WarningPercent);
        bool isFull = Reaches(bytes, _limit, _isFull ? FullPercent - MarginPercent : FullPercent);
        if (warns && !_hasWarned)
        {
            log.TreeLarge(bytes, _limit);
            NameSmallestVoter();
        }

        if (isFull && !_isFull)
            log.TreeNearlyFull(bytes, _limit);
        if (!warns && _hasWarned)
            log.TreeShrunk(bytes, _limit);
        (_hasWarned, _isFull) = (warns, isFull);
    }
}
