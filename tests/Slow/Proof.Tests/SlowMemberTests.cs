using System.Buffers.Binary;
using System.Diagnostics;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>Tests in real time when a client leaves its member. Member 1 has a short heartbeat timeout, and member 3 has none.</summary>
[Collection(nameof(Exclusive))]
public sealed class SlowMemberTests : IAsyncLifetime
{
    private const int HeartbeatXid = -64;
    private static readonly TimeSpan HeartbeatTimeout = TimeSpan.FromSeconds(1);

    // With this timeout, only the detection of silence can move a client before a test gives up.
    private static readonly TimeSpan SessionTimeout = 10 * Hang.Limit;

    private EmbeddedEnsemble _ensemble = null!;
    private FaultProxy _own = null!;
    private FaultProxy _other = null!;
    private int _suspensions;

    public async ValueTask InitializeAsync()
    {
        TimeSpan[] timeouts = [HeartbeatTimeout, SessionTimeout, TimeSpan.Zero];
        _ensemble = await EmbeddedEnsemble.StartAsync(
            3,
            new() { SyncLimit = 500, MaxSessionTimeout = SessionTimeout, Configure = (id, options) => options.Ensemble.HeartbeatTimeout = timeouts[id - 1] },
            Cancellation);
        (_own, _other) = (FaultProxy.Start(_ensemble[1].ConnectionString), FaultProxy.Start(_ensemble[2].ConnectionString));
    }

    public async ValueTask DisposeAsync()
    {
        await _own.DisposeAsync();
        await _other.DisposeAsync();
        await _ensemble.DisposeAsync();
    }

