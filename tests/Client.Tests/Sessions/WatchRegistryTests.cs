using Coordination.Protocol;

namespace Coordination.Client.Tests;

/// <summary>Tests which listeners receive an event, and which watches are restored after a reconnect.</summary>
public sealed class WatchRegistryTests
{
    private readonly WatchRegistry _registry = new();

    [Fact]
    public void A_path_with_a_recursive_watch_never_gets_a_one_shot_watch()
    {
        var znode = new Listener();
        var tree = new Listener();
        _registry.Add(WatchKind.Data, "/a", znode);
        _registry.Add(WatchKind.Recursive, "/a", tree);
        Assert.True(_registry.MayArm("/a"));
        Assert.False(_registry.Armed(WatchKind.Data, "/a", absent: false));

        _registry.RecursiveSent("/a");

        Assert.False(_registry.MayArm("/a"));
        Assert.True(_registry.MayArm("/a/b"));
        SetWatches2 batch = Assert.Single(_registry.Batches(9));
        Assert.Empty(batch.Data!);
        Assert.Equal(["/a"], batch.PersistentRecursive!);
        _registry.Dispatch(new(WatchEventType.NodeDataChanged, EventState.SyncConnected, "/a"));
        Assert.Equal(["NodeDataChanged /a"], znode.Received);
        Assert.True(_registry.Remove(WatchKind.Recursive, "/a", tree));
        Assert.Equal(["NodeDataChanged /a", "disarmed"], znode.Received);
        Assert.True(_registry.MayArm("/a"));
    }

