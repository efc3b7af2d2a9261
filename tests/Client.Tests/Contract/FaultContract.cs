using System.Buffers.Binary;
using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>The client's behavior under network faults, tested against every kind of server.</summary>
public abstract class FaultContract(CoordinationServerFixture server) : IAsyncLifetime
{
    /// <summary>
    /// The timeout for sessions that a test expects to expire. Other sessions use a longer one, to survive a busy machine.
    /// </summary>
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(10);

    /// <summary>The clients' fake clock, or null if the server runs in real time.</summary>
    private readonly ObservedTimeProvider? _clock = server.NewClock();

    private FaultProxy _proxy = null!;
    private CoordinationClient _client = null!;
    private CoordinationClient _other = null!;

    public async ValueTask InitializeAsync()
    {
        _proxy = FaultProxy.Start(server.ConnectionString);
        _client = await ConnectAsync(Long);
        _other = server.Connect();
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _other.DisposeAsync();
        await _proxy.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task A_create_whose_response_is_lost_is_applied_once_and_throws_OutcomeUnknownException()
    {
        ZnodePath path = NewPath();
        _ = CutAtReplyTo(OpCode.Create2);

        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await _client.CreateAsync(path, cancellationToken: Cancellation));

        Assert.NotNull(await _client.TryGetAsync(path, Cancellation));
    }

