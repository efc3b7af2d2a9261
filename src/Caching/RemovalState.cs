using System.Collections.Concurrent;
using Coordination.Protocol;

namespace Coordination.Caching;

/// <summary>The removals that this instance knows. The zxids only increase, so this object is replaced if the servers' data is reset.</summary>
internal sealed class RemovalState
{
    /// <summary>The most removals that are remembered for each bucket.</summary>
    private const int Capacity = 256;

    private readonly Lock _gate = new();
    private readonly long[] _zxids = new long[Buckets.All + 1];

    /// <summary>For each bucket, the zxid up to which removals are unknown. Every older entry counts as removed.</summary>
    private readonly long[] _floors = new long[Buckets.All];
    private readonly ConcurrentDictionary<ulong, Removal>[] _removals =
        [.. Enumerable.Range(0, Buckets.All).Select(static _ => new ConcurrentDictionary<ulong, Removal>(concurrencyLevel: 1, capacity: 1))];

    private ulong _scope;
    private ulong _generation;
    private volatile bool _isLoaded;
    private volatile bool _isCurrent;

    /// <summary>Whether all buckets have been read.</summary>
    public bool IsLoaded { get => _isLoaded; set => _isLoaded = value; }

    /// <summary>Whether the watch is connected and has caught up.</summary>
    public bool IsCurrent { get => _isCurrent; set => _isCurrent = value; }

    /// <summary>Identifies the znode <see cref="Buckets.All"/>. It separates applications that share a distributed cache but not a path.</summary>
    public ulong Scope => Volatile.Read(ref _scope);

    /// <summary>Identifies the last write to <see cref="Buckets.All"/>. Servers whose data was reset reuse zxids, but not its random data.</summary>
    private ulong Generation => Volatile.Read(ref _generation);

    /// <summary>Returns the zxid of the bucket's last removal, or zero if there was none.</summary>
    public long ZxidOf(int bucket) => Volatile.Read(ref _zxids[bucket]);

    /// <summary>Returns the header for a value whose factory has not started yet. Instances with the same state choose the same ID.</summary>
    public EntryHeader NewHeader(ulong key, ulong[] tags)
    {
        long tagZxid = tags.Select(tag => ZxidOf(Buckets.OfTag(tag))).DefaultIfEmpty().Max();
        return new EntryHeader(0, Generation, ZxidOf(Buckets.OfKey(key)), tagZxid, tags).WithDerivedId();
    }

    /// <summary>If a key's last change was <c>SetAsync</c>, returns the header of that value, without its tags.</summary>
    public EntryHeader? FindSet(ulong key)
    {
        lock (_gate)
        {
            Removal last = _removals[Buckets.OfKey(key)].GetValueOrDefault(key);
            return last.SetId != 0 && last.Zxid > ZxidOf(Buckets.All) ? new(last.SetId, Generation, last.Zxid, last.Zxid, []) : null;
        }
    }

    /// <summary>Returns whether an entry was removed: by its key, by one of its own tags or by one of the reader's tags.</summary>
    public bool IsRemoved(ulong key, EntryHeader header, ulong[] readerTags) =>
        header.Generation != Generation
        || IsRemovedAfter(header.KeyZxid, Buckets.OfKey(key), key)
        || IsAnyRemovedAfter(header.TagZxid, header.Tags)
        || IsAnyRemovedAfter(header.TagZxid, readerTags);

    /// <summary>Returns whether a header may be of a generation that this instance has yet to see. Its value must not be deleted.</summary>
    public bool IsBehind(EntryHeader header) => header.Generation != Generation && header.KeyZxid > ZxidOf(Buckets.All);

    /// <summary>Records a bucket's data, unless it is already known. Both the watch and this instance's own writes report it.</summary>
    public void Record(int bucket, ZnodeStat stat, string data)
    {
        lock (_gate)
        {
            if (stat.Mzxid <= _zxids[bucket])
                return;

            if (bucket == Buckets.All)
            {
                Volatile.Write(ref _scope, Buckets.Hash($"{stat.Czxid:x} {stat.Ctime:x}"));
                Volatile.Write(ref _generation, Buckets.Hash($"{stat.Mzxid:x} {data}"));
            }
            else
            {
                Merge(bucket, BucketRecord.Parse(data, stat.Mzxid));
            }

            Volatile.Write(ref _zxids[bucket], stat.Mzxid);
        }
    }

    private void Merge(int bucket, BucketRecord record)
    {
        bool hasMissedRemovals = record.Floor > _zxids[bucket];
        if (hasMissedRemovals)
            _floors[bucket] = record.Floor;

        ConcurrentDictionary<ulong, Removal> known = _removals[bucket];
        foreach (Removal removal in record.Removals)
            known[removal.Hash] = removal;
        while (known.Count > Capacity)
        {
            Removal oldest = known.Values.MinBy(static removal => removal.Zxid);
            _floors[bucket] = Math.Max(_floors[bucket], oldest.Zxid);
            known.TryRemove(oldest.Hash, out _);
        }
    }

    private bool IsAnyRemovedAfter(long zxid, ulong[] tags)
    {
        foreach (ulong tag in tags)
        {
            if (IsRemovedAfter(zxid, Buckets.OfTag(tag), tag))
                return true;
        }

        return false;
    }

    private bool IsRemovedAfter(long zxid, int bucket, ulong hash)
    {
        if (ZxidOf(bucket) <= zxid)
            return false;

        // Merge raises the floor before it forgets a removal, so reading in the opposite order needs no lock.
        return (_removals[bucket].TryGetValue(hash, out Removal last) && last.Zxid > zxid) || Volatile.Read(ref _floors[bucket]) > zxid;
    }
}