    [Fact]
    public async Task A_waiter_without_a_request_in_flight_leaves_a_silent_member()
    {
        await using CoordinationClient holder = CoordinationClient.Create(_ensemble[2].ConnectionString);
        await using CoordinationClient client = await ConnectAsync(_own);
        IDistributedLockHandle held = await holder.CreateLock("/lock").AcquireAsync(Cancellation);
        Task<IDistributedLockHandle> waiting = client.CreateLock("/lock").AcquireAsync(Cancellation).AsTask();
        await Task.Delay(HeartbeatTimeout / 2, Cancellation);

        _own.BlackHole();
        await held.DisposeAsync();

        await using IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit, Cancellation);
        Assert.Equal(_other.ConnectionString, $"{client.Session.Server}");
    }

    [Fact]
    public async Task A_member_sends_heartbeats_during_a_slow_write_and_is_not_probed()
    {
        await using CoordinationClient client = await ConnectAsync(_own);
        int heartbeats = 0;
        int connections = _own.AcceptedConnections;
        _own.Filter = frame =>
        {
            if (BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span) == HeartbeatXid)
                Interlocked.Increment(ref heartbeats);
            return FrameVerdict.Forward;
        };
        await _ensemble.PauseAsync(2, Cancellation);
        await _ensemble.PauseAsync(3, Cancellation);

        await AssertStaysAsync(client, async () =>
        {
            await Eventually.HoldsAsync(() => Volatile.Read(ref heartbeats) >= 8, () => $"{heartbeats} heartbeats arrived.");
            await _ensemble.ResumeAsync(2);
            await _ensemble.ResumeAsync(3);
        });
        Assert.Equal(connections, _own.AcceptedConnections);
    }

    [Fact]
    public async Task A_client_stays_after_a_network_break_although_its_connection_recovers_last()
    {
        await using CoordinationClient client = await ConnectAsync(_own);
        _own.DelayToServer = 3.5 * HeartbeatTimeout;
        _own.BlackHole();
        _other.BlackHole();

        await AssertStaysAsync(client, async () =>
        {
            await Task.Delay(1.5 * HeartbeatTimeout, Cancellation);
            _own.DelayToServer = TimeSpan.Zero;
            _other.Heal();
            _own.Heal();
        });
    }

    [Theory]
    [InlineData("a single address")]
    [InlineData("no other member")]
    [InlineData("no heartbeats")]
    public async Task A_client_waits_for_a_silent_member_if_it_has(string reason)
    {
        await using var own = FaultProxy.Start(_ensemble[reason == "no heartbeats" ? 3 : 1].ConnectionString);
        await using CoordinationClient client = await ConnectAsync(own, knowsOther: reason != "a single address");
        _other.RefusesConnections = reason == "no other member";
        own.BlackHole();

        await AssertStaysAsync(client, async () =>
        {
            await Task.Delay(2 * HeartbeatTimeout, Cancellation);
            own.Heal();
        });
    }

    [Fact]
    public async Task A_client_stays_on_a_member_with_a_round_trip_of_200_ms()
    {
        _own.DelayToServer = _own.DelayToClient = TimeSpan.FromMilliseconds(100);
        await using CoordinationClient client = await ConnectAsync(_own);

        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < 2 * HeartbeatTimeout;)
            await AssertStaysAsync(client, static () => Task.CompletedTask);
    }

    [Fact]
    public async Task A_nearby_server_that_rejects_sessions_does_not_keep_a_client_from_a_distant_one()
    {
        _other.Filter = static _ => FrameVerdict.Cut;
        _own.DelayToClient = TimeSpan.FromMilliseconds(700);
        await using CoordinationClient client = CoordinationClient.Create($"{_own.ConnectionString},{_other.ConnectionString}");

        await client.ConnectAsync(Cancellation);

        Assert.Equal(_own.ConnectionString, $"{client.Session.Server}");
    }

    [Fact]
    public async Task A_client_that_was_paused_during_a_write_stays()
    {
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = await ConnectAsync(_own, clock: clock);
        _own.BlackHole();

        await AssertStaysAsync(client, async () =>
        {
            for (int pause = 0; pause < 8; pause++)
            {
                await Task.Delay(30, Cancellation);
                clock.Advance(2 * HeartbeatTimeout);
            }

            _own.Heal();
        });
    }

    [Fact]
    public async Task A_client_stays_during_a_long_request_and_a_long_response()
    {
        var member = System.Net.IPEndPoint.Parse(_ensemble[1].ConnectionString);
        await using var narrow = FaultProxy.Start(token => FaultProxy.ConnectAsync(member, token), static () => static async (from, to, _, token) =>
        {
            byte[] buffer = new byte[1000];
            while (await from.ReceiveAsync(buffer, token) is > 0 and int count)
            {
                await to.SendAsync(buffer.AsMemory(0, count), token);
                await Task.Delay(HeartbeatTimeout / 20, token);
            }
        });
        await using CoordinationClient client = await ConnectAsync(narrow);
        int connections = narrow.AcceptedConnections;

        await client.SetAsync("/value", new byte[30_000], cancellationToken: Cancellation);
        Assert.NotNull(await client.TryGetAsync("/value", Cancellation));

        Assert.Equal((0, connections), (_suspensions, narrow.AcceptedConnections));
    }

    private async Task AssertStaysAsync(CoordinationClient client, Func<Task> duringWrite)
    {
        await Task.WhenAll(client.SetAsync("/value", "new", cancellationToken: Cancellation).AsTask(), duringWrite());
        Assert.Equal(0, Volatile.Read(ref _suspensions));
    }

    private async Task<CoordinationClient> ConnectAsync(FaultProxy own, bool knowsOther = true, TimeProvider? clock = null)
    {
        _other.RefusesConnections = true;
        CoordinationClient client = TestClient.Create(
            knowsOther ? $"{own.ConnectionString},{_other.ConnectionString}" : own.ConnectionString,
            static options => options.SessionTimeout = SessionTimeout,
            clock ?? TimeProvider.System);
        await client.CreateAsync("/value", cancellationToken: Cancellation);
        _other.RefusesConnections = false;
        client.SessionChanges.Subscribe(change => Interlocked.Add(ref _suspensions, change.State == SessionState.Suspended ? 1 : 0));
        return client;
    }
}
