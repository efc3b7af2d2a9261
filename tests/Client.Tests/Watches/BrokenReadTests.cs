using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests watch streams whose read is interrupted by a disconnect or a concurrent change.</summary>
public sealed class BrokenReadTests
{
    private static readonly ZnodeStat Stat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    [Fact]
    public async Task Observe_reports_Suspended_at_once_when_the_connection_breaks_during_a_read()
    {
        await using var server = new ScriptedServer();
        using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using var views = new Recorder<ZnodeView>(client.Observe("/x"));
        ScriptedServer.Peer first = await server.AcceptSessionAsync();
        await first.ReplyAsync(await first.ExpectAsync(OpCode.GetData), new GetDataResponse([], Stat));
        await views.NextAsync();

        await ChangeAndBreakAsync(first);

        await views.UntilAsync(static view => view.Freshness == Freshness.Suspended);
    }

    [Fact]
    public async Task ObserveTree_reports_Suspended_at_once_when_the_connection_breaks_during_a_read()
    {
        await using var server = new ScriptedServer();
        using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/x", new() { MaxDepth = 0 }));
        ScriptedServer.Peer first = await server.AcceptSessionAsync();
        await first.ReplyAsync(await first.ExpectAsync(OpCode.AddWatch), ErrorCode.Ok);
        await first.ReplyAsync(await first.ExpectAsync(OpCode.GetData), new GetDataResponse([], Stat));
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized);

        await ChangeAndBreakAsync(first);

        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Suspended);
    }

    /// <summary>On a server without recursive watches, a getChildren that fails with NoNode leaves no child watch.</summary>
    [Fact]
    public async Task A_tree_watch_lists_the_children_again_if_its_root_was_created_during_the_initial_read()
    {
        await using var server = new ScriptedServer();
        using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/x", new() { MaxDepth = 1 }));
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.AddWatch), ErrorCode.Unimplemented);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.GetChildren2), ErrorCode.NoNode);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.GetData), new GetDataResponse([], Stat));

        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.GetChildren2), new GetChildren2Response(["child"], Stat));
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.GetData), new GetDataResponse([], Stat));

        await changes.UntilAsync(static change => change.Path == "/x/child");
    }

    /// <summary>Breaks the connection during a read. The next connection stays in the listen backlog and gets no response.</summary>
    private static async Task ChangeAndBreakAsync(ScriptedServer.Peer peer)
    {
        await peer.ReplyAsync(WellKnownXid.Notification, new WatcherEvent(WatchEventType.NodeDataChanged, EventState.SyncConnected, "/x"), zxid: -1);
        await peer.ExpectAsync(OpCode.GetData);
        peer.Dispose();
    }
}
