using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class PipelinedSyncTests : IAsyncDisposable
{
    private readonly ScriptedServer _server = new();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    /// <summary>The server orders a session's requests, so a read sees what its sync promises only if it is sent after that sync.</summary>
    [Fact]
    public async Task Syncs_writes_and_reads_are_sent_in_order_without_waiting_for_a_response()
    {
        await using CoordinationClient client = TestClient.From(new() { ConnectionString = _server.ConnectionString });
        Task calls = Task.WhenAll(
            client.SyncAsync("/x", Cancellation).AsTask(),
            client.DeleteAsync("/x", null, null, Cancellation).AsTask(),
            client.SyncAsync("/x", Cancellation).AsTask(),
            client.ExistsAsync("/x", Cancellation).AsTask());
        using ScriptedServer.Peer peer = await _server.AcceptSessionAsync();

        int first = await peer.ExpectAsync(OpCode.Sync);
        int write = await peer.ExpectAsync(OpCode.Delete);
        int second = await peer.ExpectAsync(OpCode.Sync);
        int read = await peer.ExpectAsync(OpCode.Exists);

        await peer.ReplyAsync(first, new SyncResponse("/x"));
        await peer.ReplyAsync(write, ErrorCode.Ok);
        await peer.ReplyAsync(second, new SyncResponse("/x"));
        await peer.ReplyAsync(read, ErrorCode.NoNode);
        await calls.WaitAsync(Hang.Limit, Cancellation);
    }
}
