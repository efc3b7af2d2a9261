using System.Diagnostics.CodeAnalysis;
using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// Periodically finds containers and TTL znodes to delete. A container qualifies when its last child has been deleted, or when it has
/// waited too long for a first child. A TTL znode qualifies when it has no children and was not modified within its TTL.
/// </summary>
/// <remarks>
/// With a per-minute limit, deletions are spread evenly. Without one, a scan also starts whenever many containers have been added, so that
/// containers do not accumulate however fast clients create them. A scan visits them in order of creation and waits at one that its creator
/// may still delete. Under load it thus follows the creates at a fixed distance, and deletes at their rate what the clients have left.
/// </remarks>
internal sealed class ContainerReaper(ReplicaOptions options, TreeLimit limit)
{
    /// <summary>The number of znodes checked per loop iteration, which takes at most a few milliseconds.</summary>
    private const int Slice = 4096;

    /// <summary>The number of added containers that starts an early scan.</summary>
    private const int EarlyScanGrowth = 10_000;

    /// <summary>For how many milliseconds a new container is left to its creator, or to <see cref="IdleParents"/>. Both take about a second.</summary>
    private const int CreatorsTime = 3000;

    // Clients' requests wait for a batch of deletions, so it is small. It grows with the backlog, to keep up on a slow disk.
    private const int SmallestBatch = 64;
    private const int BatchesPerBacklog = 128;

    private readonly Queue<string> _due = new();
    private readonly CleanupPressure _pressure = new(limit);
    private readonly bool _isPaced = options.ContainerMaxPerMinute != int.MaxValue;
    private long _nextScan = long.MaxValue;
    private long _nextSlice;
    private long _scanStart;
    private long _taken;
    private int _keptContainers;
    private int _batchSize;
    private bool _isScanning;

    /// <summary>The scan pauses while this many paths await deletion. Without a rate limit, one iteration deletes them all.</summary>
    private int MaxDue => _isPaced ? 10_000 : _batchSize;

    /// <summary>When the rate limit allows the next deletion. It counts from the scan's start, so delayed deletions can catch up.</summary>
    private long NextTake => _isPaced ? _scanStart + (_taken * 60_000 / Math.Max(1, options.ContainerMaxPerMinute)) : _scanStart;

    /// <summary>When the next scan or deletion is due, in monotonic milliseconds.</summary>
    public long NextAt(DataTree tree, long now)
    {
        if (_isScanning)
            return Math.Min(_due.Count < MaxDue ? _nextSlice : long.MaxValue, _due.Count > 0 ? NextTake : long.MaxValue);
        if (_due.Count > 0)
            return Math.Min(NextTake, _nextScan);
        return HasGrown(tree) ? Math.Min(now, _nextScan) : _nextScan;
    }

    /// <summary>
    /// Returns how long a container may wait for its first child, in milliseconds; 0 for no limit. A tree at its memory limit still accepts
    /// containers, but rejects persistent children. Containers without data then wait at most one check interval. Otherwise they would pile
    /// up and use the memory of the <see cref="GrowthReserve"/>.
    /// </summary>
    public long MaxNeverUsed(DataTree tree, bool hasData)
    {
        long configured = options.ContainerMaxNeverUsedMilliseconds;
        return !hasData && tree.MemoryBytes > limit.Bytes
            ? Math.Min(configured > 0 ? configured : long.MaxValue, options.ContainerCheckIntervalMilliseconds)
            : configured;
    }

    /// <summary>Returns when an idle parent's wait ends. It is short while memory or a large quota is running out.</summary>
    public long EndOf(int wait, CommittedState state, long now) =>
        now + (_pressure.IsHigh(state.Tree, state.Quotas, now) ? Math.Min(wait, CleanupPressure.CheckInterval) : wait);

    public void Start(long now)
    {
        if (options.ContainerCheckIntervalMilliseconds > 0)
            _nextScan = now + options.ContainerCheckIntervalMilliseconds;
    }

