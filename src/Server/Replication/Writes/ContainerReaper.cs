using System.Diagnostics.CodeAnalysis;
using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// Periodically finds znodes to delete. A container is due when its last child is gone, or when it has waited too long for its
/// first. A TTL znode is due when it has no children and was not modified within its TTL.
/// </summary>
/// <remarks>
/// With a limit per minute, deletions follow an even pace. Without one they are immediate, and a scan also starts when many containers
/// have been added, so that their number stays flat however fast clients create them.
/// </remarks>
internal sealed class ContainerReaper(ReplicaOptions options)
{
    /// <summary>The number of znodes checked per turn, which takes at most a few milliseconds.</summary>
    private const int Slice = 4096;

    /// <summary>The number of added containers that starts an early scan.</summary>
    private const int EarlyScanGrowth = 10_000;

    private readonly Queue<string> _due = new();
    private readonly bool _isPaced = options.ContainerMaxPerMinute != int.MaxValue;
    private long _nextScan = long.MaxValue;
    private long _nextSlice;
    private long _scanStart;
    private long _taken;
    private int _keptContainers;
    private bool _isScanning;

    /// <summary>The scan pauses while this many paths wait. Without pacing they are all deleted in one turn, so there are fewer.</summary>
    private int MaxDue => _isPaced ? 10_000 : Slice;

    /// <summary>The pace counts from the start of the scan, so late ticks catch up.</summary>
    private long NextTake => _isPaced ? _scanStart + (_taken * 60_000 / Math.Max(1, options.ContainerMaxPerMinute)) : _scanStart;

    /// <summary>When there is work next, in monotonic milliseconds.</summary>
    public long NextAt(DataTree tree, long now)
    {
        if (_isScanning)
            return _due.Count < MaxDue ? _nextSlice : NextTake;
        if (_due.Count > 0)
            return Math.Min(NextTake, _nextScan);
        return HasGrown(tree) ? Math.Min(now, _nextScan) : _nextScan;
    }

    /// <summary>
    /// How long a container may wait for its first child, in milliseconds; 0 for no limit. A full tree accepts a container and then rejects
    /// its persistent child, so such containers would use up the reserve if they stayed. One with data is never deleted for that.
    /// </summary>
    public long MaxNeverUsed(DataTree tree, bool hasData)
    {
        long configured = options.ContainerMaxNeverUsedMilliseconds;
        return !hasData && tree.MemoryBytes > options.MaxTreeBytes
            ? Math.Min(configured > 0 ? configured : long.MaxValue, options.ContainerCheckIntervalMilliseconds)
            : configured;
    }

    public void Start(long now)
    {
        if (options.ContainerCheckIntervalMilliseconds > 0)
            _nextScan = now + options.ContainerCheckIntervalMilliseconds;
    }

    /// <summary>Continues the current scan by one slice, or starts a scan if one is due.</summary>
    public void Collect(DataTree tree, ReplicaTime now)
    {
        if (_isScanning)
        {
            ScanSlice(tree, now);
            return;
        }

        if (now.MonotonicMilliseconds < _nextScan && !HasGrown(tree))
            return;

        _nextScan = now.MonotonicMilliseconds + options.ContainerCheckIntervalMilliseconds;
        if (_due.Count > 0)
            return;

        // The pace carries over from the previous scan, so frequent scans cannot exceed the limit.
        _scanStart = Math.Max(now.MonotonicMilliseconds, NextTake);
        _taken = 0;
        _keptContainers = 0;
        tree.Indexes.Containers.Rewind();
        tree.Indexes.TimesToLive.Rewind();
        _isScanning = true;
        ScanSlice(tree, now);
    }

    /// <summary>Takes the next path to delete, if the pace allows it.</summary>
    public bool TryTake(long now, [NotNullWhen(true)] out string? path)
    {
        path = null;
        if (now < NextTake || !_due.TryDequeue(out path))
            return false;

        _taken++;
        return true;
    }

    // The threshold rises with the containers that the last scan kept, so scanning costs at most nine checks per new container.
    private bool HasGrown(DataTree tree) => !_isPaced && _nextScan != long.MaxValue
        && tree.Indexes.Containers.Count - _keptContainers >= Math.Max(EarlyScanGrowth, _keptContainers / 8);

    private void ScanSlice(DataTree tree, ReplicaTime now)
    {
        for (int scanned = 0; scanned < Slice && _due.Count < MaxDue; scanned++)
        {
            if ((tree.Indexes.Containers.Advance() ?? tree.Indexes.TimesToLive.Advance()) is not { } znode)
            {
                _isScanning = false;
                return;
            }

            if (znode.ChildCount == 0 && DeleteOperation.IsDue(znode.Stat, now.WallMilliseconds, MaxNeverUsed(tree, znode.Data.Length > 0)))
                _due.Enqueue(znode.Path);
            else if (znode.Stat.EphemeralOwner == ZnodeOwner.Container)
                _keptContainers++;
        }

        _nextSlice = now.MonotonicMilliseconds;
    }
}
