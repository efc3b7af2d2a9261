using Coordination.Protocol;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

internal enum WatchKind
{
    /// <summary>A one-time watch on an existing znode.</summary>
    Data,

    /// <summary>A one-time watch on a missing znode.</summary>
    Absence,

    /// <summary>A one-time watch on children.</summary>
    Children,

    /// <summary>A persistent watch on a znode.</summary>
    Persistent,

    /// <summary>A persistent watch on a subtree.</summary>
    Recursive,
}

/// <summary>A watch that the server has confirmed.</summary>
internal sealed class ClientWatch(string path, WatchKind kind, long since)
{
    public string Path { get; } = path;

    public WatchKind Kind { get; } = kind;

    /// <summary>The zxid up to which the client has received all events of this watch.</summary>
    public long Since { get; set; } = since;

    public bool IsOnce => Kind < WatchKind.Persistent;

    /// <summary>The changes to the watched path that trigger the watch.</summary>
    public NodeChange Mask => Kind switch
    {
        WatchKind.Children => NodeChange.ChildrenChanged | NodeChange.Deleted,
        WatchKind.Persistent => NodeChange.Created | NodeChange.Deleted | NodeChange.DataChanged | NodeChange.ChildrenChanged,
        _ => NodeChange.Created | NodeChange.Deleted | NodeChange.DataChanged,
    };

    public bool Covers(string other) => other == Path
        || (Kind == WatchKind.Recursive && other.Length > Path.Length && other[Path.Length] == '/' && other.StartsWith(Path, StringComparison.Ordinal));
}

/// <summary>
/// Checks a client's watches. Even across reconnects, each event must arrive once, and before any response that shows the change.
/// </summary>
internal sealed class ClientWatches(SimulatedCluster cluster, int number, long traceId)
{
    private readonly List<ClientWatch> _watches = [];
    private readonly HashSet<(long Zxid, string Path, NodeChange Change)> _notified = [];
    private readonly List<(ClientWatch Watch, NodeChange Change)> _missed = [];
    private long _lastEvent;
    private long _askedFrom;

    public int Count => _watches.Count;

    /// <summary>Whether all of the client's watches are registered on its current server.</summary>
    public bool AreSet { get; private set; }

    public string PathAt(int index) => _watches[index].Path;

    public void Clear() => _watches.Clear();

    public void Connected() => (AreSet, _lastEvent) = (_watches.Count == 0, 0);

    public void AddOneTimeWatch(Request request, bool exists, long zxid)
    {
        if (!exists && request.Code != OpCode.Exists)
            return;

        // An earlier one-time watch on this path may have fired without an event, because the ACL denied the client read access. Remove
        // such a watch first, so that the new one is not taken for a duplicate.
        RemoveHiddenTriggers(zxid);
        WatchKind kind = request.Code == OpCode.GetChildren2 ? WatchKind.Children : exists ? WatchKind.Data : WatchKind.Absence;
        bool isSame(ClientWatch watch) => watch.Path == request.Path && watch.IsOnce && (watch.Kind == WatchKind.Children) == (kind == WatchKind.Children);
        if (!_watches.Exists(isSame))
            _watches.Add(new ClientWatch(request.Path, kind, zxid));
    }

    public void AddPersistentWatch(Request request, long zxid)
    {
        WatchKind kind = (AddWatchMode)request.Version == AddWatchMode.Persistent ? WatchKind.Persistent : WatchKind.Recursive;
        if (!_watches.Exists(watch => watch.Path == request.Path && watch.Kind == kind))
            _watches.Add(new ClientWatch(request.Path, kind, zxid));
    }

    /// <summary>Checks a removeWatches response. All earlier events must have arrived, and the watches must not fire again.</summary>
    public void WatchesAreRemoved(Request request, in ReplyHeader header)
    {
        CheckWatches(header.Zxid);
        int removed = _watches.RemoveAll(watch => watch.Path == request.Path && (WatcherType)request.Version switch
        {
            WatcherType.Children => watch.Kind == WatchKind.Children,
            WatcherType.Data => watch.Kind is WatchKind.Data or WatchKind.Absence,
            WatcherType.Persistent => watch.Kind == WatchKind.Persistent,
            WatcherType.PersistentRecursive => watch.Kind == WatchKind.Recursive,
            _ => true,
        });
        SimulatedClient.Same(request, header.Error, removed > 0 ? ErrorCode.Ok : ErrorCode.NoWatcher);
        cluster.Probes.Hit(removed > 0 ? "watches-removed" : "no-watch-to-remove");
    }

