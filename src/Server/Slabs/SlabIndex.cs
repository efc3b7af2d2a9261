using System.Numerics;

namespace Coordination.Server.Slabs;

/// <summary>
/// A hash index over the entries of a slab. It grows one bucket at a time (linear hashing), so the server never pauses to rehash a million
/// entries. Buckets are only searched by key, so the order of their entries cannot affect results.
/// </summary>
internal sealed class SlabIndex<T>(Slab<T> slab)
    where T : struct, IHashedEntry
{
    private const int ChunkBits = 10;
    private const int ChunkSize = 1 << ChunkBits;
    private const int PrefetchDepth = 3;

    private int[]?[] _chunks = [];
    private uint _mask = ChunkSize - 1;
    private uint _split;
    private int _count;

    /// <summary>The first entry in a hash's bucket, or 0. The rest follow through <see cref="IHashedEntry.NextInBucket"/>.</summary>
    public int First(uint hash) => _count == 0 ? 0 : Bucket(BucketOf(hash));

    public void Add(int slot)
    {
        if (_chunks.Length == 0)
            _chunks = [new int[ChunkSize]];

        ref T entry = ref slab[slot];
        ref int first = ref Bucket(BucketOf(entry.Hash));
        entry.NextInBucket = first;
        first = slot;
        if (++_count > _mask + 1 + _split)
            SplitBucket();
    }

    /// <summary>Removes an entry. The index releases its memory when it becomes empty.</summary>
    public void Remove(int slot)
    {
        ref T entry = ref slab[slot];
        ref int first = ref Bucket(BucketOf(entry.Hash));
        if (first == slot)
        {
            first = entry.NextInBucket;
        }
        else
        {
            int before = first;
            while (slab[before].NextInBucket != slot)
                before = slab[before].NextInBucket;
            slab[before].NextInBucket = entry.NextInBucket;
        }

        if (--_count == 0)
        {
            _chunks = [];
            _mask = ChunkSize - 1;
            _split = 0;
        }
    }

    /// <summary>Preallocates buckets for this many entries, if the index is empty. The index can still grow.</summary>
    public void Reserve(int count)
    {
        if (_count != 0 || count <= ChunkSize)
            return;

        uint half = BitOperations.RoundUpToPowerOf2((uint)count) / 2;
        _mask = half - 1;
        _split = Math.Min((uint)count - half, half - 1);
        _chunks = new int[]?[((_mask + _split) >> ChunkBits) + 1];
        for (int i = 0; i < _chunks.Length; i++)
            _chunks[i] = new int[ChunkSize];
    }

    /// <summary>
    /// Loads the buckets for several hashes, and their first entries, into the CPU cache. This is faster than separate lookups because the
    /// cache misses overlap. It overwrites <paramref name="hashes"/>.
    /// </summary>
    public void Prefetch(Span<uint> hashes)
    {
        if (_count == 0)
            return;

        foreach (ref uint hash in hashes)
            hash = (uint)Bucket(BucketOf(hash));

        // Do not test for the end of a bucket's list, because the branch would stall later reads. Past the end, this just reads slot 0.
        for (int depth = 0; depth < PrefetchDepth; depth++)
        {
            foreach (ref uint slot in hashes)
                slot = (uint)slab[(int)slot].NextInBucket;
        }
    }

    private uint BucketOf(uint hash)
    {
        uint bucket = hash & _mask;
        return bucket < _split ? hash & ((_mask << 1) | 1) : bucket;
    }

    private ref int Bucket(uint bucket) => ref _chunks[bucket >> ChunkBits]![bucket & (ChunkSize - 1)];

    /// <summary>Splits the next bucket, moving some of its entries to a new last bucket.</summary>
    private void SplitBucket()
    {
        uint upper = _mask + 1;
        uint target = upper + _split;
        int chunk = (int)(target >> ChunkBits);
        if (chunk >= _chunks.Length)
            Array.Resize(ref _chunks, chunk * 2);
        _chunks[chunk] ??= new int[ChunkSize];

        int slot = Bucket(_split);
        Bucket(_split) = 0;
        while (slot != 0)
        {
            ref T entry = ref slab[slot];
            int next = entry.NextInBucket;
            ref int first = ref Bucket((entry.Hash & upper) != 0 ? target : _split);
            entry.NextInBucket = first;
            first = slot;
            slot = next;
        }

        if (++_split == upper)
        {
            _mask = (_mask << 1) | 1;
            _split = 0;
        }
    }
}
