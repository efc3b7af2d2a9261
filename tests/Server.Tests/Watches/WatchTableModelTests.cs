using Coordination.Protocol;
using Coordination.Server.Tree;
using Coordination.Server.Watches;

namespace Coordination.Server.Tests.Watches;

public sealed class WatchTableModelTests
{
    private static readonly string[] Paths = ["/", "/a", "/a/b", "/a/b/c", "/a/c", "/b", "/ä", "/ä/b"];

    private readonly WatchTable _table = new();
    private readonly Listener[] _listeners = [.. Enumerable.Range(0, 7).Select(static _ => new Listener())];
    private readonly Dictionary<(Listener Who, string Path), WatchModes> _data = [];
    private readonly Dictionary<(Listener Who, string Path), WatchModes> _child = [];

    [Theory]
    [InlineData(11)]
    [InlineData(12)]
    [InlineData(13)]
    [InlineData(14)]
    public void Every_watcher_receives_the_same_events_as_in_a_reference_model(int seed)
    {
        var random = new Random(seed);
        for (int step = 0; step < 4_000; step++)
        {
            Listener watcher = _listeners[random.Next(_listeners.Length)];
            string path = Paths[random.Next(Paths.Length)];
            switch (random.Next(12))
            {
                case < 5:
                    Add(watcher, path, random.Next(4));
                    break;
                case 5:
                    Remove(watcher, path, (WatcherType)(random.Next(5) + 1));
                    break;
                case 6 when random.Next(4) == 0:
                    Forget(watcher);
                    break;
                default:
                    Change(path, random.Next(3));
                    break;
            }

            Assert.Equal(_data.Count + _child.Count, _table.Count);
            Assert.Equal(_data.Keys.Select(static key => key.Path).Distinct().Count(), _table.DataPathCount);
            Assert.Equal(
                _data.Keys.Where(key => key.Who == watcher).Select(static key => key.Path).Order(StringComparer.Ordinal),
                _table.DataEntriesOf(watcher).Select(entry => _table.DataPathAt(entry, watcher)!).Order(StringComparer.Ordinal));
        }
    }

    [Fact]
    public void Watchers_of_one_path_are_notified_in_registration_order()
    {
        var received = new List<Listener>();
        foreach (Listener listener in _listeners)
        {
            listener.OnEvent = received.Add;
            _table.AddData(listener, "/a");
        }

        _table.RemoveAll(_listeners[2]);
        _table.AddData(_listeners[2], "/a");
        _table.DataChanged("/a", AclTable.OpenList, 1);
        Assert.Equal([_listeners[0], _listeners[1], .. _listeners[3..], _listeners[2]], received);
        Assert.Equal(0, _table.Count);
    }

    [Fact]
    public void Cost_per_watch_stays_constant_with_many_watchers_or_many_paths()
    {
        // With this many watchers, a quadratic algorithm would take minutes.
        Listener[] watchers = [.. Enumerable.Range(0, 200_000).Select(static _ => new Listener())];
        foreach (Listener listener in watchers)
            _table.AddData(listener, "/a");
        for (int i = 0; i < 200_000; i++)
            _table.AddChild(watchers[0], $"/c/{i}");
        for (int i = 0; i < 100_000; i++)
            Assert.True(_table.Remove(watchers[0], $"/c/{i}", WatcherType.Children));
        foreach (Listener listener in watchers)
            _table.RemoveAll(listener);
        Assert.Equal(0, _table.Count);
    }

    private void Add(Listener watcher, string path, int kind)
    {
        switch (kind)
        {
            case 0:
                _table.AddData(watcher, path);
                AddTo(_data, watcher, path, WatchModes.Standard);
                break;
            case 1:
                _table.AddChild(watcher, path);
                AddTo(_child, watcher, path, WatchModes.Standard);
                break;
            case 2:
                _table.AddPersistent(watcher, path);
                AddTo(_data, watcher, path, WatchModes.Persistent);
                AddTo(_child, watcher, path, WatchModes.Persistent);
                break;
            default:
                _table.AddRecursive(watcher, path);
                AddTo(_data, watcher, path, WatchModes.PersistentRecursive);
                break;
        }
    }