    public void ReceiveEvent(long zxid, in WatcherEvent notification, long seen)
    {
        string path = notification.Path;
        NodeChange change = notification.Type switch
        {
            WatchEventType.NodeCreated => NodeChange.Created,
            WatchEventType.NodeDeleted => NodeChange.Deleted,
            WatchEventType.NodeDataChanged => NodeChange.DataChanged,
            WatchEventType.NodeChildrenChanged => NodeChange.ChildrenChanged,
            _ => throw new ViolationException("W1", $"client {number} received the unexpected event {notification}"),
        };
        cluster.Trace.Add(cluster.Now, traceId, "is told", zxid, (long)change, path);
        if (zxid <= 0)
        {
            ReceiveMissed(path, change);
            return;
        }

        if (zxid < _lastEvent)
            throw new ViolationException("W2", $"client {number} got an event at {new Zxid(zxid)} after one at {new Zxid(_lastEvent)}");
        if (zxid < seen)
            throw new ViolationException("W2", $"client {number} received an event at {new Zxid(zxid)} after a reply at {new Zxid(seen)}");
        _lastEvent = zxid;
        ModelNode state = cluster.Model.Tree.History(path).At(zxid);
        if (state.Zxid != zxid || (state.Change & change) == NodeChange.None)
            throw new ViolationException("W1", $"client {number} received {change} of {path} at {new Zxid(zxid)}, which made no such change");
        if (state.Visibility == Visibility.Hidden)
            throw new ViolationException("W4", $"client {number} received {change} of {path} at {new Zxid(zxid)} without read permission");
        RemoveHiddenTriggers(zxid - 1);
        bool isKnown = !_notified.Add((zxid, path, change));
        bool wanted = Consume(path, change, zxid);
        if (!wanted || (isKnown && state.Times == 1))
            throw new ViolationException("W1", $"client {number} received {change} of {path} at {new Zxid(zxid)} {(wanted ? "twice" : "without a watch")}");
    }

    private bool Consume(string path, NodeChange change, long zxid)
    {
        bool wanted = false;
        for (int i = _watches.Count - 1; i >= 0; i--)
        {
            ClientWatch watch = _watches[i];
            if (!watch.Covers(path) || (watch.Mask & change) == NodeChange.None || watch.Since >= zxid)
                continue;
            wanted = true;
            if (!watch.IsOnce)
                continue;

            _watches.RemoveAt(i);
            long first = cluster.Model.Tree.History(path).FirstAfter(watch.Since, watch.Mask);
            if (first != zxid)
                throw new ViolationException("W3", $"client {number}: the watch on {path} fired at {new Zxid(zxid)} instead of {new Zxid(first)}");
            cluster.Probes.Hit("watch-fired");
        }

        return wanted;
    }

    /// <summary>Handles the event for a change made while the client was disconnected, and removes its one-time watch.</summary>
    private void ReceiveMissed(string path, NodeChange change)
    {
        if (AreSet)
            throw new ViolationException("W1", $"client {number} received a missed event while it was not restoring watches");
        cluster.Probes.Hit("missed-event-told");
        int at = _watches.FindIndex(watch => watch.Path == path && watch.IsOnce && Fits(watch.Kind, change));
        if (at < 0)
            throw new ViolationException("W1", $"client {number} received {change} of {path} without a watch");
        _missed.Add((_watches[at], change));
        _watches.RemoveAt(at);
    }

    private static bool Fits(WatchKind kind, NodeChange change) => kind switch
    {
        WatchKind.Data => change is NodeChange.DataChanged or NodeChange.Deleted,
        WatchKind.Absence => change == NodeChange.Created,
        _ => change is NodeChange.ChildrenChanged or NodeChange.Deleted,
    };

    public SetWatches2 ToRequest(long seen)
    {
        _askedFrom = seen;
        List<string> Of(WatchKind kind) => [.. _watches.Where(watch => watch.Kind == kind).Select(static watch => watch.Path)];
        return new SetWatches2(
            seen, Of(WatchKind.Data), Of(WatchKind.Absence), Of(WatchKind.Children), Of(WatchKind.Persistent), Of(WatchKind.Recursive));
    }

