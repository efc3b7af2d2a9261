using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Sessions;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Clients;
using Coordination.Server.Watches;
using Coordination.Testing;

namespace Coordination.Server.Tests.Watches;

public sealed class RejectedRestoreTests
{
    public const string OptInPath = "/zookeeper/coordination/rejected-watches";

    [Theory]
    [InlineData(1)]
    [InlineData(WellKnownXid.SetWatches)]
    public void Client_that_keeps_reconnecting_with_too_many_watches_learns_that_its_session_expired(int xid)
    {
        using TrafficDriver server = new(new TrafficLimits(), new ReplicaOptions { SessionIdSeedMilliseconds = 1, Watches = new WatchLimits(1, 1) });
        using FrameBuffer restore = new();
        RawClient.WriteFrame(restore, xid, OpCode.SetWatches, new SetWatches(0, [], ["/a", "/b"], []));
        server.Ticks = true;
        ScriptedConnection connection = server.Connect(10_000);
        long session = ((ConnectedClient)connection.Owner!).Link.SessionId;
        using MemoryStream received = new();
        for (int second = 1; second <= 20; second++)
        {
            if (!connection.IsClosed)
                connection.Arrive(restore.WrittenSpan);
            server.Advance(1000);
            Assert.True(second >= 10 || server.Replica.State.Sessions.TryGet(session, out _), "The session ended before its timeout.");
            received.SetLength(0);
            connection = server.Dial();
            connection.Transcript = received;
            connection.Arrive(TrafficDriver.Handshake(10_000, session, SessionPassword.For(session)));
            server.RunAll();
        }

        Assert.Equal(0, RawClient.ReadRecord<ConnectResponse>(received.ToArray().AsSpan(sizeof(int))).TimeoutMilliseconds);
        Assert.Contains(server.Log, static line => line.StartsWith("946", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Sdk_stays_connected_and_fails_the_watch_that_does_not_fit()
    {
        const int Count = WatchLimits.Guaranteed + 1;
        using TempDirectory directory = new();
        CoordinationServerOptions options = TestServer.Options(directory.Path);
        options.MaxWatches = Count;
        await using TestServer server = await TestServer.StartAsync(options);
        await using FaultProxy proxy = FaultProxy.Start($"127.0.0.1:{server.Endpoint.Port}");
        await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = proxy.ConnectionString });
        using RawClient other = await server.ConnectAsync();
        int views = 0;
        Task[] watches = [.. Enumerable.Range(0, Count).Select(WatchAsync)];
        await Eventually.HoldsAsync(() => Volatile.Read(ref views) >= Count, static () => "the watches were not set");

        proxy.RefusesConnections = true;
        proxy.CutAll();
        await Eventually.HoldsAsync(
            async () => (await other.CallAsync(OpCode.Exists, new ExistsRequest("/", Watch: true))).Header.Error == ErrorCode.Ok,
            static () => "the watches were not released");
        proxy.RefusesConnections = false;

        CoordinationException error = await Assert.ThrowsAsync<CoordinationException>(
            () => Task.WhenAny(watches).Unwrap().WaitAsync(Hang.Limit, TestContext.Current.CancellationToken));
        Assert.Equal(ErrorCode.BadArguments, error.Code);

        async Task WatchAsync(int number)
        {
            await foreach (ZnodeView _ in client.WatchAsync($"/{number}", TestContext.Current.CancellationToken))
                Interlocked.Increment(ref views);
        }
    }
}
