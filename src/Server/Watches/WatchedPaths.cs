using System.Text;
using Coordination.Server.Slabs;

namespace Coordination.Server.Watches;

/// <summary>The set of watched paths in one table.</summary>
internal sealed class WatchedPaths
{
    /// <summary>A slot, its bucket, and the header and padding of its text.</summary>
    private const int PathBytes = 56;

    private readonly Slab<WatchedPath> _paths = new();
    private readonly SlabIndex<WatchedPath> _index;

    public WatchedPaths() => _index = new SlabIndex<WatchedPath>(_paths);

    public int Count => _paths.Count;

    public long Bytes { get; private set; }

    /// <summary>One more than the highest slot number that a path can currently have.</summary>
    public int End => _paths.End;

    public ref WatchedPath this[int slot] => ref _paths[slot];

    public string TextOf(int slot) => Encoding.UTF8.GetString(_paths[slot].Text);

    /// <summary>Returns the slot of a path, or 0 if it is not watched.</summary>
    public int Find(ReadOnlySpan<char> path) => Count == 0 ? 0 : Find(path, HashOf(path));

    /// <summary>Returns the slot of a path, and adds the path without watches if it is new.</summary>
    public int FindOrAdd(ReadOnlySpan<char> path)
    {
        uint hash = HashOf(path);
        int slot = Find(path, hash);
        if (slot != 0)
            return slot;

        slot = _paths.Add();
        _paths[slot].Text = CompactText.ToBytes(path);
        _paths[slot].Hash = hash;
        Bytes += PathBytes + _paths[slot].Text.Length;
        _index.Add(slot);
        return slot;
    }

    /// <summary>Removes a path that has no watches left.</summary>
    public void Remove(int slot)
    {
        Bytes -= PathBytes + _paths[slot].Text.Length;
        _index.Remove(slot);
        _paths.Remove(slot);
    }

    /// <summary>Computes a path's hash from its parent's hash and its last segment, so that one pass hashes all ancestors too.</summary>
    /// <param name="above">The hash of the parent path, or 0 for a top-level znode.</param>
    public static uint HashBelow(uint above, ReadOnlySpan<char> name) => SlabHash.Of((int)above, name);

    /// <summary>Returns the slot of a path with a precomputed hash, or 0 if it is not watched.</summary>
    public int Find(ReadOnlySpan<char> path, uint hash)
    {
        int slot = _index.First(hash);
        while (slot != 0)
        {
            ref WatchedPath candidate = ref _paths[slot];
            if (candidate.Hash == hash && CompactText.Equals(candidate.Text, path))
                return slot;
            slot = candidate.NextInBucket;
        }

        return 0;
    }

    /// <summary>Hashes a path one segment at a time with <see cref="HashBelow"/>. Ignores a leading slash.</summary>
    private static uint HashOf(ReadOnlySpan<char> path)
    {
        uint hash = 0;
        for (int end = path is ['/', ..] ? 0 : -1; end < path.Length;)
        {
            int start = end + 1;
            int length = path[start..].IndexOf('/');
            end = length < 0 ? path.Length : start + length;
            hash = HashBelow(hash, path[start..end]);
        }

        return hash;
    }
}