    /// <summary>Checks the next batch of znodes in the current scan, or starts a scan if it is time for one.</summary>
    public void Collect(DataTree tree, QuotaTable quotas, ReplicaTime now)
    {
        if (_isScanning)
        {
            ScanSlice(tree, quotas, now);
            return;
        }

        if (now.MonotonicMilliseconds < _nextScan && !HasGrown(tree))
            return;

        _nextScan = now.MonotonicMilliseconds + options.ContainerCheckIntervalMilliseconds;
        if (_due.Count > 0)
            return;

        // The rate limit carries over from the previous scan, so frequent scans cannot exceed it.
        _scanStart = Math.Max(now.MonotonicMilliseconds, NextTake);
        _taken = 0;
        _keptContainers = 0;
        tree.Indexes.Containers.Rewind();
        tree.Indexes.TimesToLive.Rewind();
        _isScanning = true;
        ScanSlice(tree, quotas, now);
    }

    /// <summary>Takes the next path to delete, if the rate limit allows it.</summary>
    public bool TryTake(long now, [NotNullWhen(true)] out string? path)
    {
        path = null;
        if (now < NextTake || !_due.TryDequeue(out path))
            return false;

        _taken++;
        return true;
    }

    // Whether enough containers were added to start a scan early. Requiring growth by at least an eighth since the last scan limits the
    // cost of scanning to nine checks per new container.
    private bool HasGrown(DataTree tree) => !_isPaced && _nextScan != long.MaxValue
        && tree.Indexes.Containers.Count - _keptContainers >= Math.Max(EarlyScanGrowth, _keptContainers / 8);

    private void ScanSlice(DataTree tree, QuotaTable quotas, ReplicaTime now)
    {
        bool isUrgent = _pressure.IsHigh(tree, quotas, now.MonotonicMilliseconds);
        long creatorsTime = isUrgent ? 0 : Math.Min(CreatorsTime, options.ContainerCheckIntervalMilliseconds);
        _batchSize = isUrgent ? Slice : Math.Clamp(Backlog(tree.Indexes) / BatchesPerBacklog, SmallestBatch, Slice);
        _nextSlice = now.MonotonicMilliseconds;
        for (int scanned = 0; scanned < Slice && _due.Count < MaxDue; scanned++)
        {
            bool isContainer = tree.Indexes.TimesToLive.AtCursor is null;
            ZnodeSet znodes = isContainer ? tree.Indexes.Containers : tree.Indexes.TimesToLive;
            if (znodes.AtCursor is not { } znode || (isContainer && IsNewerThanScan(znode, now)))
            {
                _isScanning = false;
                return;
            }

            bool isDue = znode.ChildCount == 0 && DeleteOperation.IsDue(znode.Stat, now.WallMilliseconds, MaxNeverUsed(tree, znode.Data.Length > 0));
            if (isDue && isContainer && AgeOf(znode, now) is { } age && age < creatorsTime)
            {
                _nextSlice += Math.Min(creatorsTime - age, CleanupPressure.CheckInterval);
                return;
            }

            znodes.Advance();
            if (isDue)
                _due.Enqueue(znode.Path);
            else if (isContainer)
                _keptContainers++;
        }
    }

    /// <summary>Returns null for a znode from the future, which follows a step of the wall clock or a change of the leader.</summary>
    private static long? AgeOf(Znode znode, ReplicaTime now) => now.WallMilliseconds - znode.Stat.Ctime is >= 0 and var age ? age : null;

    // Such containers belong to the next scan. Otherwise a scan under load would never end, and never return to what it has passed.
    private bool IsNewerThanScan(Znode znode, ReplicaTime now) => AgeOf(znode, now) < now.MonotonicMilliseconds - _scanStart;

    private int Backlog(NodeIndexes indexes) => indexes.TimesToLive.Count + indexes.Containers.Count - _keptContainers;
}