    public void WatchesAreSet(in ReplyHeader header)
    {
        if (header.Error != ErrorCode.Ok)
            throw new ViolationException("W3", $"client {number} cannot set its watches: {header.Error}");
        foreach ((ClientWatch watch, NodeChange change) in _missed)
        {
            if (Due(watch, header.Zxid) != change)
                throw new ViolationException("W3", $"client {number} received a missed {change} of {watch.Path} that it had not missed");
            if (IsHidden(watch, header.Zxid))
                throw new ViolationException("W4", $"client {number} received a missed {change} of {watch.Path} without read permission");
        }

        _missed.Clear();
        long set = header.Zxid;
        _watches.RemoveAll(watch => watch.IsOnce && IsHidden(watch, set) && Due(watch, set) != NodeChange.None);
        foreach (ClientWatch watch in _watches)
        {
            if (watch.IsOnce && Due(watch, header.Zxid) is var due and not NodeChange.None)
                throw new ViolationException("W3", $"client {number} did not receive the missed {due} of {watch.Path}");
            watch.Since = header.Zxid;
        }

        _notified.Clear();
        AreSet = true;
        cluster.Probes.Hit("watches-set-again");
    }

    /// <summary>The event that a watch must deliver immediately when it is restored after a reconnect.</summary>
    private NodeChange Due(ClientWatch watch, long zxid)
    {
        ModelNode node = cluster.Model.Tree.History(watch.Path).At(zxid);
        return watch.Kind switch
        {
            WatchKind.Absence => node.Exists ? NodeChange.Created : NodeChange.None,
            _ when !node.Exists => NodeChange.Deleted,
            WatchKind.Data => node.Stat.Mzxid > _askedFrom ? NodeChange.DataChanged : NodeChange.None,
            _ => node.Stat.Pzxid > _askedFrom ? NodeChange.ChildrenChanged : NodeChange.None,
        };
    }

    /// <summary>Checks that all events up to a response's zxid were delivered before that response.</summary>
    public void CheckWatches(long zxid)
    {
        if (!AreSet)
            return;
        RemoveHiddenTriggers(zxid);
        foreach (ClientWatch watch in _watches)
        {
            if (watch.IsOnce)
            {
                long first = cluster.Model.Tree.History(watch.Path).FirstAfter(watch.Since, watch.Mask);
                if (first != 0 && first <= zxid)
                    throw new ViolationException("W2", $"client {number} saw {new Zxid(zxid)} before the event at {new Zxid(first)} on {watch.Path}");
            }
            else if (watch.Since < zxid)
            {
                CheckAll(watch, zxid);
                watch.Since = zxid;
            }
        }

        _notified.RemoveWhere(notification => notification.Zxid <= zxid);
    }

    /// <summary>Removes the one-time watches that fired without an event because the client may not read the znode.</summary>
    private void RemoveHiddenTriggers(long upTo)
    {
        if (!cluster.Plan.HidesZnodes)
            return;
        int spent = _watches.RemoveAll(watch => watch.IsOnce && cluster.Model.Tree.History(watch.Path) is var history
            && history.FirstAfter(watch.Since, watch.Mask) is var first && first != 0 && first <= upTo && history.At(first).Visibility != Visibility.Open);
        if (spent > 0)
            cluster.Probes.Hit("watch-spent-in-silence");
    }

    private bool IsHidden(ClientWatch watch, long zxid) => cluster.Model.Tree.History(watch.Path).At(zxid) is { Exists: true, IsHidden: true };

    private void CheckAll(ClientWatch watch, long zxid)
    {
        foreach ((long at, string path, NodeChange change) in cluster.Model.Tree.ChangesBetween(watch.Since, zxid))
        {
            if (watch.Covers(path) && (watch.Mask & change) != NodeChange.None && !_notified.Contains((at, path, change))
                && cluster.Model.Tree.History(path).At(at).Visibility == Visibility.Open)
                throw new ViolationException("W1", $"client {number} saw {new Zxid(zxid)} before the event for {change} of {path} at {new Zxid(at)}");
        }
    }
}