    private void Remove(Listener watcher, string path, WatcherType type)
    {
        const WatchModes All = WatchModes.Standard | WatchModes.Persistent | WatchModes.PersistentRecursive;
        (WatchModes data, WatchModes child) = type switch
        {
            WatcherType.Children => (WatchModes.None, WatchModes.Standard),
            WatcherType.Data => (WatchModes.Standard, WatchModes.None),
            WatcherType.Any => (All, All),
            WatcherType.Persistent => (WatchModes.Persistent, WatchModes.Persistent),
            _ => (WatchModes.PersistentRecursive, WatchModes.None),
        };
        bool expected = TakeFrom(_data, watcher, path, data) | TakeFrom(_child, watcher, path, child);
        Assert.Equal(expected, _table.Contains(watcher, path, type));
        Assert.Equal(expected, _table.Remove(watcher, path, type));
        Assert.False(_table.Contains(watcher, path, type));
    }

    private void Forget(Listener watcher)
    {
        _table.RemoveAll(watcher);
        foreach (string path in Paths)
        {
            _data.Remove((watcher, path));
            _child.Remove((watcher, path));
        }
    }

    private void Change(string path, int kind)
    {
        string parent = path.LastIndexOf('/') is > 0 and var slash ? path[..slash] : "/";
        foreach (Listener listener in _listeners)
            listener.Events.Clear();
        Dictionary<Listener, List<string>> expected = _listeners.ToDictionary(static l => l, static _ => new List<string>());
        switch (kind)
        {
            case 0:
                Predict(expected, [(_data, path)], path, WatchEventType.NodeDataChanged);
                _table.DataChanged(path, AclTable.OpenList, 1);
                break;
            case 1:
                Predict(expected, [(_data, path)], path, WatchEventType.NodeCreated);
                Predict(expected, [(_child, parent)], parent, WatchEventType.NodeChildrenChanged);
                _table.Created(path, AclTable.OpenList, parent, AclTable.OpenList, 1);
                break;
            default:
                Predict(expected, [(_data, path), (_child, path)], path, WatchEventType.NodeDeleted);
                Predict(expected, [(_child, parent)], parent, WatchEventType.NodeChildrenChanged);
                _table.Deleted(path, AclTable.OpenList, parent, AclTable.OpenList, 1);
                break;
        }

        foreach (Listener listener in _listeners)
            Assert.Equal(expected[listener], listener.Events);
    }

    private void Predict(
        Dictionary<Listener, List<string>> expected,
        (Dictionary<(Listener, string), WatchModes> Table, string Path)[] tables,
        string path,
        WatchEventType type)
    {
        foreach (Listener watcher in _listeners)
        {
            bool isNotified = false;
            foreach (var (table, watched) in tables)
            {
                isNotified |= table.ContainsKey((watcher, watched));
                isNotified |= ReferenceEquals(table, _data) && Ancestors(watched).Any(
                    above => (table.GetValueOrDefault((watcher, above)) & WatchModes.PersistentRecursive) != WatchModes.None);
                TakeFrom(table, watcher, watched, WatchModes.Standard);
            }

            if (isNotified)
                expected[watcher].Add($"{type} {path}");
        }
    }

    private static IEnumerable<string> Ancestors(string path)
    {
        while (path.Length > 1)
        {
            path = path.LastIndexOf('/') is > 0 and var slash ? path[..slash] : "/";
            yield return path;
        }
    }

    private static void AddTo(Dictionary<(Listener, string), WatchModes> table, Listener watcher, string path, WatchModes mode) =>
        table[(watcher, path)] = table.GetValueOrDefault((watcher, path)) | mode;

    private static bool TakeFrom(Dictionary<(Listener, string), WatchModes> table, Listener watcher, string path, WatchModes modes)
    {
        if (!table.TryGetValue((watcher, path), out WatchModes held) || (held & modes) == WatchModes.None)
            return false;

        if ((held & ~modes) == WatchModes.None)
            table.Remove((watcher, path));
        else
            table[(watcher, path)] = held & ~modes;
        return true;
    }

    private sealed class Listener : Watcher
    {
        public List<string> Events { get; } = [];

        public Action<Listener>? OnEvent { get; set; }

        public override void Notify(WatchEventType type, string path, long zxid)
        {
            Events.Add($"{type} {path}");
            OnEvent?.Invoke(this);
        }

        public override bool MayRead(Acl[] acl) => true;
    }
}