    /// <summary>On ZooKeeper 3.6 to 3.8, removing a data watch also removes the connection's recursive watch on that path.</summary>
    [Fact]
    public void A_data_watch_is_not_removed_while_a_recursive_watch_on_its_path_is_being_added()
    {
        var znode = new Listener();
        _registry.Add(WatchKind.Data, "/a", znode);
        _registry.Armed(WatchKind.Data, "/a", absent: false);
        _registry.Suspended();
        _registry.Add(WatchKind.Recursive, "/a", new Listener());

        Assert.False(_registry.Remove(WatchKind.Data, "/a", znode));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_one_shot_watch_without_listeners_is_left_on_the_server_if_its_path_has_a_recursive_watch(bool ofChildren)
    {
        WatchKind kind = ofChildren ? WatchKind.Children : WatchKind.Data;
        var znode = new Listener();
        _registry.Add(kind, "/a", znode);
        _registry.Add(WatchKind.Recursive, "/a", new Listener());
        _registry.Remove(kind, "/a", znode);
        _registry.RecursiveSent("/a");

        Assert.False(_registry.Armed(kind, "/a", absent: false));
    }

    [Fact]
    public void A_child_created_under_a_recursive_watch_notifies_children_listeners()
    {
        var children = new Listener();
        _registry.Add(WatchKind.Children, "/a", children);
        _registry.Add(WatchKind.Recursive, "/a", new Listener());
        _registry.RecursiveSent("/a");

        _registry.Dispatch(new(WatchEventType.NodeCreated, EventState.SyncConnected, "/a/b"));
        _registry.Dispatch(new(WatchEventType.NodeDataChanged, EventState.SyncConnected, "/a/b"));
        _registry.Dispatch(new(WatchEventType.NodeCreated, EventState.SyncConnected, "/a/b/c"));

        Assert.Equal(["NodeChildrenChanged /a"], children.Received);
    }

    /// <summary>
    /// The client repeats AddWatch for a watch that no server has accepted yet. It must not use SetWatches2, because an old server would
    /// close the connection, and the client would never learn that recursive watches are unsupported.
    /// </summary>
    [Fact]
    public void A_recursive_watch_is_restored_on_reconnect_only_if_a_server_had_accepted_it()
    {
        _registry.Add(WatchKind.Recursive, "/a", new Listener());
        Assert.True(_registry.RecursiveSent("/a"));
        _registry.Suspended();
        Assert.Empty(_registry.Batches(0));

        Assert.True(_registry.RecursiveSent("/a"));
        _registry.RecursiveAccepted("/a");
        _registry.Suspended();
        Assert.Equal(["/a"], Assert.Single(_registry.Batches(0)).PersistentRecursive!);
    }

    [Fact]
    public void A_watch_that_has_fired_is_not_restored()
    {
        _registry.Add(WatchKind.Data, "/a", new Listener());
        _registry.Armed(WatchKind.Data, "/a", absent: true);
        Assert.Equal(["/a"], Assert.Single(_registry.Batches(0)).Exist!);

        _registry.Dispatch(new(WatchEventType.NodeCreated, EventState.SyncConnected, "/a"));

        Assert.Empty(_registry.Batches(0));
    }

    [Fact]
    public void Watches_are_restored_once_each_in_batches_of_at_most_128_KiB()
    {
        string[] paths = [.. Enumerable.Range(0, 5000).Select(i => $"/{new string('x', 90)}/{i:D8}")];
        foreach (string path in paths)
        {
            _registry.Add(WatchKind.Data, path, new Listener());
            _registry.Armed(WatchKind.Data, path, absent: false);
        }

        IReadOnlyList<SetWatches2> batches = _registry.Batches(3);

        Assert.Equal(4, batches.Count);
        Assert.All(batches, batch => Assert.InRange(batch.Data!.Sum(path => path.Length), 1, 128 * 1024));
        Assert.All(batches, batch => Assert.Equal(3, batch.RelativeZxid));
        Assert.Equal(paths, batches.SelectMany(batch => batch.Data!));
    }

    [Fact]
    public void Removing_the_last_listener_removes_the_servers_watch()
    {
        var first = new Listener();
        var second = new Listener();
        _registry.Add(WatchKind.Data, "/a", first);
        _registry.Add(WatchKind.Data, "/a", second);
        _registry.Armed(WatchKind.Data, "/a", absent: false);

        Assert.False(_registry.Remove(WatchKind.Data, "/a", first));
        Assert.True(_registry.Remove(WatchKind.Data, "/a", second));
        Assert.True(_registry.Armed(WatchKind.Data, "/a", absent: false));
        Assert.Equal(0, _registry.Count);
    }

    [Theory]
    [InlineData("h", "h:2181", "")]
    [InlineData("h1:1, h2/app/x/", "h1:1|h2:2181", "/app/x")]
    [InlineData("[::1]:3,[fe80::1],::1", "[::1]:3|[fe80::1]:2181|[::1]:2181", "")]
    public void A_connection_string_is_parsed_into_servers_and_a_chroot(string text, string servers, string chroot)
    {
        ServerList list = ServerList.Parse(text);

        Assert.Equal(servers, string.Join('|', list.Servers));
        Assert.Equal(chroot, list.Chroot);
    }

    [Fact]
    public void The_server_list_is_replaced_from_the_ensembles_configuration()
    {
        ServerList list = ServerList.Parse("old:2181/app");
        QuorumConfiguration full = QuorumConfiguration.Parse(
            "server.1=10.0.0.1:2888:3888:participant;0.0.0.0:2181\nserver.2=h2:2888:3888:observer;front:2182\nversion=5");
        QuorumConfiguration partial = QuorumConfiguration.Parse("server.1=10.0.0.1:2888:3888:participant\nversion=5");

        list.Replace(EnsembleServers.Of(full)!, new Random(1));

        Assert.Null(EnsembleServers.Of(partial));
        Assert.Null(EnsembleServers.Of(full, tls: true));
        Assert.Equal(["10.0.0.1:2181", "front:2182"], list.Servers.Select(static server => server.ToString()).Order(StringComparer.Ordinal));
        Assert.Equal("/app", list.Chroot);
    }

    [Fact]
    public void A_server_list_that_prefers_local_servers_tries_them_first_on_every_reconnect()
    {
        ServerList list = ServerList.Parse($"10.255.0.1,elsewhere.example,{Environment.MachineName}.example:1,[::1]:2", new Random(1), localFirst: true);
        ServerAddress[] first = [list.Next(), list.Next(), list.Next()];
        list.BeginSearch();

        Assert.Equal([1, 2], first[..2].Select(static server => server.Port).Order());
        Assert.Equal(first[0], list.Next());
    }

    [Theory]
    [InlineData("")]
    [InlineData("/app")]
    [InlineData("h:0")]
    [InlineData("h:65536")]
    [InlineData("h:x")]
    [InlineData(":1")]
    [InlineData("[h]:1")]
    [InlineData("h/a//b")]
    public void An_invalid_connection_string_is_rejected(string text) => Assert.Throws<FormatException>(() => ServerList.Parse(text));

    private sealed class Listener : IWatchListener
    {
        public List<string> Received { get; } = [];

        public void OnEvent(WatchEventType type, string path) => Received.Add($"{type} {path}");

        public void OnSuspended() => Received.Add("suspended");

        public void OnReconnected() => Received.Add("reconnected");

        public void OnDisarmed() => Received.Add("disarmed");
    }
}
