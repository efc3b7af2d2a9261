using System.Net;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>Most servers here wait for their clients without a limit, so a stop that ends shows that the clients have left.</summary>
public sealed class StopNoticeTests
{
    [Fact]
    public async Task Writes_that_cross_the_stop_of_a_standalone_server_succeed_in_order()
    {
        await using EmbeddedServer server = await StartAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using CoordinationClient client = Testing.TestClient.Create(proxy.ConnectionString);

        await WriteAcrossAsync(client, proxy, async () => await server.RestartAsync(Cancellation));
    }

    [Theory]
    [InlineData(EmbeddedMemberState.Leading, 1)]
    [InlineData(EmbeddedMemberState.Leading, 3)]
    [InlineData(EmbeddedMemberState.Following, 3)]
    [InlineData(EmbeddedMemberState.Observing, 3)]
    public async Task Writes_that_cross_the_stop_of_a_member_succeed_in_order(EmbeddedMemberState role, int voters)
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(voters, observers: role == EmbeddedMemberState.Observing ? 1 : 0);
        EmbeddedMember member = ensemble.Members.First(candidate => candidate.State == role);
        await using FaultProxy proxy = FaultProxy.Start(member.ConnectionString);
        await using CoordinationClient client = Testing.TestClient.Create(proxy.ConnectionString);

