using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Detaching a session must leave no pending work that the resuming client could not clean up.</summary>
public sealed class DetachTests
{
    [Fact]
    public async Task DetachAsync_fails_if_HoldSession_is_called_while_the_detach_is_queued()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using ScriptedServer.Peer peer = await ConnectAsync(client, server);
        using BusySession busy = await BusySession.OfAsync(client);

        Task<SessionTicket?> detaching = busy.Loop.DetachAsync();
        using IDisposable hold = client.HoldSession();
        busy.Resume();

        await Assert.ThrowsAsync<InvalidOperationException>(() => detaching.WaitAsync(Hang.Limit, Cancellation));
        Task<ZnodeStat?> reading = client.ExistsAsync("/x", Cancellation).AsTask();
        RequestHeader header;
        while ((header = (await peer.ReadRequestAsync()).Header).Type != OpCode.Exists)
            await peer.ReplyAsync(header.Xid, ErrorCode.BadVersion);
        await peer.ReplyAsync(header.Xid, ErrorCode.NoNode);
        Assert.Null(await reading);
    }

    [Fact]
    public async Task A_request_made_after_the_detach_is_not_sent()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using ScriptedServer.Peer peer = await ConnectAsync(client, server);
        using BusySession busy = await BusySession.OfAsync(client);

        Task<SessionTicket?> detaching = busy.Loop.DetachAsync();
        Task creating = client.CreateAsync("/x", cancellationToken: Cancellation).AsTask();
        busy.Resume();

        Assert.Equal(77, (await detaching)!.Id);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => creating);
        await Assert.ThrowsAsync<EndOfStreamException>(peer.ReadRequestAsync);
    }

    private static async Task<ScriptedServer.Peer> ConnectAsync(CoordinationClient client, ScriptedServer server)
    {
        Task connecting = client.ConnectAsync(Cancellation).AsTask();
        ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await connecting;
        return peer;
    }

    /// <summary>Blocks the I/O thread, so that all work queued in the meantime is processed in one loop iteration.</summary>
    private sealed class BusySession : IDisposable
    {
        private readonly ManualResetEventSlim _resume = new();

        public required SessionLoop Loop { get; init; }

        public static async Task<BusySession> OfAsync(CoordinationClient client)
        {
            var busy = new BusySession { Loop = (await client.OperationsAsync(Cancellation)).Loop };
            var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            busy.Loop.Post(() =>
            {
                began.SetResult();
                busy._resume.Wait(Hang.Limit);
            });
            await began.Task;
            return busy;
        }

        public void Resume() => _resume.Set();

        // The event is not disposed, because the I/O thread may still be waking from it.
        public void Dispose() => Resume();
    }
}
