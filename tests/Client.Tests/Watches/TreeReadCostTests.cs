using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class TreeReadCostTests : IAsyncDisposable
{
    private static readonly ZnodeStat Stat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    private readonly ScriptedServer _server = new();
    private readonly CoordinationClient _client;

    public TreeReadCostTests() => _client = TestClient.Create(_server.ConnectionString);

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Changed_znodes_are_read_in_one_round_trip_and_reported_in_order()
    {
        using var changes = new Recorder<TreeChange>(_client.ObserveTree("/x", new() { MaxDepth = 1 }));
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.Ok);
        int list = await ExpectAsync(peer, OpCode.GetChildren2, "/x");
        foreach (string path in (string[])["/x/c", "/x/a", "/x/b"])
            await NotifyAsync(peer, WatchEventType.NodeCreated, path);
        await peer.ReplyAsync(list, new GetChildren2Response([], Stat));
        await RespondWithDataAsync(peer, "/x");
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized);

        int a = await ExpectAsync(peer, OpCode.GetData, "/x/a");
        int b = await ExpectAsync(peer, OpCode.GetData, "/x/b");
        int c = await ExpectAsync(peer, OpCode.GetData, "/x/c");
        await peer.ReplyAsync(a, new GetDataResponse([], Stat));
        await peer.ReplyAsync(b, ErrorCode.NoAuth);
        await peer.ReplyAsync(c, new GetDataResponse([], Stat));

        Assert.Equal("/x/a", (await changes.NextAsync()).Path.Value);
        Assert.Equal("/x/c", (await changes.NextAsync()).Path.Value);
    }

    [Fact]
    public async Task Without_recursive_watches_only_the_changed_child_is_read()
    {
        using var changes = new Recorder<TreeChange>(_client.ObserveTree("/x", new() { MaxDepth = 1 }));
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.Unimplemented);
        await RespondToRootAsync(peer, ["a"]);
        await RespondWithDataAsync(peer, "/x/a");
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized);

        await NotifyAsync(peer, WatchEventType.NodeChildrenChanged, "/x");
        await RespondToRootAsync(peer, ["a", "b"]);
        await RespondWithDataAsync(peer, "/x/b");
        TreeChange created = await changes.NextAsync();
        Assert.Equal((TreeChangeKind.Created, "/x/b"), (created.Kind, created.Path.Value));

        await NotifyAsync(peer, WatchEventType.NodeDeleted, "/x/a");
        await peer.ReplyAsync(await ExpectAsync(peer, OpCode.GetData, "/x/a"), ErrorCode.NoNode);
        await peer.ReplyAsync(await ExpectAsync(peer, OpCode.Exists, "/x/a"), ErrorCode.NoNode);
        TreeChange deleted = await changes.NextAsync();
        Assert.Equal((TreeChangeKind.Deleted, "/x/a"), (deleted.Kind, deleted.Path.Value));
        await ExpectAsync(peer, OpCode.RemoveWatches, "/x/a");
    }

    private static Task NotifyAsync(ScriptedServer.Peer peer, WatchEventType type, string path) =>
        peer.ReplyAsync(WellKnownXid.Notification, new WatcherEvent(type, EventState.SyncConnected, path), zxid: -1);

    private static async Task RespondToRootAsync(ScriptedServer.Peer peer, string[] children)
    {
        await peer.ReplyAsync(await ExpectAsync(peer, OpCode.GetChildren2, "/x"), new GetChildren2Response(children, Stat));
        await RespondWithDataAsync(peer, "/x");
    }

    private static async Task RespondWithDataAsync(ScriptedServer.Peer peer, string path) =>
        await peer.ReplyAsync(await ExpectAsync(peer, OpCode.GetData, path), new GetDataResponse([], Stat));

    // All these request types can be parsed as a GetDataRequest, because each starts with a path and has at least one more byte.
    private static async Task<int> ExpectAsync(ScriptedServer.Peer peer, OpCode type, string path)
    {
        (RequestHeader header, byte[] body) = await peer.ReadRequestAsync().WaitAsync(Hang.Limit);
        Assert.Equal((type, path), (header.Type, ScriptedServer.Peer.Parse<GetDataRequest>(body).Path));
        return header.Xid;
    }
}
