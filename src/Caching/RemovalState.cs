namespace Coordination.Caching;

/// <summary>
/// The zxid of each bucket's last removal. The zxids only increase, so this object is replaced if the servers' data is reset.
/// </summary>
internal sealed class RemovalState
{
    private readonly long[] _zxids = new long[Buckets.All + 1];
    private readonly Lock _gate = new();
    private ulong _generation;

    /// <summary>Whether all buckets have been read.</summary>
    public bool IsLoaded { get; set; }

    /// <summary>Whether the watch is active and has caught up.</summary>
    public bool IsCurrent { get; set; }

    /// <summary>
    /// The hash of the random data in <see cref="Buckets.All"/>. It is part of every cache key, because another path, or servers whose data
    /// was reset, can use the same zxids for different removals.
    /// </summary>
    public ulong Generation => Volatile.Read(ref _generation);

    /// <summary>Returns the zxid of the bucket's last removal, or zero if there was none.</summary>
    public long ZxidOf(int bucket) => Volatile.Read(ref _zxids[bucket]);

    /// <summary>Records a removal, unless it is already known. Both the watch and this instance's own writes report removals.</summary>
    public void Record(int bucket, long zxid, string data)
    {
        lock (_gate)
        {
            if (zxid <= _zxids[bucket])
                return;
            if (bucket == Buckets.All)
                Volatile.Write(ref _generation, Buckets.Hash(data));
            Volatile.Write(ref _zxids[bucket], zxid);
        }
    }
}
