using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests writes that the server rejects, for example because its disk is full or it has lost its quorum.</summary>
public sealed class RefusedWriteTests
{
    private static readonly ZnodeStat SomeStat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly ObservedTimeProvider _clock = new();

    [Fact]
    public async Task A_rejected_guaranteed_delete_throws_and_retries_in_the_background()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = WithManualPauses(server);
        using ScriptedServer.Peer peer = await ConnectAndReadStatAsync(server, client);

        Task<bool> deleting = client.DeleteAsync("/x", null, Guaranteed, Cancellation).AsTask();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Delete), ErrorCode.NotReadOnly);
        CoordinationException rejection = await Assert.ThrowsAsync<CoordinationException>(() => deleting.WaitAsync(Hang.Limit, Cancellation));

        Assert.Equal(ErrorCode.NotReadOnly, rejection.Code);
        Assert.Equal(1, client.PendingGuaranteedDeletes);

        // A server without a quorum also rejects the sync that precedes the retry.
        await _clock.AdvanceToTimerAsync(RetryPause);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Sync), ErrorCode.NotReadOnly);
        await _clock.AdvanceToTimerAsync(RetryPause);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Sync), new SyncResponse("/x"));
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), new ExistsResponse(SomeStat));
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Delete), ErrorCode.Ok);
        await Eventually.HoldsAsync(() => client.PendingGuaranteedDeletes == 0, static () => "the delete is still pending");
    }

    /// <summary>A znode created before the rejection is deleted. A znode created after it is kept, even if this session owns it.</summary>
    [Theory]
    [InlineData(9, 77, false)]
    [InlineData(4, 0, true)]
    public async Task The_retry_of_a_rejected_guaranteed_delete_does_not_delete_a_znode_created_after_the_rejection(
        long created, long owner, bool isDeleted)
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = WithManualPauses(server);
        using ScriptedServer.Peer peer = await ConnectAndReadStatAsync(server, client);
        Task<bool> deleting = client.DeleteAsync("/x", null, Guaranteed, Cancellation).AsTask();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Delete), ErrorCode.NotReadOnly, zxid: 5);
        await Assert.ThrowsAsync<CoordinationException>(() => deleting.WaitAsync(Hang.Limit, Cancellation));

        await _clock.AdvanceToTimerAsync(RetryPause);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Sync), new SyncResponse("/x"), zxid: 9);
        await peer.ReplyAsync(
            await peer.ExpectAsync(OpCode.Exists), new ExistsResponse(SomeStat with { Czxid = created, EphemeralOwner = owner }), zxid: 9);
        if (isDeleted)
            await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Delete), ErrorCode.Ok, zxid: 10);

        await Eventually.HoldsAsync(() => client.PendingGuaranteedDeletes == 0, static () => "the delete is still pending");
    }

    /// <summary>The version alone cannot identify the znode, because a recreated znode can have the same version.</summary>
    [Fact]
    public async Task A_guaranteed_delete_checks_the_czxid_before_a_retry_even_if_it_has_a_version()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        ScriptedServer.Peer first = await ConnectAndReadStatAsync(server, client);
        Task<bool> deleting = client.DeleteAsync("/x", 0, Guaranteed, Cancellation).AsTask();
        await first.ExpectAsync(OpCode.Delete);
        first.Dispose();

        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 60_000);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Sync), new SyncResponse("/x"), zxid: 900);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), new ExistsResponse(SomeStat with { Czxid = 900 }), zxid: 900);

        Assert.True(await deleting.WaitAsync(Hang.Limit, Cancellation));
    }

    [Fact]
    public async Task Repeatedly_rejected_guaranteed_deletes_of_a_znode_leave_only_one_pending_retry()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = WithManualPauses(server);
        using ScriptedServer.Peer peer = await ConnectAndReadStatAsync(server, client);
        Task refusing = RefuseAllAsync(peer);
        for (int i = 0; i < 3; i++)
        {
            Task<bool> deleting = client.DeleteAsync("/x", null, Guaranteed, Cancellation).AsTask();
            await Assert.ThrowsAsync<CoordinationException>(() => deleting.WaitAsync(Hang.Limit, Cancellation));
        }

        await _clock.AdvanceToTimerAsync(RetryPause, timers: 3);
        await Eventually.HoldsAsync(
            () => client.PendingGuaranteedDeletes == 1, () => $"{client.PendingGuaranteedDeletes} deletes are pending");
        await client.DisposeAsync();
        await refusing;
    }

    /// <summary>After a detach, the client that resumes the session would not know about the pending delete.</summary>
    [Fact]
    public async Task A_session_is_not_detached_while_the_server_rejects_its_guaranteed_deletes()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, clock: _clock);
        Task<bool> deleting = client.DeleteAsync("/x", null, Guaranteed, Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 4_000);
        Task refusing = RefuseAllAsync(peer);
        await Assert.ThrowsAsync<CoordinationException>(() => deleting.WaitAsync(Hang.Limit, Cancellation));

        Task detaching = client.DetachAsync().AsTask();
        await _clock.WaitForTimerAsync(client.Session.Timeout);
        for (int i = 0; i < 4; i++)
        {
            // Send a request after each step, so that the session stays alive. Even an error response is enough.
            _clock.Advance(client.Session.Timeout / 4);
            await Assert.ThrowsAsync<CoordinationException>(async () => await client.ExistsAsync("/x", Cancellation));
        }

        await Assert.ThrowsAsync<InvalidOperationException>(() => detaching.WaitAsync(Hang.Limit, Cancellation));

        Assert.False(client.Session.Lost.IsCancellationRequested);
        await client.DisposeAsync();
        await refusing;
    }

    [Fact]
    public async Task A_create_fails_with_access_denied_if_the_client_may_not_create_its_chroot()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString + "/app");
        Task<Znode> creating = client.CreateAsync("/x", cancellationToken: Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Create2), ErrorCode.NoNode);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Create2), ErrorCode.NoAuth);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), ErrorCode.NoNode);

        await Assert.ThrowsAsync<AccessDeniedException>(() => creating.WaitAsync(Hang.Limit, Cancellation));
    }

    private CoordinationClient WithManualPauses(ScriptedServer server) =>
        TestClient.From(new() { ConnectionString = server.ConnectionString }, clock: _clock, pauses: _clock);

    /// <summary>Connects a client and lets it read the stat of <c>/x</c>.</summary>
    private static async Task<ScriptedServer.Peer> ConnectAndReadStatAsync(ScriptedServer server, CoordinationClient client)
    {
        Task<ZnodeStat?> looking = client.ExistsAsync("/x", Cancellation).AsTask();
        ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: 60_000);
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), new ExistsResponse(SomeStat));
        await looking;
        return peer;
    }

    private static async Task RefuseAllAsync(ScriptedServer.Peer peer)
    {
        RequestHeader header;
        do
        {
            (header, _) = await peer.ReadRequestAsync();
            await peer.ReplyAsync(header.Xid, header.Type == OpCode.CloseSession ? ErrorCode.Ok : ErrorCode.NotReadOnly);
        }
        while (header.Type != OpCode.CloseSession);
        peer.Dispose();
    }
}
