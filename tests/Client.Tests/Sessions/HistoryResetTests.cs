using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>A server restarts with older data than the client has seen, from a backup or from an empty disk.</summary>
public sealed class HistoryResetTests
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(1);

    private readonly ObservedTimeProvider _clock = new();
    private readonly FakeTimeProvider _serverClock = new();

    [Fact]
    public async Task The_application_is_notified_that_the_servers_data_was_replaced()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        await using EmbeddedServer server = await StartServerAsync(stop);
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.SessionTimeout = SessionTimeout, _clock);
        for (int i = 0; i < 20; i++)
            await client.CreateAsync($"/{i}", cancellationToken: stop);
        Assert.False(client.Session.HistoryWasReset);
        Task<SessionChange> reset = client.SessionChanges.FirstAsync(static change => change.Session.HistoryWasReset).ToTask(stop);

        await ReplaceDataAsync(server);
        await client.WaitForProblemAsync("older than");
        _clock.Advance(SessionTimeout);
        SessionChange change = await reset.WaitAsync(Hang.Limit, stop);

        Assert.Equal(SessionState.Connected, change.State);
        Assert.Equal(client.Session.Id, change.Session.Id);
        Assert.Null(await client.ExistsAsync("/1", stop));
        var check = new CoordinationHealthCheck(client);
        HealthCheckResult health = await check.CheckHealthAsync(
            new HealthCheckContext { Registration = new("coordination", check, HealthStatus.Unhealthy, tags: null) }, stop);
        Assert.Equal(HealthStatus.Healthy, health.Status);
        Assert.Contains("changes that this client saw are lost", health.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_error_names_the_likely_cause_if_a_server_has_older_data_than_the_client_has_seen()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        await using EmbeddedServer server = await StartServerAsync(stop);
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.OperationTimeout = ClientInternals.Instant, _clock);
        await client.ConnectAsync(stop);
        for (int i = 0; i < 20; i++)
            await client.CreateAsync($"/{i}", cancellationToken: stop);

        await ReplaceDataAsync(server);
        await client.WaitForProblemAsync("older than");
        Task creating = client.CreateAsync("/new", cancellationToken: stop).AsTask();
        var refused = await Assert.ThrowsAsync<ConnectionUnavailableException>(() => _clock.AdvanceUntilAsync(creating, ClientInternals.Instant));

        Assert.Contains("older than this client's last seen zxid (0x", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_was_only_unreachable_is_not_mistaken_for_one_whose_data_was_replaced()
    {
        SeenHistory seen = new(TimeSpan.FromSeconds(10));
        seen.OnResponse(42);
        seen.HandshakeDropped(TimeSpan.Zero);
        seen.HandshakeDropped(TimeSpan.FromSeconds(10));
        seen.PassFailed();
        Assert.Equal(0, seen.Offer);
        seen.HandshakeAnswered();

        Assert.False(seen.IsAheadOf(-1));
        Assert.False(seen.IsAheadOf(42));
        Assert.Equal(0, seen.ToCompare);
        Assert.False(seen.IsAheadOf(1));
    }

    /// <summary>
    /// A server whose data was replaced issues the same zxids again, so a recreated znode or a new write can have a zxid no higher than the
    /// one that the client last saw for that znode.
    /// </summary>
    [Theory]
    [InlineData(5, 200, true)]
    [InlineData(4, 200, true)]
    [InlineData(5, 100, false)]
    public void After_the_servers_data_is_replaced_a_tree_watch_reports_changes_even_if_their_zxid_has_not_increased(
        long created, long createdAt, bool isAnother)
    {
        TreeCopy copy = new();
        List<TreeChange> changes = [];
        copy.ReplaceAll(Read(5, 100, 1), static _ => { });
        copy.ReplaceAll(Read(5, 100, 1), changes.Add);
        Assert.Empty(changes);

        copy.ReplaceAll(Read(created, createdAt, 2), changes.Add);

        TreeChangeKind[] expected = isAnother ? [TreeChangeKind.Deleted, TreeChangeKind.Created] : [TreeChangeKind.Updated];
        Assert.Equal(expected, changes.Select(static change => change.Kind));
        Assert.Equal(2, changes[^1].After!.Data.Span[0]);

        static Dictionary<ZnodePath, Znode> Read(long czxid, long ctime, byte data) =>
            new() { ["/x"] = new("/x", new[] { data }, new(czxid, 5, ctime, ctime, 0, 0, 0, 0, 1, 0, czxid)) };
    }

    /// <summary>The server's clock is frozen, so repeating the steps produces an identical stat for different data.</summary>
    [Fact]
    public async Task After_the_servers_data_is_replaced_a_tree_watch_detects_a_changed_value_even_if_the_stat_is_identical()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        await using EmbeddedServer server = await StartServerAsync(stop);
        ZnodeStat before = await WriteAsync("old");

        // These sessions make the client's session id and last zxid higher than any in the replaced data.
        for (int i = 0; i < 5; i++)
        {
            await using CoordinationClient other = TestClient.Create(server.ConnectionString);
            await other.ConnectAsync(stop);
        }

        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.SessionTimeout = SessionTimeout, _clock);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/x"));
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized);

        await server.KillAsync();
        Directory.Delete(server.DataDirectory, recursive: true);
        await server.RestartAsync(stop);
        Assert.Equal(before, await WriteAsync("new"));
        await client.WaitForProblemAsync("older than");
        _clock.Advance(SessionTimeout);

        TreeChange change = await changes.UntilAsync(static change => change.Kind != TreeChangeKind.Suspended);
        Assert.Equal((TreeChangeKind.Updated, "new"), (change.Kind, change.After?.ReadText()));

        async Task<ZnodeStat> WriteAsync(string value)
        {
            await using CoordinationClient writer = TestClient.Create(server.ConnectionString);
            return (await writer.CreateAsync("/x", Encoding.UTF8.GetBytes(value), cancellationToken: stop)).Stat;
        }
    }

    /// <summary>
    /// After the server's data is replaced, the tree watch reports all differences at once. They overflow the subscriber's buffer and are
    /// merged, and the merge must not hide that the znode was recreated.
    /// </summary>
    [Fact]
    public void A_slow_tree_subscriber_sees_a_znode_with_a_reused_zxid_as_recreated()
    {
        PullObserver<TreeChange> subscriber = new();
        TreeDelivery delivery = new(bound: 1, subscriber, NullLogger.Instance, static () => { });

        delivery.Add(new(TreeChangeKind.Deleted, "/x", CreatedAt(100), null));
        delivery.Add(new(TreeChangeKind.Created, "/x", null, CreatedAt(200)));

        List<TreeChangeKind> seen = [];
        while (subscriber.TryPull(out TreeChange change, out _))
            seen.Add(change.Kind);
        Assert.Equal([TreeChangeKind.Deleted, TreeChangeKind.Created], seen);
    }

    [Fact]
    public void A_znode_subscriber_sees_a_znode_with_a_reused_zxid_as_recreated()
    {
        PullObserver<ZnodeView> subscriber = new();
        ViewDelivery<ZnodeView> delivery = new(ZnodeViewTraits.Instance, subscriber, NullLogger.Instance, static () => { });
        delivery.Show(new("/x", CreatedAt(100), Freshness.Live));
        Assert.True(subscriber.TryPull(out _, out _));

        delivery.Show(new("/x", CreatedAt(200), Freshness.Resynced));

        List<string> seen = [];
        while (subscriber.TryPull(out ZnodeView view, out _))
            seen.Add(view.Current is { } znode ? $"made at {znode.Stat.Ctime}" : "absent");
        Assert.Equal(["absent", "made at 200"], seen);
    }

    /// <summary>
    /// A czxid lower than the client's last seen zxid normally proves that the znode existed before the delete was requested. That no
    /// longer holds once the server's data has been replaced.
    /// </summary>
    [Fact]
    public async Task After_the_servers_data_is_replaced_a_guaranteed_delete_does_not_delete_a_different_znode_at_the_same_path()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        await using var server = new ScriptedServer();
        await using CoordinationClient client = NewClient(server);
        Task<bool> deleting = await BeginDeleteAsync(server, client);

        using ScriptedServer.Peer replaced = await RejectUntilResetAsync(server).WaitAsync(Hang.Limit, stop);
        await replaced.WriteAsync(new ConnectResponse(0, 60_000, 78, new byte[16], false));
        await ShowAsync(replaced, StatOf(8));

        // If the client sent the delete, it would wait for the response and this call would time out.
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => deleting.WaitAsync(Hang.Limit, stop));
    }

    /// <summary>The session survives the reset, because it is in the backup and its timeout is longer than the reconnect takes.</summary>
    [Fact]
    public async Task A_guaranteed_delete_still_deletes_its_sessions_ephemeral_znode_after_the_servers_data_is_replaced()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        await using var server = new ScriptedServer();
        await using CoordinationClient client = NewClient(server);
        Task<bool> deleting = await BeginDeleteAsync(server, client);

        using ScriptedServer.Peer replaced = await RejectUntilResetAsync(server, session: 77).WaitAsync(Hang.Limit, stop);
        await replaced.WriteAsync(new ConnectResponse(0, 60_000, 77, new byte[16], false));
        await ShowAsync(replaced, StatOf(8) with { EphemeralOwner = 77 });
        (RequestHeader delete, _) = await replaced.ReadRequestAsync();
        await replaced.ReplyAsync(delete.Xid, ErrorCode.Ok, zxid: 10);

        Assert.Equal(OpCode.Delete, delete.Type);
        Assert.True(await deleting.WaitAsync(Hang.Limit, stop));
        Assert.True(client.Session.HistoryWasReset);
    }

    /// <summary>A lock is released while the disks are full, and the operators then restore a backup that contains the session.</summary>
    [Fact]
    public async Task A_previously_rejected_guaranteed_delete_is_retried_after_the_servers_data_is_replaced()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        await using var server = new ScriptedServer();
        await using CoordinationClient client = NewClient(server);
        Task<bool> deleting = await BeginDeleteAsync(server, client, ErrorCode.NotReadOnly);
        await Assert.ThrowsAsync<CoordinationException>(() => deleting.WaitAsync(Hang.Limit, stop));

        using ScriptedServer.Peer replaced = await RejectUntilResetAsync(server, session: 77).WaitAsync(Hang.Limit, stop);
        await replaced.WriteAsync(new ConnectResponse(0, 60_000, 77, new byte[16], false));
        await ShowAsync(replaced, StatOf(8) with { EphemeralOwner = 77 });

        Assert.Equal(OpCode.Delete, (await replaced.ReadRequestAsync()).Header.Type);
    }

    private static ZnodeStat StatOf(long czxid) => new(czxid, czxid, 0, 0, 0, 0, 0, 0, 0, 0, czxid);

    private static Znode CreatedAt(long ctime) => new("/x", default, StatOf(5) with { Ctime = ctime });

    // Do not use an OS-assigned port, which the OS could give to another test while the server is down.
    private ValueTask<EmbeddedServer> StartServerAsync(CancellationToken cancellationToken) =>
        EmbeddedServer.StartAsync(new() { Port = LoopbackPort.Free(), TimeProvider = _serverClock }, cancellationToken);

    private CoordinationClient NewClient(ScriptedServer server) =>
        TestClient.Create(server.ConnectionString, static o => o.SessionTimeout = SessionTimeout, _clock);

    /// <summary>Reads a znode and starts to delete it. The connection breaks before the response, or after the given error.</summary>
    private static async Task<Task<bool>> BeginDeleteAsync(ScriptedServer server, CoordinationClient client, ErrorCode? rejection = null)
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        Task<ZnodeStat?> looking = client.ExistsAsync("/x", stop).AsTask();
        ScriptedServer.Peer first = await server.AcceptSessionAsync(id: 77, timeout: 60_000);
        await first.ReplyAsync((await first.ReadRequestAsync()).Header.Xid, new ExistsResponse(StatOf(30)), zxid: 40);
        await looking;
        Task<bool> deleting = client.DeleteAsync("/x", null, new() { Guaranteed = true }, stop).AsTask();
        (RequestHeader delete, _) = await first.ReadRequestAsync();
        if (rejection is { } error)
        {
            await first.ReplyAsync(delete.Xid, error, zxid: 40);
            await Task.WhenAny(deleting);
        }

        first.Dispose();
        return deleting;
    }

    /// <summary>Responds to the sync and exists requests that a guaranteed delete sends before a retry.</summary>
    private static async Task ShowAsync(ScriptedServer.Peer peer, ZnodeStat stat)
    {
        (RequestHeader sync, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(sync.Xid, new SyncResponse("/x"), zxid: 9);
        (RequestHeader exists, _) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(exists.Xid, new ExistsResponse(stat), zxid: 9);
        Assert.Equal((OpCode.Sync, OpCode.Exists), (sync.Type, exists.Type));
    }

    /// <summary>
    /// Imitates a server with older data, which knows only the given session. It rejects handshakes until the client offers zxid 0.
    /// </summary>
    private async Task<ScriptedServer.Peer> RejectUntilResetAsync(ScriptedServer server, long session = 0)
    {
        for (int connection = 1; ; connection++)
        {
            ScriptedServer.Peer next = await server.AcceptAsync();
            ConnectRequest handshake = ScriptedServer.Peer.Parse<ConnectRequest>(await next.ReadFrameAsync());
            if (handshake.LastZxidSeen == 0 && handshake.SessionId == session)
                return next;

            // The client has now seen the first rejected handshake. One session timeout later, it sends zxid 0 as its last seen zxid.
            if (connection == 2)
                _clock.Advance(SessionTimeout);
            if (handshake.LastZxidSeen == 0)
                await next.WriteAsync(new ConnectResponse(0, 0, 0, new byte[16], false));
            else
                next.Dispose();
        }
    }

    private async Task ReplaceDataAsync(EmbeddedServer server)
    {
        await server.KillAsync();
        Directory.Delete(server.DataDirectory, recursive: true);

        // Advance the clock, because the server derives session IDs from it.
        _serverClock.Advance(TimeSpan.FromSeconds(1));
        await server.RestartAsync(TestContext.Current.CancellationToken);
    }
}
