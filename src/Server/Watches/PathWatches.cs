using Coordination.Protocol;

namespace Coordination.Server.Watches;

/// <summary>A table of either data watches or child watches. Lookups by path and by connection are equally fast.</summary>
internal sealed class PathWatches(bool isData, WatcherNumbers watchers, WatchStatistics statistics)
{
    /// <summary>A <see cref="WatchEntry"/> and its bucket.</summary>
    private const long EntryBytes = 32;

    private readonly WatchedPaths _paths = new();
    private readonly WatchEntries _entries = new();
    private int _recursiveCount;
    private int _reached;

    /// <summary>The number of extra watches that this table's long paths count as toward the <see cref="WatchLimits"/>.</summary>
    public long Surplus { get; private set; }

    /// <summary>The number of watches. A connection's watches on one path count as one.</summary>
    public int Count => _entries.Count;

    public int PathCount => _paths.Count;

    public long Bytes => (Count * EntryBytes) + _paths.Bytes;

    public void Add(Watcher watcher, string path, WatchModes mode)
    {
        watchers.Enter(watcher);
        int watched = _paths.FindOrAdd(path);
        int entry = _entries.Find(watched, watcher.Number);
        if (entry == 0)
        {
            entry = _entries.Add(watched, ref _paths[watched], watcher.Number, ref WatchListOf(watcher));
            CountSurplus(watched, watcher, 1);
        }

        SetModes(entry, _entries[entry].Modes | mode);
    }

    public WatchModes ModesOf(Watcher watcher, string path)
    {
        int entry = Find(watcher, path);
        return entry == 0 ? WatchModes.None : _entries[entry].Modes;
    }

    /// <summary>Removes modes from a connection's watch on a path. Returns whether the watch had any of them.</summary>
    public bool Remove(Watcher watcher, string path, WatchModes modes)
    {
        int entry = Find(watcher, path);
        if (entry == 0 || (_entries[entry].Modes & modes) == WatchModes.None)
            return false;

        Reduce(entry, modes);
        return true;
    }

    public void RemoveAll(Watcher watcher)
    {
        while (WatchListOf(watcher).First is var entry and not 0)
            Reduce(entry, _entries[entry].Modes);
    }

    /// <summary>One more than the highest slot number that a watched path can currently have.</summary>
    public int PathSlots => _paths.End;

    /// <summary>
    /// Returns the slots of a connection's watches, newest first. The table may change while the caller iterates over them, so resolve each
    /// slot with <see cref="PathAt(int, Watcher)"/>.
    /// </summary>
    public int[] EntriesOf(Watcher watcher)
    {
        int[] entries = new int[WatchListOf(watcher).Count];
        int entry = WatchListOf(watcher).First;
        for (int i = 0; i < entries.Length; i++, entry = _entries[entry].NextOfWatcher)
            entries[i] = entry;
        return entries;
    }

    /// <summary>Returns the path of an entry, or null if the entry does not currently belong to the connection.</summary>
    public string? PathAt(int entry, Watcher watcher) =>
        entry < _entries.End && watcher.Number != 0 && _entries[entry].Watcher == watcher.Number ? _paths.TextOf(_entries[entry].Path) : null;

    /// <summary>Returns the path in a slot and adds its watchers to the list. Returns null if the slot is free.</summary>
    public string? PathAt(int slot, List<Watcher> into)
    {
        if (slot >= _paths.End || _paths[slot].First == 0)
            return null;

        for (int entry = _paths[slot].First; entry != 0; entry = _entries[entry].NextOfPath)
            into.Add(watchers[_entries[entry].Watcher]);
        return _paths.TextOf(slot);
    }

