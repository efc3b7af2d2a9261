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

    /// <summary>The memory that all watches need.</summary>
    public long Bytes => _data.Bytes + _child.Bytes;

    /// <summary>The part of <see cref="WatchLimits.Bytes"/> that connections use. The runtime sets it.</summary>
    public long ConnectionBytes { get; set; }

    /// <summary>The used fraction of the memory or of <see cref="WatchLimits.Total"/>, whichever is higher.</summary>
    public double Fullness => Math.Max((double)Bytes / MaxBytes, (double)Cost / Limits.Total);

    /// <summary>The last connection whose watch was rejected. The runtime clears it when it has logged that.</summary>
    public Watcher? LastRejected { get; set; }

    /// <summary>The name of the limit that caused the last rejection.</summary>
    public string LastExceeded { get; private set; } = "";

    private long MaxBytes => Math.Max(1, Limits.Bytes - ConnectionBytes);

    private long Cost => Count + _data.Surplus + _child.Surplus;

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

    /// <summary>Returns the newest path in the table that has most of a connection's watches. The connection must have a watch.</summary>
    public string? ExamplePathOf(Watcher watcher) => watcher.DataWatches.Count >= watcher.ChildWatches.Count
        ? _data.PathAt(watcher.DataWatches.First, watcher)
        : _child.PathAt(watcher.ChildWatches.First, watcher);

    /// <summary>Decides whether a connection may restore watches of this total cost (<see cref="WatchLimits.CostOf"/>).</summary>
    public bool TryAdmit(Watcher watcher, long more) => FindExceeded(watcher, more, isRestore: true) is not { } limit || Reject(watcher, limit);

    /// <summary>Adds a watch that <see cref="TryAdmit"/> has admitted.</summary>
    public void AddAdmitted(Watcher watcher, string path, WatcherType type)
    {
        (WatchModes data, WatchModes child) = ModesOf(type)!.Value;
        if (data != WatchModes.None)
            _data.Add(watcher, path, data);
        if (child != WatchModes.None)
            _child.Add(watcher, path, child);
    }

    /// <summary>Adds a one-shot watch for data and existence. Returns false, adding nothing, if it would exceed a limit.</summary>
    public bool AddData(Watcher watcher, string path) => Add(_data, watcher, path, WatchModes.Standard);

    /// <summary>Adds a one-shot watch for the list of children. Returns false, adding nothing, if it would exceed a limit.</summary>
    public bool AddChild(Watcher watcher, string path) => Add(_child, watcher, path, WatchModes.Standard);

    /// <summary>Adds a persistent watch to both tables. Returns false, adding nothing, if it would exceed a limit.</summary>
    public bool AddPersistent(Watcher watcher, string path)
    {
        if (FindExceeded(watcher, 2 * WatchLimits.CostOf(path)) is { } limit
            && (_data.ModesOf(watcher, path) == WatchModes.None || _child.ModesOf(watcher, path) == WatchModes.None))
        {
            return Reject(watcher, limit);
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
        if (FindExceeded(watcher, WatchLimits.CostOf(path)) is { } limit && table.ModesOf(watcher, path) == WatchModes.None)
            return Reject(watcher, limit);

        table.Add(watcher, path, mode);
        return true;
    }

    /// <summary>Returns the name of the limit that more watches would exceed, or grants them and returns null.</summary>
    private string? FindExceeded(Watcher watcher, long more, bool isRestore = false)
    {
        const string Total = "coordination.maxWatches";
        long wanted = watcher.WatchCost + more;
        if (wanted > Limits.PerWatcher)
            return "coordination.maxWatchesPerSession";
        if (Cost + more > Limits.Total)
            return Total;

        // A client that only replaces its fired watches is not leaking, so it keeps its number of watches when the shares shrink.
        if (wanted <= watcher.GrantedCost && Bytes < MaxBytes)
            return null;
        if (wanted > WatchLimits.ShareAt(Fullness, MaxBytes, isRestore))
            return Fullness > (double)Bytes / MaxBytes ? Total : "the memory limit";

        watcher.GrantedCost = Math.Max(watcher.GrantedCost, wanted);
        return null;
    }

    private bool Reject(Watcher watcher, string limit)
    {
        (LastRejected, LastExceeded) = (watcher, limit);
        Statistics.Rejected++;
        return false;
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
