using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A session that is handed over takes nothing along that nobody could remove.</summary>
public sealed class DetachTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Who_holds_the_session_at_the_last_moment_keeps_it()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using ScriptedServer.Peer peer = await ConnectAsync(client, server);
        using BusySession busy = await BusySession.OfAsync(client);

        Task<SessionTicket?> detaching = busy.Loop.DetachAsync();
        using IDisposable hold = client.HoldSession();
        busy.GoOn();

        await Assert.ThrowsAsync<InvalidOperationException>(() => detaching.WaitAsync(Hang.Limit, Cancellation));
        Task<ZnodeStat?> reading = client.ExistsAsync("/x", Cancellation).AsTask();
        RequestHeader header;
        while ((header = (await peer.ReadRequestAsync()).Header).Type != OpCode.Exists)
            await peer.ReplyAsync(header.Xid, ErrorCode.BadVersion);
        await peer.ReplyAsync(header.Xid, ErrorCode.NoNode);
        Assert.Null(await reading);
    }

    [Fact]
    public async Task What_is_asked_for_behind_the_end_is_not_sent()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using ScriptedServer.Peer peer = await ConnectAsync(client, server);
        using BusySession busy = await BusySession.OfAsync(client);

        Task<SessionTicket?> detaching = busy.Loop.DetachAsync();
        Task creating = client.CreateAsync("/x", cancellationToken: Cancellation).AsTask();
        busy.GoOn();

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

    /// <summary>Keeps the session's thread in its turn, so that what comes meanwhile meets in the next one.</summary>
    private sealed class BusySession : IDisposable
    {
        private readonly ManualResetEventSlim _goOn = new();

        public required SessionLoop Loop { get; init; }

        public static async Task<BusySession> OfAsync(CoordinationClient client)
        {
            var busy = new BusySession { Loop = (await client.OperationsAsync(Cancellation)).Loop };
            var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            busy.Loop.Post(() =>
            {
                began.SetResult();
                busy._goOn.Wait(Hang.Limit);
            });
            await began.Task;
            return busy;
        }

        public void GoOn() => _goOn.Set();

        // The session's thread may still wake from it.
        public void Dispose() => GoOn();
    }
}