    [Fact]
    public async Task A_read_whose_response_is_lost_is_sent_again_in_the_same_session()
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, "x"u8.ToArray(), cancellationToken: Cancellation);
        long session = _client.Session.Id;
        Task cut = CutAtReplyTo(OpCode.GetData);

        Znode? znode = await _client.TryGetAsync(path, Cancellation);

        Assert.True(cut.IsCompleted);
        Assert.Equal("x", Encoding.UTF8.GetString(znode!.Data.Span));
        Assert.Equal(session, _client.Session.Id);
    }

    [Fact]
    public async Task A_version_checked_write_that_never_arrived_is_sent_again()
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        CutAtRequest(OpCode.SetData);

        ZnodeStat stat = await _client.SetAsync(path, "x"u8.ToArray(), 0, Cancellation);

        Assert.Equal(1, stat.Version);
    }

    [Fact]
    public async Task A_version_checked_write_whose_response_is_lost_is_applied_once_and_has_an_unknown_outcome()
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        _ = CutAtReplyTo(OpCode.SetData);

        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await _client.SetAsync(path, "x"u8.ToArray(), 0, Cancellation));

        Assert.Equal(1, (await _client.ExistsAsync(path, Cancellation))!.Value.Version);
    }

    [Theory]
    [InlineData(OpCode.Delete)]
    [InlineData(OpCode.SetData)]
    [InlineData(OpCode.SetAcl)]
    public async Task A_version_checked_write_whose_response_is_lost_spares_a_recreated_znode(OpCode type)
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        Task cut = CutAtReplyTo(type);
        _proxy.RefusesConnections = true;
        Task writing = type switch
        {
            OpCode.Delete => _client.DeleteAsync(path, 0, cancellationToken: Cancellation).AsTask(),
            OpCode.SetData => _client.SetAsync(path, "x"u8.ToArray(), 0, Cancellation).AsTask(),
            _ => _client.SetAclAsync(path, Acl.Open, 0, Cancellation).AsTask(),
        };

        await cut.WaitAsync(Hang.Limit, Cancellation);
        await _other.DeleteAsync(path, cancellationToken: Cancellation);
        Znode recreated = await _other.CreateAsync(path, cancellationToken: Cancellation);
        _proxy.RefusesConnections = false;

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing);
        Assert.Equal(recreated.Stat, await _client.ExistsAsync(path, Cancellation));
    }

    [Fact]
    public async Task A_version_checked_write_that_is_the_first_request_and_never_arrived_is_sent_again()
    {
        ZnodePath path = NewPath();
        await _other.CreateAsync(path, cancellationToken: Cancellation);
        CutAtRequest(OpCode.SetData);

        Assert.Equal(1, (await _client.SetAsync(path, default, 0, Cancellation)).Version);
    }

    [Fact]
    public async Task A_version_checked_write_that_is_the_first_request_spares_a_recreated_znode()
    {
        ZnodePath path = NewPath();
        await _other.CreateAsync(path, cancellationToken: Cancellation);
        Task cut = CutAtReplyTo(OpCode.Delete);
        _proxy.RefusesConnections = true;
        Task deleting = _client.DeleteAsync(path, 0, cancellationToken: Cancellation).AsTask();

        await cut.WaitAsync(Hang.Limit, Cancellation);
        await _other.SyncAsync(path, Cancellation);
        await _other.CreateAsync(path, cancellationToken: Cancellation);
        _proxy.RefusesConnections = false;

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => deleting);
        Assert.NotNull(await _client.ExistsAsync(path, Cancellation));
    }

    [Theory]
    [InlineData(OpCode.SetData)]
    [InlineData(OpCode.Delete)]
    public async Task A_busy_clients_version_checked_write_that_never_arrived_is_sent_again(OpCode type)
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        int requests = 0;
        _proxy.Filter = frame => frame.Direction == FrameDirection.ToClient || ++requests > 2 ? FrameVerdict.Forward
            : requests == 1 ? FrameVerdict.Drop : FrameVerdict.Cut;

        Task writing = type == OpCode.Delete
            ? _client.DeleteAsync(path, 0, cancellationToken: Cancellation).AsTask()
            : _client.SetAsync(path, default, 0, Cancellation).AsTask();
        Task later = _client.CreateAsync(NewPath(), cancellationToken: Cancellation).AsTask();

        await writing;
        await Record.ExceptionAsync(() => later);
        Assert.Equal(type == OpCode.Delete ? null : 1, (await _client.ExistsAsync(path, Cancellation))?.Version);
    }

    [Theory]
    [InlineData("versioned set")]
    [InlineData("canceled set")]
    [InlineData("set")]
    [InlineData("transaction")]
    [InlineData("delete of the child")]
    public async Task A_rejected_write_whose_response_is_lost_is_not_resent_after_a_later_write_was_applied(string later)
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        await _client.CreateAsync(path / "child", cancellationToken: Cancellation);
        using var cancel = new CancellationTokenSource();
        var cut = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int replies = 0;
        _proxy.RefusesConnections = true;
        _proxy.Filter = frame => frame.Direction == FrameDirection.ToServer || cut.Task.IsCompleted || IsPingReply(frame) ? FrameVerdict.Forward
            : ++replies == 2 && cut.TrySetResult() ? FrameVerdict.Cut : FrameVerdict.Drop;

        // Only the later write makes the server accept the first one.
        Task rejected = later == "delete of the child"
            ? _client.DeleteAsync(path, 0, cancellationToken: Cancellation).AsTask()
            : _client.SetAsync(path, "first"u8.ToArray(), 1, Cancellation).AsTask();
        Task applied = later switch
        {
            "versioned set" or "canceled set" => _client.SetAsync(path, default, 0, cancel.Token).AsTask(),
            "set" => _client.SetAsync(path, default, cancellationToken: Cancellation).AsTask(),
            "transaction" => _client.BeginTransaction().Set(path, default).TryCommitAsync(Cancellation).AsTask(),
            _ => _client.DeleteAsync(path / "child", 0, cancellationToken: Cancellation).AsTask(),
        };
        await cut.Task.WaitAsync(Hang.Limit, Cancellation);
        if (later == "canceled set")
            await cancel.CancelAsync();
        _proxy.RefusesConnections = false;

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => rejected);
        Assert.True(await Record.ExceptionAsync(() => applied) is OutcomeUnknownException or OperationCanceledException);
        Assert.Equal(0, (await _client.ExistsAsync(path, Cancellation))?.DataLength);

        static bool IsPingReply(in ProxiedFrame frame) => BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span) == WellKnownXid.Ping;
    }

    [Fact]
    public async Task A_recursive_delete_whose_response_is_lost_spares_a_recreated_subtree()
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        Task cut = CutAtReplyTo(OpCode.Delete);
        _proxy.RefusesConnections = true;
        Task<bool> deleting = _client.DeleteRecursiveAsync(path, Cancellation).AsTask();

        await cut.WaitAsync(Hang.Limit, Cancellation);
        await _other.CreateAsync(path / "new", default, new() { CreateParents = true }, Cancellation);
        _proxy.RefusesConnections = false;

        Assert.True(await deleting);
        Assert.NotNull(await _client.ExistsAsync(path / "new", Cancellation));
    }

    [Fact]
    public async Task Dependent_writes_that_never_arrived_are_all_resent_in_order_and_before_later_calls()
    {
        const int Writes = 200;
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        var cut = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _proxy.Filter = frame => frame.Direction == FrameDirection.ToClient || cut.Task.IsCompleted ? FrameVerdict.Forward
            : OpCodeOf(frame) == OpCode.Delete && cut.TrySetResult() ? FrameVerdict.Cut : FrameVerdict.Drop;

        Task[] setting = [.. Enumerable.Range(0, Writes).Select(version => _client.SetAsync(path, default, version, Cancellation).AsTask())];
        Task securing = _client.SetAclAsync(path, Acl.Open, 0, Cancellation).AsTask();
        Task<ZnodeStat?> between = _client.ExistsAsync(path, Cancellation).AsTask();
        Task<bool> deleting = _client.DeleteAsync(path, Writes, cancellationToken: Cancellation).AsTask();
        await cut.Task.WaitAsync(Hang.Limit, Cancellation);

        Assert.Null(await _client.ExistsAsync(path, Cancellation));
        await Task.WhenAll([.. setting, securing]);
        Assert.True(await between is { Version: Writes, Aversion: 1 });
        Assert.True(await deleting);
    }

    [Fact]
    public async Task A_create_with_SurviveLostReply_finds_its_znode_after_a_lost_response()
    {
        ZnodePath parent = NewPath();
        await _client.CreateAsync(parent, cancellationToken: Cancellation);
        Task cut = CutAtReplyTo(OpCode.Create2);

        Znode created = await _client.CreateAsync(parent / "lock-", default, Protected, Cancellation);

        Assert.True(cut.IsCompleted);
        Assert.Equal([created.Path.Name], (await _client.GetChildrenAsync(parent, Cancellation)).Names);
        Assert.Equal(_client.Session.Id, created.Stat.EphemeralOwner);
    }

    [Fact]
    public async Task A_cancelled_create_with_SurviveLostReply_leaves_no_znode()
    {
        ZnodePath parent = NewPath();
        await _client.CreateAsync(parent, cancellationToken: Cancellation);
        using var cancellation = new CancellationTokenSource();
        var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _proxy.Filter = frame =>
        {
            if (frame.Direction == FrameDirection.ToServer && OpCodeOf(frame) == OpCode.Create2)
            {
                _proxy.BlackHole(FrameDirection.ToClient);
                sent.TrySetResult();
            }

            return FrameVerdict.Forward;
        };

        Task<Znode> creating = _client.CreateAsync(parent / "lock-", default, Protected, cancellation.Token).AsTask();
        await sent.Task.WaitAsync(Hang.Limit, Cancellation);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => creating);
        _proxy.Filter = null;
        using var children = new Recorder<ChildrenView>(_other.ObserveChildren(parent));
        _proxy.Heal();

        await Eventually.HoldsAsync(
            () => _client.PendingGuaranteedDeletes == 0, () => $"{_client.PendingGuaranteedDeletes} deletes are pending");
        await children.UntilAsync(view => view.Current is { Names.Count: 0 });
        await _other.SyncAsync(parent, Cancellation);
        Assert.Empty((await _other.GetChildrenAsync(parent, Cancellation)).Names);
    }

    [Fact]
    public async Task A_guaranteed_delete_completes_despite_an_outage_and_a_cancellation()
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, cancellationToken: Cancellation);
        using var cancellation = new CancellationTokenSource();
        _proxy.RefusesConnections = true;
        _proxy.CutAll();

        Task<bool> deleting = _client.DeleteAsync(path, null, new() { Guaranteed = true }, cancellation.Token).AsTask();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => deleting);
        Assert.Equal(1, _client.PendingGuaranteedDeletes);
        _proxy.RefusesConnections = false;

        await _other.WaitUntilDeletedAsync(path, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        await Eventually.HoldsAsync(
            () => _client.PendingGuaranteedDeletes == 0, () => $"{_client.PendingGuaranteedDeletes} deletes are pending");
    }

    /// <summary>
    /// The original znode is removed either by the delete itself, whose response is lost, or by session expiry while the delete waits for a
    /// connection.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_guaranteed_delete_does_not_delete_a_new_znode_with_the_same_name(bool sessionEnds)
    {
        ZnodePath path = NewPath();
        await using CoordinationClient client = await ConnectAsync(sessionEnds ? Short : Long, _clock);
        await client.CreateAsync(path, default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        Task gone = sessionEnds ? Task.CompletedTask : CutAtReplyTo(OpCode.Delete);
        _proxy.RefusesConnections = true;
        if (sessionEnds)
            _proxy.CutAll();

        Task<bool> deleting = client.DeleteAsync(path, null, new() { Guaranteed = true }, Cancellation).AsTask();
        if (sessionEnds)
            Advance(Short * 1.5);
        await gone.WaitAsync(Hang.Limit, Cancellation);
        await _other.WaitUntilDeletedAsync(path, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        Znode foreign = await _other.CreateAsync(path, cancellationToken: Cancellation);
        _proxy.RefusesConnections = false;

        Assert.True(await deleting.WaitAsync(Hang.Limit, Cancellation));
        Assert.Equal(foreign.Stat.Czxid, (await _other.ExistsAsync(path, Cancellation))?.Czxid);
    }

    [Fact]
    public async Task The_first_call_of_a_client_can_be_a_guaranteed_delete()
    {
        ZnodePath path = NewPath();
        await _other.CreateAsync(path, cancellationToken: Cancellation);
        await using CoordinationClient fresh = server.Connect();

        Assert.True(await fresh.DeleteAsync(path, null, new() { Guaranteed = true }, Cancellation));
        Assert.False(await fresh.DeleteAsync(path, null, new() { Guaranteed = true }, Cancellation));
        Assert.Null(await fresh.ExistsAsync(path, Cancellation));
    }

    [Fact]
    public async Task Detaching_waits_for_pending_guaranteed_deletes()
    {
        ZnodePath path = NewPath();
        await _client.CreateAsync(path, default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        CutAtRequest(OpCode.Delete);

        Task<bool> deleting = _client.DeleteAsync(path, null, new() { Guaranteed = true }, Cancellation).AsTask();
        SessionTicket? ticket = await _client.DetachAsync();

        Assert.NotNull(ticket);
        Assert.True(await deleting);
        await _other.SyncAsync(path, Cancellation);
        Assert.Null(await _other.ExistsAsync(path, Cancellation));
    }

    [Fact]
    public async Task With_HoldSession_the_client_declares_its_session_lost_before_the_server_deletes_its_ephemeral_znode()
    {
        ZnodePath path = NewPath();
        await using CoordinationClient client = await ConnectAsync(Short, _clock);
        using IDisposable hold = client.HoldSession();
        await client.CreateAsync(path, default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        SessionInfo session = client.Session;
        Task<bool> lostFirst = IsLostOnceDeletedAsync();

        _proxy.BlackHole();
        Advance(Short - TimeSpan.FromMilliseconds(1));
        await Eventually.HoldsAsync(() => session.Lost.IsCancellationRequested, static () => "the session is not lost");
        Advance(Short / 2);

        Assert.True(await lostFirst.WaitAsync(Hang.Limit, Cancellation), "The znode was deleted before the lost token fired.");
        Assert.Equal(TimeSpan.Zero, session.SafeFor);
        _proxy.Heal();
        SessionInfo next = await client.ConnectAsync(Cancellation);
        Assert.NotEqual(session.Id, next.Id);
        Assert.False(next.Lost.IsCancellationRequested);

        // Check the session's Lost token directly after the deletion, because a callback could be delayed by the thread pool.
        async Task<bool> IsLostOnceDeletedAsync()
        {
            await _other.WaitUntilDeletedAsync(path, Cancellation);
            return session.Lost.IsCancellationRequested;
        }
    }

    [Fact]
    public async Task Once_the_client_has_declared_its_session_lost_it_closes_the_session_instead_of_continuing_to_use_it()
    {
        ZnodePath path = NewPath();
        await using CoordinationClient client = await ConnectAsync(Short, _clock);
        await client.CreateAsync(path, default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        SessionInfo session = client.Session;
        using var states = new Recorder<SessionChange>(client.SessionChanges);

        _proxy.BlackHole(FrameDirection.ToClient);
        _clock?.Advance(Short);
        await states.UntilAsync(change => change.State == SessionState.Lost);
        _proxy.Heal();
        SessionChange connected = await states.UntilAsync(change => change.State == SessionState.Connected && change.Session.Id != session.Id);

        Assert.True(session.Lost.IsCancellationRequested);
        await client.SyncAsync(path, Cancellation);
        Assert.Null(await client.ExistsAsync(path, Cancellation));
        Assert.Equal(connected.Session.Id, client.Session.Id);
    }

    [Fact]
    public async Task With_HoldSession_heartbeats_keep_an_idle_session_from_being_declared_lost()
    {
        const int Probes = 5;
        await using CoordinationClient client = await ConnectAsync(TimeSpan.FromSeconds(6), _clock);
        using IDisposable hold = client.HoldSession();
        CancellationToken lost = client.Session.Lost;
        TimeSpan atFirst = client.Session.SafeFor;
        TimeProvider time = _clock ?? TimeProvider.System;
        long start = time.GetTimestamp();
        int probes = 0;
        var enough = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _proxy.Filter = frame =>
        {
            if (frame.Direction == FrameDirection.ToServer && OpCodeOf(frame) == OpCode.Multi && Interlocked.Increment(ref probes) == Probes)
                enough.TrySetResult();
            return FrameVerdict.Forward;
        };

        for (int i = 0; _clock is not null && i < Probes; i++)
        {
            Advance(client.Session.Timeout / 5);
            await Eventually.HoldsAsync(() => client.Session.SafeFor == atFirst, static () => "the deadline has not moved");
        }

        await enough.Task.WaitAsync(Hang.Limit, Cancellation);

        // The client sends five heartbeats per session timeout. Without them, it would declare the session lost after 75% of the timeout.
        Assert.False(lost.IsCancellationRequested);
        Assert.True(time.GetElapsedTime(start) > atFirst, "The first deadline has not passed yet.");
        Assert.InRange(client.Session.SafeFor, TimeSpan.FromMilliseconds(1), client.Session.Timeout * 0.75);
    }

    [Fact]
    public async Task A_call_without_a_connection_times_out_and_names_the_servers_tried()
    {
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = TestClient.Create(_proxy.ConnectionString, static o => o.OperationTimeout = ClientInternals.Instant, clock);
        _proxy.RefusesConnections = true;
        Task reading = client.TryGetAsync("/x", Cancellation).AsTask();
        await client.WaitForProblemAsync(_proxy.ConnectionString);

        var error = await Assert.ThrowsAsync<ConnectionUnavailableException>(() => clock.AdvanceUntilAsync(reading, ClientInternals.Instant));

        Assert.Contains(_proxy.ConnectionString, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_servers_watches_are_removed_when_the_last_subscriber_leaves()
    {
        ZnodePath root = NewPath();
        await _client.CreateAsync(root / "a", default, new() { CreateParents = true }, Cancellation);
        var znode = new Recorder<ZnodeView>(_client.Observe(root));
        var absent = new Recorder<ZnodeView>(_client.Observe(root / "none"));
        var children = new Recorder<ChildrenView>(_client.ObserveChildren(root));
        var tree = new Recorder<TreeChange>(_client.ObserveTree(root / "a"));
        using var cancellation = new CancellationTokenSource();
        Task deletion = _client.WaitUntilDeletedAsync(root, cancellation.Token).AsTask();
        await znode.NextAsync();
        await absent.NextAsync();
        await children.NextAsync();
        await tree.UntilAsync(change => change.Kind == TreeChangeKind.Initialized);
        Assert.True(await server.CountWatchesAsync() >= 4);

        znode.Dispose();
        absent.Dispose();
        children.Dispose();
        tree.Dispose();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => deletion);

        await Eventually.HoldsAsync(async () => await server.CountWatchesAsync() == 0, () => "the server still holds watches");
    }

    private async Task<CoordinationClient> ConnectAsync(TimeSpan sessionTimeout, ObservedTimeProvider? clock = null)
    {
        var client = server.ClientOf(_proxy.ConnectionString, o => o.SessionTimeout = sessionTimeout, clock);
        await client.ConnectAsync(Cancellation);
        return client;
    }

    private void Advance(TimeSpan time)
    {
        _clock?.Advance(time);
        server.Advance(time);
    }

    private static CreateOptions Protected => new() { Kind = CreateKind.EphemeralSequential, SurviveLostReply = true };

    private static ZnodePath NewPath() => "/" + Guid.NewGuid().ToString("N");

    // A handshake frame has no opcode, but is safe to read here: this offset holds the high half of a zxid, which is zero in these tests
    // and so matches no request type.
    private static OpCode OpCodeOf(in ProxiedFrame frame) => (OpCode)BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[4..]);

    private void CutAtRequest(OpCode type)
    {
        int cut = 0;
        _proxy.Filter = frame => frame.Direction == FrameDirection.ToServer && OpCodeOf(frame) == type && Interlocked.Exchange(ref cut, 1) == 0
            ? FrameVerdict.Cut
            : FrameVerdict.Forward;
    }

    private Task CutAtReplyTo(OpCode type)
    {
        var cut = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int xid = 0;
        _proxy.Filter = frame =>
        {
            if (frame.Direction == FrameDirection.ToServer && Volatile.Read(ref xid) == 0 && OpCodeOf(frame) == type)
                Volatile.Write(ref xid, BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span));
            else if (frame.Direction == FrameDirection.ToClient && Volatile.Read(ref xid) > 0
                && BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span) == xid)
            {
                Volatile.Write(ref xid, -100);
                cut.TrySetResult();
                return FrameVerdict.Cut;
            }

            return FrameVerdict.Forward;
        };
        return cut.Task;
    }
}

public sealed class EmbeddedFaultContract(EmbeddedServerFixture server) : FaultContract(server), IClassFixture<EmbeddedServerFixture>;
