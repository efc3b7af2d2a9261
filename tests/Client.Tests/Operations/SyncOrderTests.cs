using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>No write is sent behind an unanswered sync, and syncs that wait together cost one.</summary>
public sealed class SyncOrderTests : IAsyncDisposable
{
    private readonly ScriptedServer _server = new();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_write_waits_in_the_client_for_an_earlier_sync_but_a_read_does_not()
    {
        await using CoordinationClient client = NewClient();
        Task calls = Task.WhenAll(SyncAsync(client), client.ExistsAsync("/x", Cancellation).AsTask(), DeleteAsync(client));
        using (ScriptedServer.Peer lost = await _server.AcceptSessionAsync())
        {
            await lost.ExpectAsync(OpCode.Sync);
            await lost.ExpectAsync(OpCode.Exists);
        }

        // A delete that had been sent on the lost connection would have an unknown outcome.
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await AnswerTogetherAsync(peer, OpCode.Sync, OpCode.Exists);
        await AnswerTogetherAsync(peer, OpCode.Delete);
        await calls.WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_sync_covers_the_syncs_that_were_called_before_it_was_sent_and_no_later_one()
    {
        await using CoordinationClient client = NewClient();
        Task calls = Task.WhenAll(SyncAsync(client), DeleteAsync(client), SyncAsync(client), DeleteAsync(client));
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        int first = await peer.ExpectAsync(OpCode.Sync);
        Task later = SyncAsync(client);
        await peer.ReplyAsync(first, new SyncResponse("/x"));

        await AnswerTogetherAsync(peer, OpCode.Delete, OpCode.Exists, OpCode.Delete, OpCode.Sync);
        await Task.WhenAll(calls, later).WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_rejected_sync_covers_nothing()
    {
        await using CoordinationClient client = NewClient();
        Task rejected = SyncAsync(client);
        Task calls = Task.WhenAll(DeleteAsync(client), SyncAsync(client));
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Sync), ErrorCode.NotReadOnly);

        await AnswerTogetherAsync(peer, OpCode.Delete, OpCode.Sync);
        await Assert.ThrowsAsync<CoordinationException>(() => rejected);
        await calls.WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_sync_covers_nothing_on_the_next_connection()
    {
        await using CoordinationClient client = NewClient();
        Task calls = Task.WhenAll(SyncAsync(client), DeleteAsync(client), SyncAsync(client));
        using (ScriptedServer.Peer lost = await _server.AcceptSessionAsync())
        {
            await AnswerTogetherAsync(lost, OpCode.Sync);
            await AnswerTogetherAsync(lost, OpCode.Delete);
            await lost.ExpectAsync(OpCode.Exists);
        }

        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();
        await AnswerTogetherAsync(peer, OpCode.Sync);
        await calls.WaitAsync(Hang.Limit, Cancellation);
    }

    private static Task SyncAsync(CoordinationClient client) => client.SyncAsync("/x", Cancellation).AsTask();

    private static Task<bool> DeleteAsync(CoordinationClient client) => client.DeleteAsync("/x", null, null, Cancellation).AsTask();

    /// <summary>Receives all the requests before it answers the first.</summary>
    private static async Task AnswerTogetherAsync(ScriptedServer.Peer peer, params OpCode[] types)
    {
        List<int> xids = [];
        foreach (OpCode type in types)
            xids.Add(await peer.ExpectAsync(type));
        foreach ((int xid, OpCode type) in xids.Zip(types))
        {
            await (type switch
            {
                OpCode.Sync => peer.ReplyAsync(xid, new SyncResponse("/x")),
                OpCode.Exists => peer.ReplyAsync(xid, new ExistsResponse(default)),
                _ => peer.ReplyAsync(xid, ErrorCode.Ok),
            });
        }
    }

    private CoordinationClient NewClient() => TestClient.From(new() { ConnectionString = _server.ConnectionString });
}
