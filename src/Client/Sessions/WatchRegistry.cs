using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Tracks the watch listeners, the watches that are set on the server, and those to restore on the next connection.
/// </summary>
/// <remarks>
/// Servers before 3.9 keep one watch mode per path and connection, and a second mode silently replaces the first. So a path with a
/// recursive watch never gets a one-shot watch; its listeners use the recursive watch's events. A one-shot watch is also not removed from a
/// path that needs a recursive one, because those servers would remove either kind. A leftover watch fires at most once and is ignored.
/// </remarks>
internal sealed class WatchRegistry
{
    private readonly SortedDictionary<string, Entry> _data = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Entry> _children = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Entry> _recursive = new(StringComparer.Ordinal);

    /// <summary>The number of watched paths, summed over all kinds. Any thread may read it.</summary>
    public int Count { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Whether the client requests <see cref="SiblingEvents"/> on each new connection. Any thread may read it.</summary>
    public bool WantsSiblings { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Adds a listener for a server path. The listener must then set the watch, with a read or a recursive watch request.
    /// </summary>
    public void Add(WatchKind kind, string path, IWatchListener listener)
    {
        SortedDictionary<string, Entry> table = Table(kind);
        if (!table.TryGetValue(path, out Entry? entry))
        {
            table.Add(path, entry = new() { IsOneShot = kind != WatchKind.Recursive });
            Count++;
        }

        entry.Listeners.Add(listener);
    }

    /// <summary>Removes a listener from a server path.</summary>
    /// <returns>True if the server's watch has no listeners left, so the caller must remove it.</returns>
    public bool Remove(WatchKind kind, string path, IWatchListener listener)
    {
        SortedDictionary<string, Entry> table = Table(kind);
        if (!table.TryGetValue(path, out Entry? entry) || !entry.Listeners.Remove(listener) || entry.Listeners.Count > 0)
            return false;

        table.Remove(path);
        Count--;
        if (kind == WatchKind.Recursive && entry.WatchState != WatchState.None)
            Disarm(path);
        return entry.WatchState != WatchState.None && !_recursive.ContainsKey(path);
    }

    /// <summary>Whether a read of this server path may set a one-shot watch, which requires that the path has no recursive watch.</summary>
    public bool MayArm(string path) => !HasRecursive(path);

    /// <summary>Records the response to a read that set a one-shot watch on a server path.</summary>
    /// <returns>True if the watch has no listeners left, so the caller must remove it.</returns>
    public bool Armed(WatchKind kind, string path, bool absent)
    {
        if (!Table(kind).TryGetValue(path, out Entry? entry))
            return !_recursive.ContainsKey(path);

        // If a recursive watch was sent for this path while the read was in flight, the recursive watch delivers the events. Do not record
        // the one-shot watch, even though the server may have kept it.
        if (!HasRecursive(path))
            entry.WatchState = absent ? WatchState.Absent : WatchState.Present;
        return false;
    }

    /// <summary>
    /// Records that a recursive watch is about to be sent for a server path. No one-shot watch may follow it on that path.
    /// </summary>
    /// <returns>False if a recursive watch is already set or in flight there. A rejection of this request must then be ignored.</returns>
    public bool RecursiveSent(string path)
    {
        if (!_recursive.TryGetValue(path, out Entry? entry) || entry.WatchState != WatchState.None)
            return false;

        entry.WatchState = WatchState.InFlight;
        if (_data.TryGetValue(path, out Entry? data))
            data.WatchState = WatchState.None;
        if (_children.TryGetValue(path, out Entry? children))
            children.WatchState = WatchState.None;
        return true;
    }

    public void RecursiveAccepted(string path)
    {
        // The state is None if the server rejected another request for this watch meanwhile. Leave it at None, because that rejection made
        // all listeners request the watch again.
        if (_recursive.TryGetValue(path, out Entry? entry) && entry.WatchState != WatchState.None)
            entry.WatchState = WatchState.Present;
    }

    /// <summary>
    /// Records that the server rejected a recursive watch. The path's listeners must read again and request their own watches.
    /// </summary>
    public void RecursiveRefused(string path) => Disarm(path);

    /// <summary>
    /// Delivers the sibling list that came with the delete event for a server path. Call it before <see cref="Dispatch"/>.
    /// </summary>
    public void DispatchSiblings(string path, in GetChildren2Response siblings)
    {
        foreach (IWatchListener listener in _data.GetValueOrDefault(path)?.Listeners ?? [])
            listener.OnSiblings(siblings);
    }

    public void Dispatch(in WatcherEvent watchEvent)
    {
        WatchEventType type = watchEvent.Type;
        string path = watchEvent.Path;
        if (type is WatchEventType.NodeCreated or WatchEventType.NodeDataChanged or WatchEventType.NodeDeleted)
            Fire(_data, path, type, path);
        if (type is WatchEventType.NodeChildrenChanged or WatchEventType.NodeDeleted)
            Fire(_children, path, type, path);
        if (_recursive.Count == 0)
            return;
        if (type == WatchEventType.NodeChildrenChanged || path.Length <= 1)
        {
            if (path.Length <= 1 && type != WatchEventType.NodeChildrenChanged)
                Fire(_recursive, path, type, path);
            return;
        }

        // A path with a recursive watch has no child watch, so derive the children-changed event from a child's create or delete event.
        string parent = ZnodePath.ParentOf(path);
        if (type != WatchEventType.NodeDataChanged && HasRecursive(parent))
            Fire(_children, parent, WatchEventType.NodeChildrenChanged, parent);
        for (string at = path; ; at = ZnodePath.ParentOf(at))
        {
            Fire(_recursive, at, type, path);
            if (at.Length <= 1)
                return;
        }
    }

    /// <summary>Notifies the listeners that the connection, and therefore every watch on the server, is lost.</summary>
    public void Suspended()
    {
        // The server may not support a recursive watch that it has not accepted yet, and an old server closes the connection on
        // setWatches2. So mark such a watch as not set: its addWatch request is sent again instead.
        foreach (Entry entry in _recursive.Values)
        {
            if (entry.WatchState == WatchState.InFlight)
                entry.WatchState = WatchState.None;
        }

        foreach (IWatchListener listener in AllListeners())
            listener.OnSuspended();
    }

    /// <summary>Notifies the listeners that the client has reconnected and sent the requests that restore their watches.</summary>
    public void Reconnected()
    {
        foreach (IWatchListener listener in AllListeners())
            listener.OnReconnected();
    }

    /// <summary>Returns the requests that restore the watches, each of bounded size. <c>relativeZxid</c> is the last zxid seen.</summary>
    public IReadOnlyList<SetWatches2> Batches(long relativeZxid)
    {
        var builder = new WatchBatches(relativeZxid);
        foreach ((string path, Entry entry) in _data)
        {
            if (entry.WatchState != WatchState.None)
                builder.Add(entry.WatchState == WatchState.Absent ? WatchList.Exist : WatchList.Data, path);
        }

        foreach ((string path, Entry entry) in _children)
        {
            if (entry.WatchState != WatchState.None)
                builder.Add(WatchList.Child, path);
        }

        foreach ((string path, Entry entry) in _recursive)
        {
            if (entry.WatchState != WatchState.None)
                builder.Add(WatchList.PersistentRecursive, path);
        }

        return builder.Build();
    }

    private static void Fire(SortedDictionary<string, Entry> table, string key, WatchEventType type, string path)
    {
        if (!table.TryGetValue(key, out Entry? entry))
            return;

        if (entry.IsOneShot)
            entry.WatchState = WatchState.None;
        foreach (IWatchListener listener in entry.Listeners.ToArray())
            listener.OnEvent(type, path);
    }

    private bool HasRecursive(string path) => _recursive.TryGetValue(path, out Entry? entry) && entry.WatchState != WatchState.None;

    private void Disarm(string path)
    {
        foreach (SortedDictionary<string, Entry> table in new[] { _data, _children, _recursive })
        {
            if (!table.TryGetValue(path, out Entry? entry))
                continue;

            entry.WatchState = WatchState.None;
            foreach (IWatchListener listener in entry.Listeners.ToArray())
                listener.OnDisarmed();
        }
    }

    private List<IWatchListener> AllListeners()
    {
        var all = new List<IWatchListener>();
        foreach (SortedDictionary<string, Entry> table in new[] { _data, _children, _recursive })
        {
            foreach (Entry entry in table.Values)
                all.AddRange(entry.Listeners);
        }

        return all;
    }

    private SortedDictionary<string, Entry> Table(WatchKind kind) => kind switch
    {
        WatchKind.Data => _data,
        WatchKind.Children => _children,
        _ => _recursive,
    };

    private enum WatchState
    {
        None,
        InFlight,
        Present,
        Absent,
    }

    private sealed class Entry
    {
        public List<IWatchListener> Listeners { get; } = [];

        public WatchState WatchState { get; set; }

        public bool IsOneShot { get; init; }
    }
}