    /// <summary>
    /// Fires the watches on a path and, in the data table, the recursive watches on its ancestors. <paramref name="step"/> identifies the
    /// event, so that a connection with several matching watches receives it only once. A one-shot watch is consumed even if the connection
    /// lacks read permission and therefore gets no event.
    /// </summary>
    public void Trigger(string path, WatchEventType type, Acl[] acl, long zxid, long step)
    {
        _reached = 0;
        int watched = _paths.Find(path);
        if (watched != 0)
            TriggerExact(watched, path, type, acl, zxid, step);
        if (_recursiveCount > 0)
            TriggerAncestors(path, type, acl, zxid, step);
        if (_reached > 0)
            statistics.Triggered(type, _reached);
    }

    private void TriggerExact(int watched, string path, WatchEventType type, Acl[] acl, long zxid, long step)
    {
        for (int entry = _paths[watched].First; entry != 0;)
        {
            int next = _entries[entry].NextOfPath;
            Notify(entry, path, type, acl, zxid, step);
            if ((_entries[entry].Modes & WatchModes.Standard) != WatchModes.None)
                Reduce(entry, WatchModes.Standard);
            entry = next;
        }
    }

    private void TriggerAncestors(string path, WatchEventType type, Acl[] acl, long zxid, long step)
    {
        if (path.Length <= 1)
            return;

        NotifyRecursive(_paths.Find("/"), path, type, acl, zxid, step);
        uint hash = 0;
        for (int start = 1; path.IndexOf('/', start) is var end and >= 0; start = end + 1)
        {
            hash = WatchedPaths.HashBelow(hash, path.AsSpan(start, end - start));
            NotifyRecursive(_paths.Find(path.AsSpan(0, end), hash), path, type, acl, zxid, step);
        }
    }

    private void NotifyRecursive(int watched, string path, WatchEventType type, Acl[] acl, long zxid, long step)
    {
        for (int entry = watched == 0 ? 0 : _paths[watched].First; entry != 0; entry = _entries[entry].NextOfPath)
        {
            if ((_entries[entry].Modes & WatchModes.PersistentRecursive) != WatchModes.None)
                Notify(entry, path, type, acl, zxid, step);
        }
    }

    private void Notify(int entry, string path, WatchEventType type, Acl[] acl, long zxid, long step)
    {
        Watcher watcher = watchers[_entries[entry].Watcher];
        if (watcher.LastStep == step)
            return;

        watcher.LastStep = step;
        _reached++;
        if (watcher.MayRead(acl))
            watcher.Notify(type, path, zxid);
    }

    private ref WatchList WatchListOf(Watcher watcher) => ref isData ? ref watcher.DataWatches : ref watcher.ChildWatches;

    private int Find(Watcher watcher, string path)
    {
        int watched = watcher.Number == 0 ? 0 : _paths.Find(path);
        return watched == 0 ? 0 : _entries.Find(watched, watcher.Number);
    }

    /// <summary>Removes modes from a watch. A watch with no modes left is removed, and so is a path with no watches left.</summary>
    private void Reduce(int entry, WatchModes modes)
    {
        SetModes(entry, _entries[entry].Modes & ~modes);
        if (_entries[entry].Modes != WatchModes.None)
            return;

        int watched = _entries[entry].Path;
        Watcher watcher = watchers[_entries[entry].Watcher];
        CountSurplus(watched, watcher, -1);
        _entries.Remove(entry, ref _paths[watched], ref WatchListOf(watcher));
        if (_paths[watched].First == 0)
            _paths.Remove(watched);
    }

    private void CountSurplus(int watched, Watcher watcher, int sign)
    {
        int surplus = sign * WatchLimits.SurplusOf(_paths[watched].Text.Length);
        Surplus += surplus;
        WatchListOf(watcher).Surplus += surplus;
    }

    private void SetModes(int slot, WatchModes modes)
    {
        ref WatchEntry entry = ref _entries[slot];
        if ((entry.Modes & WatchModes.PersistentRecursive) != WatchModes.None)
            _recursiveCount--;
        if ((modes & WatchModes.PersistentRecursive) != WatchModes.None)
            _recursiveCount++;
        entry.Modes = modes;
    }
}
