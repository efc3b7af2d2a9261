using Coordination.Server.Slabs;

namespace Coordination.Server.Watches;

/// <summary>The watches of one table, with constant-time lookup by path, by watcher, or by both.</summary>
internal sealed class WatchEntries
{
    private readonly Slab<WatchEntry> _entries = new();
    private readonly SlabIndex<WatchEntry> _index;

    public WatchEntries() => _index = new SlabIndex<WatchEntry>(_entries);

    public int Count => _entries.Count;

    /// <summary>One more than the highest slot number that a watch can currently have.</summary>
    public int End => _entries.End;

    public ref WatchEntry this[int slot] => ref _entries[slot];

    /// <summary>Returns the slot of a watcher's entry for a path, or 0 if there is none.</summary>
    public int Find(int path, int watcher)
    {
        int slot = _index.First(SlabHash.Of(path, watcher));
        while (slot != 0 && (_entries[slot].Path != path || _entries[slot].Watcher != watcher))
            slot = _entries[slot].NextInBucket;
        return slot;
    }

    /// <summary>Adds a watch at the end of its path's list, and returns its slot. The watch must not exist yet.</summary>
    public int Add(int path, ref WatchedPath ends, int watcher, ref WatchList watchList)
    {
        int slot = _entries.Add();
        ref WatchEntry entry = ref _entries[slot];
        entry.Path = path;
        entry.Watcher = watcher;
        _index.Add(slot);

        entry.PreviousOfPath = ends.Last;
        if (ends.Last == 0)
            ends.First = slot;
        else
            _entries[ends.Last].NextOfPath = slot;
        ends.Last = slot;

        entry.NextOfWatcher = watchList.First;
        if (watchList.First != 0)
            _entries[watchList.First].PreviousOfWatcher = slot;
        watchList.First = slot;
        watchList.Count++;
        return slot;
    }

    public void Remove(int slot, ref WatchedPath ends, ref WatchList watchList)
    {
        WatchEntry entry = _entries[slot];
        if (entry.PreviousOfPath != 0)
            _entries[entry.PreviousOfPath].NextOfPath = entry.NextOfPath;
        else
            ends.First = entry.NextOfPath;
        if (entry.NextOfPath != 0)
            _entries[entry.NextOfPath].PreviousOfPath = entry.PreviousOfPath;
        else
            ends.Last = entry.PreviousOfPath;

        if (entry.PreviousOfWatcher != 0)
            _entries[entry.PreviousOfWatcher].NextOfWatcher = entry.NextOfWatcher;
        else
            watchList.First = entry.NextOfWatcher;
        if (entry.NextOfWatcher != 0)
            _entries[entry.NextOfWatcher].PreviousOfWatcher = entry.PreviousOfWatcher;
        watchList.Count--;

        _index.Remove(slot);
        _entries.Remove(slot);
    }
}
