using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A wait for a deletion applies to the znode that the caller read, not to an earlier znode with the same path.</summary>
public sealed class DeletionWaitTests
{
    /// <summary>
    /// A barrier's znode is deleted and recreated just as a new waiter arrives. A watch set by an earlier waiter then delivers the old
    /// deletion, which must not release the new waiter.
    /// </summary>
    [Fact]
    public async Task WaitUntilDeleted_ignores_a_deletion_event_from_before_its_first_read()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task waiting = client.WaitUntilDeletedAsync("/gate", Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        (RequestHeader check, _) = await peer.ReadRequestAsync();

        await peer.WriteRawAsync(ScriptedServer.Peer.Frame(
            new ReplyHeader(WellKnownXid.Notification, -1, ErrorCode.Ok),
            new WatcherEvent(WatchEventType.NodeDeleted, EventState.SyncConnected, "/gate")));
        await peer.ReplyAsync(check.Xid, new GetDataResponse([], new(9, 9, 0, 0, 0, 0, 0, 0, 0, 0, 9)));

        (check, _) = await peer.ReadRequestAsync();
        Assert.Equal(OpCode.GetData, check.Type);
        Assert.False(waiting.IsCompleted);
        await peer.ReplyAsync(check.Xid, ErrorCode.NoNode);
        await waiting.WaitAsync(Hang.Limit, Cancellation);
    }
}
