using Coordination.Protocol;

namespace Coordination.Server.Watches;

/// <summary>
/// Holds one-shot, persistent and recursive watches in two tables, data and child. Events are sent while a transaction is applied, so they
/// precede any reply that could reveal the change.
/// </summary>
internal sealed class WatchTable
{
    private readonly WatcherNumbers _watchers = new();
    private readonly PathWatches _data;
    private readonly PathWatches _child;
    private long _step;

    public WatchTable()
    {
        _data = new PathWatches(isData: true, _watchers, Statistics);
        _child = new PathWatches(isData: false, _watchers, Statistics);
    }

    public WatchLimits Limits { get; init; } = WatchLimits.None;

    public WatchStatistics Statistics { get; } = new();

    public int Count => _data.Count + _child.Count;

    /// <summary>The number of data watches, which the <c>wchs</c> command reports.</summary>
    public int DataCount => _data.Count;

    public int DataPathCount => _data.PathCount;

    /// <summary>
    /// The exclusive upper bound for the slots to pass to <see cref="DataPathAt(int, List{Watcher})"/> when listing all paths with data
    /// watches. It can change between calls.
    /// </summary>
    public int DataPathSlots => _data.PathSlots;

    public int[] DataEntriesOf(Watcher watcher) => _data.EntriesOf(watcher);

    /// <summary>Returns the path of a slot from <see cref="DataEntriesOf"/>, or null if the watch was removed.</summary>
    public string? DataPathAt(int entry, Watcher watcher) => _data.PathAt(entry, watcher);

    /// <summary>Returns the path in a data table slot and adds its watchers to the list. Returns null if the slot is free.</summary>
    public string? DataPathAt(int slot, List<Watcher> into) => _data.PathAt(slot, into);

    /// <summary>Whether a connection can add watches of this total cost (<see cref="WatchLimits.CostOf"/>).</summary>
    public bool HasCapacity(Watcher watcher, long more) =>
        watcher.WatchCost <= Limits.PerWatcher - more && Count + _data.Surplus + _child.Surplus <= Limits.Total - more;

    /// <summary>Adds a one-shot watch for data and existence. Returns false, adding nothing, if it would exceed a limit.</summary>
    public bool AddData(Watcher watcher, string path) => Add(_data, watcher, path, WatchModes.Standard);

    /// <summary>Adds a one-shot watch for the list of children. Returns false, adding nothing, if it would exceed a limit.</summary>
    public bool AddChild(Watcher watcher, string path) => Add(_child, watcher, path, WatchModes.Standard);

    /// <summary>Adds a persistent watch to both tables. Returns false, adding nothing, if it would exceed a limit.</summary>
    public bool AddPersistent(Watcher watcher, string path)
    {
        if (!HasCapacity(watcher, 2 * WatchLimits.CostOf(path))
            && (_data.ModesOf(watcher, path) == WatchModes.None || _child.ModesOf(watcher, path) == WatchModes.None))
        {
            return false;
        }

        _data.Add(watcher, path, WatchModes.Persistent);
        _child.Add(watcher, path, WatchModes.Persistent);
        return true;
    }

    /// <summary>Adds a persistent recursive watch. It is stored only in the data table, so it never reports NodeChildrenChanged.</summary>
    /// <returns>False if the watch would exceed a limit and was not added.</returns>
    public bool AddRecursive(Watcher watcher, string path) => Add(_data, watcher, path, WatchModes.PersistentRecursive);

    /// <summary>Whether a connection holds watches of a type on a path, or null if the type is invalid.</summary>
    public bool? Contains(Watcher watcher, string path, WatcherType type)
    {
        if (ModesOf(type) is not { } modes)
            return null;

        return (_data.ModesOf(watcher, path) & modes.Data) != WatchModes.None
            || (_child.ModesOf(watcher, path) & modes.Child) != WatchModes.None;
    }

    /// <summary>Removes a connection's watches of a type on a path.</summary>
    /// <returns>Whether any were removed, or null if the type is invalid.</returns>
    public bool? Remove(Watcher watcher, string path, WatcherType type)
    {
        if (ModesOf(type) is not { } modes)
            return null;

        bool data = _data.Remove(watcher, path, modes.Data);
        bool child = _child.Remove(watcher, path, modes.Child);
        return data || child;
    }

    /// <summary>Removes all watches of a connection and frees its <see cref="Watcher.Number"/> for reuse.</summary>
    public void RemoveAll(Watcher watcher)
    {
        _data.RemoveAll(watcher);
        _child.RemoveAll(watcher);
        _watchers.Leave(watcher);
    }

    public void Created(string path, Acl[] acl, string parent, Acl[] parentAcl, long zxid)
    {
        if (Count == 0)
            return;

        _data.Trigger(path, WatchEventType.NodeCreated, acl, zxid, ++_step);
        _child.Trigger(parent, WatchEventType.NodeChildrenChanged, parentAcl, zxid, ++_step);
    }

    /// <summary>
    /// Fires the watches for a deleted znode and its parent. A connection that has both a data watch and a child watch on the znode
    /// receives one NodeDeleted event.
    /// </summary>
    public void Deleted(string path, Acl[] acl, string parent, Acl[] parentAcl, long zxid)
    {
        if (Count == 0)
            return;

        _data.Trigger(path, WatchEventType.NodeDeleted, acl, zxid, ++_step);
        _child.Trigger(path, WatchEventType.NodeDeleted, acl, zxid, _step);
        _child.Trigger(parent, WatchEventType.NodeChildrenChanged, parentAcl, zxid, ++_step);
    }

    public void DataChanged(string path, Acl[] acl, long zxid)
    {
        if (Count > 0)
            _data.Trigger(path, WatchEventType.NodeDataChanged, acl, zxid, ++_step);
    }

    private bool Add(PathWatches table, Watcher watcher, string path, WatchModes mode)
    {
        if (!HasCapacity(watcher, WatchLimits.CostOf(path)) && table.ModesOf(watcher, path) == WatchModes.None)
            return false;

        table.Add(watcher, path, mode);
        return true;
    }

    private static (WatchModes Data, WatchModes Child)? ModesOf(WatcherType type)
    {
        const WatchModes All = WatchModes.Standard | WatchModes.Persistent | WatchModes.PersistentRecursive;
        return type switch
        {
            WatcherType.Children => (WatchModes.None, WatchModes.Standard),
            WatcherType.Data => (WatchModes.Standard, WatchModes.None),
            WatcherType.Any => (All, All),
            WatcherType.Persistent => (WatchModes.Persistent, WatchModes.Persistent),
            WatcherType.PersistentRecursive => (WatchModes.PersistentRecursive, WatchModes.None),
            _ => null,
        };
    }
}