        await WriteAcrossAsync(client, proxy, async () =>
        {
            await ensemble.StopAsync(member.Id, Cancellation);
            await ensemble.RestartAsync(member.Id, Cancellation);
        });
    }

    [Fact]
    public async Task Clients_of_followers_and_observers_keep_writing_while_the_leader_stops()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(voters: 3, observers: 1);
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(Cancellation);
        TaskCompletionSource stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int connected = 0;
        Task writing = Task.WhenAll(ensemble.Members.Where(member => member != leader).Select(async member =>
        {
            await using CoordinationClient client = Testing.TestClient.Create(member.ConnectionString);
            long last = await WriteAsync(client);
            Interlocked.Increment(ref connected);
            while (!stopped.Task.IsCompleted)
                last = await WriteAsync(client);
            Assert.True(await WriteAsync(client) > last);
        }));
        await Eventually.HoldsAsync(() => Volatile.Read(ref connected) == 3, static () => "The clients did not connect.");

        await ensemble.StopAsync(leader.Id, Cancellation);
        stopped.SetResult();

        await writing.WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_client_that_connects_during_the_stop_sends_nothing_until_the_server_is_back()
    {
        await using EmbeddedServer server = await StartAsync();
        using RawClient lingering = await OptInAsync(server.ConnectionString);
        Assert.NotNull(await lingering.ReadFrameAsync());
        Task restart = server.RestartAsync(Cancellation).AsTask();
        Assert.True(StopNotice.Matches(await lingering.ReadFrameAsync()));

        using RawClient probe = await RawClient.DialAsync(IPEndPoint.Parse(server.ConnectionString));
        await probe.SendBytesAsync(ServingProbe.Question.ToArray());
        probe.HalfClose();
        Assert.Equal(ServingProbe.NotServing, Assert.Single(await probe.ReadToEndAsync()));

        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        Task rejected = SeeAsync(proxy, static frame => frame.Number == 1 && StopNotice.Matches(frame.Body.Span));
        await using CoordinationClient client = Testing.TestClient.Create(proxy.ConnectionString);
        Task<long> write = WriteAsync(client);
        await rejected;
        Assert.Equal(0, client.Session.Id);

        lingering.HalfClose();
        await Task.WhenAll(restart, write).WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task A_handshake_in_progress_gets_its_response_and_then_the_notice()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(voters: 2, observers: 0);
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(Cancellation);
        EmbeddedMember follower = ensemble.Members.Single(member => member != leader);
        using RawClient early = await OptInAsync(follower.ConnectionString);
        Assert.NotNull(await early.ReadFrameAsync());
        await ensemble.PauseAsync(leader.Id, Cancellation);
        using RawClient late = await OptInAsync(follower.ConnectionString);
        await Eventually.HoldsAsync(
            async () => (await follower.GetFiguresAsync(Cancellation)).Connections == 2, static () => "The handshake did not arrive.");

        Task stop = ensemble.StopAsync(follower.Id, Cancellation).AsTask();
        Assert.True(StopNotice.Matches(await early.ReadFrameAsync()));
        early.HalfClose();
        await ensemble.ResumeAsync(leader.Id);

        Assert.NotEqual(0, RawClient.ReadRecord<ConnectResponse>(await late.ReadFrameAsync()).SessionId);
        Assert.True(StopNotice.Matches(await late.ReadFrameAsync()));
        late.HalfClose();
        await stop.WaitAsync(Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task Other_clients_get_no_notice_and_do_not_delay_the_stop()
    {
        await using EmbeddedServer server = await StartAsync();
        using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString));

        await server.StopAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);

        Assert.Empty(await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_wait_for_a_frozen_client_ends_in_real_time_or_when_the_stop_is_canceled(bool cancels)
    {
        await using EmbeddedServer server = await StartAsync(cancels ? null : TimeSpan.FromMilliseconds(50));
        using RawClient frozen = await OptInAsync(server.ConnectionString);
        Assert.NotNull(await frozen.ReadFrameAsync());
        using CancellationTokenSource cancel = new();

        Task stop = server.StopAsync(cancel.Token).AsTask();
        Assert.True(StopNotice.Matches(await frozen.ReadFrameAsync()));
        if (cancels)
            await cancel.CancelAsync();

        await stop.WaitAsync(Hang.Limit, Cancellation);
        Assert.Null(await frozen.ReadFrameAsync());
    }

    private static ValueTask<EmbeddedServer> StartAsync(TimeSpan? wait = null) => EmbeddedServer.StartAsync(
        new() { TimeProvider = new FakeTimeProvider(), Configure = options => options.StopNoticeTimeout = wait ?? Timeout.InfiniteTimeSpan },
        Cancellation);

    private static ValueTask<EmbeddedEnsemble> StartAsync(int voters, int observers) => EmbeddedEnsemble.StartAsync(
        voters,
        new()
        {
            Observers = observers,
            TimeProvider = new FakeTimeProvider(),
            Configure = static (_, options) => options.StopNoticeTimeout = Timeout.InfiniteTimeSpan,
        },
        Cancellation);

    /// <summary>Holds a new connection's first write in the network until the stop has begun, and keeps writing until the restart ends.</summary>
    private static async Task WriteAcrossAsync(CoordinationClient client, FaultProxy proxy, Func<Task> restart)
    {
        await client.ConnectAsync(Cancellation);
        long session = client.Session.Id;
        proxy.BlackHole(FrameDirection.ToServer);
        Task sent = SeeAsync(proxy, static frame => frame.Direction == FrameDirection.ToServer);
        List<Task<long>> writes = [WriteAsync(client)];
        await sent;

        Task noticed = SeeAsync(proxy, static frame => StopNotice.Matches(frame.Body.Span));
        Task restarted = restart().WaitAsync(Hang.Limit, Cancellation);
        await Task.WhenAny(noticed, restarted);
        proxy.Heal();
        do
        {
            writes.Add(WriteAsync(client));
            await writes[^2];
        }
        while (!restarted.IsCompleted);

        await restarted;
        long[] zxids = await Task.WhenAll(writes);
        Assert.Equal(zxids.Order(), zxids);
        Assert.Equal(writes.Count, (await client.ExistsAsync("/", Cancellation))?.Version);
        Assert.Equal(session, client.Session.Id);
    }

    /// <summary>Makes a write that the client never resends, and returns its zxid.</summary>
    private static async Task<long> WriteAsync(CoordinationClient client) =>
        (await client.SetAsync("/", new byte[1], cancellationToken: Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation)).Mzxid;

    private static Task SeeAsync(FaultProxy proxy, Func<ProxiedFrame, bool> matches)
    {
        TaskCompletionSource seen = new(TaskCreationOptions.RunContinuationsAsynchronously);
        proxy.Filter = frame =>
        {
            if (matches(frame))
                seen.TrySetResult();
            return FrameVerdict.Forward;
        };
        return seen.Task.WaitAsync(Hang.Limit, Cancellation);
    }

    /// <summary>Sends the documented bytes of a handshake that opts in, without reading the response.</summary>
    private static async Task<RawClient> OptInAsync(string server)
    {
        RawClient client = await RawClient.DialAsync(IPEndPoint.Parse(server));
        byte[] handshake = [0, 0, 0, 49, .. new byte[27], 16, .. new byte[17], .. "stop"u8];
        await client.SendBytesAsync(handshake);
        return client;
    }
}
