using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests how the client handles unusual server behavior, with every response scripted by the test.</summary>
public sealed class ScriptedServerTests
{
    private static readonly ZnodeStat SomeStat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    private readonly ObservedTimeProvider _clock = new();

    [Fact]
    public async Task An_out_of_order_reply_closes_the_connection_and_the_read_is_sent_again()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<Znode?> reading = client.TryGetAsync("/x", Cancellation).AsTask();

        using ScriptedServer.Peer first = await server.AcceptSessionAsync();
        (RequestHeader header, _) = await first.ReadRequestAsync();
        await first.ReplyAsync(header.Xid + 1, new GetDataResponse([1], SomeStat), zxid: 40);
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        (header, _) = await second.ReadRequestAsync();
        await second.ReplyAsync(header.Xid, new GetDataResponse([2], SomeStat));

        Assert.Equal([2], (await reading)!.Data.ToArray());
        Assert.Equal(77, second.Handshake.SessionId);
        Assert.Equal(0, second.Handshake.LastZxidSeen);
    }

    [Theory]
    [InlineData("ffffffff")]
    [InlineData("7fffffff00000000")]
    [InlineData("00000004deadbeef")]
    [InlineData("00000010ffffffff0000000000000000")]
    public async Task A_malformed_frame_closes_the_connection_and_the_read_is_sent_again(string hex)
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<Znode?> reading = client.TryGetAsync("/x", Cancellation).AsTask();

        using ScriptedServer.Peer first = await server.AcceptSessionAsync();
        await first.ReadRequestAsync();
        await first.WriteRawAsync(Convert.FromHexString(hex.Length < 32 ? hex : hex + "00000000"));
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        (RequestHeader header, _) = await second.ReadRequestAsync();
        await second.ReplyAsync(header.Xid, ErrorCode.NoNode);

        Assert.Null(await reading);
    }

    [Fact]
    public async Task If_the_server_refuses_to_resume_a_session_the_client_opens_a_new_one_and_still_sends_its_last_zxid()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<ZnodeStat?> reading = client.ExistsAsync("/x", Cancellation).AsTask();
        ScriptedServer.Peer first = await server.AcceptSessionAsync(id: 77);
        (RequestHeader header, _) = await first.ReadRequestAsync();
        await first.ReplyAsync(header.Xid, ErrorCode.NoNode, zxid: 42);
        await reading;
        SessionInfo old = client.Session;

        first.Dispose();
        using ScriptedServer.Peer refusing = await server.AcceptSessionAsync(id: 0, timeout: 0);
        using ScriptedServer.Peer granting = await server.AcceptSessionAsync(id: 78);
        SessionInfo next = await client.ConnectAsync(Cancellation);

        Assert.Equal(77, refusing.Handshake.SessionId);
        Assert.Equal(0, granting.Handshake.SessionId);
        Assert.Equal(42, granting.Handshake.LastZxidSeen);
        Assert.True(old.Lost.IsCancellationRequested);
        Assert.Equal(78, next.Id);
        Assert.False(next.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task The_sessions_Lost_token_is_canceled_before_the_server_receives_the_close_request()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        SessionInfo session = await connecting;
        using IDisposable hold = client.HoldSession();

        client.Dispose();
        while ((await peer.ReadRequestAsync()).Header.Type != OpCode.CloseSession)
        {
            // Ignore any heartbeat that precedes the close request.
        }

        Assert.True(session.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_closing_client_ends_although_the_server_keeps_the_connection_open()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await connecting;

        Task closing = client.DisposeAsync().AsTask();
        RequestHeader header;
        do
        {
            header = (await peer.ReadRequestAsync()).Header;
            await peer.ReplyAsync(header.Xid, ErrorCode.Ok);
        }
        while (header.Type != OpCode.CloseSession);

        await closing.WaitAsync(Hang.Limit, Cancellation);
        Assert.Equal(SessionState.Closed, client.State);
    }

    /// <summary>A server without a quorum accepts only new sessions, and only read-only ones.</summary>
    [Fact]
    public async Task With_AllowReadOnly_the_client_connects_to_a_read_only_server_even_if_it_cannot_close_its_lost_session()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.AllowReadOnly = true, _clock);
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        using (await server.AcceptSessionAsync(timeout: 1_000))
            _clock.Advance((await connecting).Timeout);

        using ScriptedServer.Peer peer = await RejectUntilReadOnlyAsync(server).WaitAsync(Hang.Limit, Cancellation);
        await peer.WriteAsync(new ConnectResponse(0, 10_000, 78, new byte[16], true));

        Assert.Equal(78, (await client.ConnectAsync(Cancellation)).Id);
    }

    /// <summary>
    /// Servers also reject handshakes during a brief election, so the lost session may still exist. The client must close it, which deletes
    /// its ephemeral znodes, before a new session creates new ones.
    /// </summary>
    [Fact]
    public async Task A_client_that_asks_for_a_read_only_session_but_gets_a_writable_one_first_closes_its_lost_session()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.AllowReadOnly = true, _clock);
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        using (await server.AcceptSessionAsync(timeout: 1_000))
            _clock.Advance((await connecting).Timeout);

        using ScriptedServer.Peer peer = await RejectUntilReadOnlyAsync(server).WaitAsync(Hang.Limit, Cancellation);
        await peer.WriteAsync(new ConnectResponse(0, 10_000, 78, new byte[16], false));
        using ScriptedServer.Peer closing = await server.AcceptSessionAsync(id: 77);
        (RequestHeader close, _) = await closing.ReadRequestAsync();
        await closing.ReplyAsync(close.Xid, ErrorCode.Ok);
        using ScriptedServer.Peer last = await server.AcceptSessionAsync(id: 79);

        Assert.Equal((77L, OpCode.CloseSession), (closing.Handshake.SessionId, close.Type));
        Assert.Equal(0, last.Handshake.SessionId);
        Assert.Equal(79, (await client.ConnectAsync(Cancellation)).Id);
    }

    [Fact]
    public async Task A_read_is_sent_at_most_MaxSendAttempts_times()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.MaxSendAttempts = 2);
        Task<Znode?> reading = client.TryGetAsync("/x", Cancellation).AsTask();
        for (int sending = 1; sending <= 2; sending++)
        {
            using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
            Assert.Equal(OpCode.GetData, (await peer.ReadRequestAsync()).Header.Type);
            Assert.False(reading.IsCompleted);
        }

        ConnectionUnavailableException failure = await Assert.ThrowsAsync<ConnectionUnavailableException>(() => reading);
        Assert.Contains("was lost 2 time(s)", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(101)]
    public void MaxSendAttempts_out_of_range_is_rejected(int attempts) =>
        Assert.Contains(
            nameof(CoordinationOptions.MaxSendAttempts),
            Assert.Throws<ArgumentException>(() => CoordinationClient.Create("127.0.0.1", o => o.MaxSendAttempts = attempts)).Message,
            StringComparison.Ordinal);

    [Fact]
    public async Task A_reconnect_sends_credentials_then_watches_then_requests()
    {
        await using var server = new ScriptedServer();
        var options = new CoordinationOptions { ConnectionString = server.ConnectionString };
        options.Credentials.Add(CoordinationCredential.Digest("u", "p"));
        await using var client = TestClient.From(options);
        using var views = new Recorder<ZnodeView>(client.Observe("/x"));
        ScriptedServer.Peer first = await server.AcceptSessionAsync();
        (RequestHeader auth, _) = await first.ReadRequestAsync();
        await first.ReplyAsync(auth.Xid, ErrorCode.Ok, zxid: 0);
        (RequestHeader get, _) = await first.ReadRequestAsync();

        // The event arrives before the response to the read that set the watch, so the client must read again.
        await first.WriteRawAsync(ScriptedServer.Peer.Frame(
            new ReplyHeader(WellKnownXid.Notification, -1, ErrorCode.Ok),
            new WatcherEvent(WatchEventType.NodeDataChanged, EventState.SyncConnected, "/x")));
        await first.ReplyAsync(get.Xid, new GetDataResponse([1], SomeStat), zxid: 5);
        (get, _) = await first.ReadRequestAsync();
        await first.ReplyAsync(get.Xid, new GetDataResponse([2], SomeStat with { Mzxid = 5 }), zxid: 5);
        await views.UntilAsync(view => view.Current?.Data.Span[0] == 2);
        first.Dispose();
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        (auth, _) = await second.ReadRequestAsync();
        (RequestHeader set, byte[] body) = await second.ReadRequestAsync();
        (get, _) = await second.ReadRequestAsync();

        Assert.Equal(WellKnownXid.Auth, auth.Xid);
        Assert.Equal(OpCode.SetWatches, set.Type);
        var watches = ScriptedServer.Peer.Parse<SetWatches>(body);
        Assert.Equal(5, watches.RelativeZxid);
        Assert.Equal(["/x"], watches.Data!);
        Assert.Equal(OpCode.GetData, get.Type);
    }

    [Fact]
    public async Task Rejected_credentials_close_the_client()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task connecting = client.ConnectAsync(Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await connecting;
        using var views = new Recorder<ZnodeView>(client.Observe("/x"));
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, new GetDataResponse([1], SomeStat));
        await views.NextAsync();

        Task authenticating = client.AuthenticateAsync(CoordinationCredential.Digest("u", "p"), Cancellation).AsTask();
        (RequestHeader auth, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(auth.Xid, ErrorCode.AuthFailed, zxid: 0);

        await Assert.ThrowsAsync<AuthenticationFailedException>(() => authenticating);
        await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.TryGetAsync("/x", Cancellation));
        Assert.True(client.Session.Lost.IsCancellationRequested);
        Task again = client.AuthenticateAsync(CoordinationCredential.Digest("u", "other"), Cancellation).AsTask();
        await Assert.ThrowsAsync<AuthenticationFailedException>(() => again.WaitAsync(Hang.Limit, Cancellation));

        // Both existing streams and later ones fail with the same error.
        await Assert.ThrowsAsync<AuthenticationFailedException>(() => views.Completion.WaitAsync(Hang.Limit, Cancellation));
        using var late = new Recorder<TreeChange>(client.ObserveTree("/x"));
        await Assert.ThrowsAsync<AuthenticationFailedException>(() => late.Completion.WaitAsync(Hang.Limit, Cancellation));
    }

    [Fact]
    public async Task AuthenticateAsync_times_out_while_disconnected_but_the_credentials_are_sent_later()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(
            server.ConnectionString, static o => o.OperationTimeout = TimeSpan.FromMilliseconds(500), _clock);
        Task authenticating = client.AuthenticateAsync(CoordinationCredential.Digest("u", "p"), Cancellation).AsTask();

        await _clock.AdvanceToTimerAsync(client.OperationTimeout);
        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => authenticating.WaitAsync(Hang.Limit, Cancellation));

        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        Assert.Equal(WellKnownXid.Auth, (await peer.ReadRequestAsync()).Header.Xid);
    }

    [Fact]
    public async Task Repeated_credentials_are_sent_once_per_connection()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(
            server.ConnectionString, static o => o.OperationTimeout = TimeSpan.FromMilliseconds(300), _clock);
        foreach (string password in (string[])["old", "new", "new"])
        {
            var credential = CoordinationCredential.Digest("u", password);
            Task first = client.AuthenticateAsync(credential, Cancellation).AsTask();
            Task second = client.AuthenticateAsync(credential, Cancellation).AsTask();
            await _clock.AdvanceToTimerAsync(client.OperationTimeout, timers: 2);
            await Assert.ThrowsAsync<ConnectionUnavailableException>(() => first.WaitAsync(Hang.Limit, Cancellation));
            await Assert.ThrowsAsync<ConnectionUnavailableException>(() => second.WaitAsync(Hang.Limit, Cancellation));
        }

        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        foreach (string reported in (string[])["u:old", "u:new"])
        {
            (RequestHeader auth, byte[] packet) = await peer.ReadRequestAsync();
            Assert.Equal(reported, Encoding.UTF8.GetString(ScriptedServer.Peer.Parse<AuthPacket>(packet).Credentials!));
            await peer.ReplyAsync(auth.Xid, ErrorCode.Ok, zxid: 0);
        }

        Task<ZnodeStat?> reading = client.ExistsAsync("/x", Cancellation).AsTask();
        (RequestHeader next, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(next.Xid, ErrorCode.NoNode);

        Assert.Equal(OpCode.Exists, next.Type);
        Assert.Null(await reading);
    }

    [Fact]
    public async Task After_a_malformed_reply_the_client_retries_the_read_and_fails_the_pending_write()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<Znode?> reading = client.TryGetAsync("/x", Cancellation).AsTask();
        Task<ZnodeStat> writing = client.SetAsync("/y", default, cancellationToken: Cancellation).AsTask();

        using ScriptedServer.Peer first = await server.AcceptSessionAsync();
        (RequestHeader get, _) = await first.ReadRequestAsync();
        await first.ReadRequestAsync();
        await first.ReplyAsync(get.Xid, ErrorCode.Ok);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing.WaitAsync(Hang.Limit, Cancellation));

        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        (get, _) = await second.ReadRequestAsync();
        await second.ReplyAsync(get.Xid, new GetDataResponse([2], SomeStat));
        Assert.Equal([2], (await reading.WaitAsync(Hang.Limit, Cancellation))!.Data.ToArray());
    }

    /// <summary>The create fills the socket buffer, so the getChildren request after it stays unsent until the next connection.</summary>
    [Fact]
    public async Task A_failed_create_with_ListSiblings_throws_without_waiting_for_the_listing()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(
            server.ConnectionString, static o => o.MaxRequestSize = int.MaxValue);
        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        using (ScriptedServer.Peer peer = await server.AcceptSessionAsync())
        {
            await connecting;
            Task<Znode> creating = client.CreateAsync("/x/y", new byte[32 * 1024 * 1024], new() { ListSiblings = true }, Cancellation).AsTask();
            await peer.ReadBytesAsync(100);
            peer.Dispose();

            await Assert.ThrowsAsync<OutcomeUnknownException>(() => creating.WaitAsync(Hang.Limit, Cancellation));
        }
    }

    [Fact]
    public async Task ObserveTree_uses_one_watch_per_znode_on_a_server_without_recursive_watches()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/x"));
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        (RequestHeader add, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(add.Xid, ErrorCode.Unimplemented, zxid: -1);

        for (int i = 0; i < 2; i++)
        {
            (RequestHeader read, byte[] body) = await peer.ReadRequestAsync();
            Assert.True(ScriptedServer.Peer.Parse<GetDataRequest>(body).Watch);
            if (read.Type == OpCode.GetData)
                await peer.ReplyAsync(read.Xid, new GetDataResponse([], SomeStat));
            else
                await peer.ReplyAsync(read.Xid, new GetChildren2Response([], SomeStat));
        }

        Assert.Equal(OpCode.AddWatch, add.Type);
        Assert.Equal(TreeChangeKind.Created, (await changes.NextAsync()).Kind);
        Assert.Equal(TreeChangeKind.Initialized, (await changes.NextAsync()).Kind);
    }

    [Fact]
    public async Task On_an_old_server_a_failed_create_reports_the_required_server_version_and_GetMany_reads_znodes_one_by_one()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<Znode> creating = client.CreateAsync("/x", cancellationToken: Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        (RequestHeader header, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(header.Xid, ErrorCode.Unimplemented, zxid: 0);
        var error = await Assert.ThrowsAsync<ServerTooOldException>(() => creating);

        Task<IReadOnlyList<Znode?>> reading = client.GetManyAsync(["/x"], Cancellation).AsTask();
        (header, _) = await peer.ReadRequestAsync();
        Assert.Equal(OpCode.MultiRead, header.Type);
        await peer.ReplyAsync(header.Xid, ErrorCode.Unimplemented, zxid: 0);
        (header, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(header.Xid, new GetDataResponse([2], SomeStat));

        Assert.Equal(new Version(3, 5), error.MinimumVersion);
        Assert.Contains("ZooKeeper 3.5 or later", error.Message, StringComparison.Ordinal);
        Assert.Equal([2], Assert.Single(await reading)!.Data.ToArray());
    }

    [Fact]
    public async Task A_throttled_call_reports_that_it_had_no_effect()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task reading = client.TryGetAsync("/x", Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.ThrottledOp);

        var error = await Assert.ThrowsAsync<CoordinationException>(() => reading);

        Assert.Equal(ErrorCode.ThrottledOp, error.Code);
        Assert.Contains("It had no effect", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_throttled_create_with_SurviveLostReply_is_retried_after_a_delay()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.From(new() { ConnectionString = server.ConnectionString }, clock: _clock, pauses: _clock);
        Task<Znode> creating = client.CreateAsync("/x", options: new() { SurviveLostReply = true }, cancellationToken: Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        (RequestHeader first, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(first.Xid, ErrorCode.ThrottledOp);
        await _clock.AdvanceToTimerAsync(TimeSpan.FromMilliseconds(100));
        (RequestHeader second, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(second.Xid, new Create2Response("/made", SomeStat));

        Assert.Equal("/made", (await creating).Path.Value);
        Assert.Equal(first.Type, second.Type);
    }

    [Fact]
    public async Task A_credential_with_the_sasl_scheme_is_rejected_by_the_client()
    {
        await using CoordinationClient client = TestClient.Create("127.0.0.1:1");
        var sasl = new CoordinationCredential { Scheme = "sasl", Data = "ann" };

        var late = await Assert.ThrowsAsync<NotSupportedException>(async () => await client.AuthenticateAsync(sasl, Cancellation));
        var early = Assert.Throws<ArgumentException>(() => CoordinationClient.Create("h", options => options.Credentials.Add(sasl)));

        Assert.Contains("This client does not support", late.Message, StringComparison.Ordinal);
        Assert.Contains("This client does not support", early.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_subscriber_that_throws_loses_only_its_own_subscription()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        var thrown = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable bad = client.Observe("/x").Subscribe(new Throwing(thrown));
        using var good = new Recorder<ZnodeView>(client.Observe("/x"));
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        (RequestHeader get, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(get.Xid, new GetDataResponse([1], SomeStat));
        await thrown.Task;
        await good.NextAsync();

        await peer.WriteRawAsync(ScriptedServer.Peer.Frame(
            new ReplyHeader(WellKnownXid.Notification, -1, ErrorCode.Ok),
            new WatcherEvent(WatchEventType.NodeDataChanged, EventState.SyncConnected, "/x")));
        (get, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(get.Xid, new GetDataResponse([2], SomeStat with { Mzxid = 5 }));

        Assert.Equal(2, (await good.NextAsync()).Current!.Data.Span[0]);
    }

    /// <summary>Imitates servers without a quorum: closes every connection until the client asks for a new read-only session.</summary>
    private static async Task<ScriptedServer.Peer> RejectUntilReadOnlyAsync(ScriptedServer server)
    {
        while (true)
        {
            ScriptedServer.Peer next = await server.AcceptAsync();
            next.Handshake = ScriptedServer.Peer.Parse<ConnectRequest>(await next.ReadFrameAsync());
            if (next.Handshake is { SessionId: 0, ReadOnly: true })
                return next;

            next.Dispose();
        }
    }

    private sealed class Throwing(TaskCompletionSource thrown) : IObserver<ZnodeView>
    {
        public void OnNext(ZnodeView value)
        {
            thrown.SetResult();
            throw new InvalidOperationException("This subscriber is broken.");
        }

        public void OnCompleted()
        {
        }

        public void OnError(Exception error)
        {
        }
    }
}
