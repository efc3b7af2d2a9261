using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Peers;

public sealed class EnsembleTests
{
    [Theory]
    [InlineData(2, SyncStrategy.Thread)]
    [InlineData(3, SyncStrategy.Thread)]
    [InlineData(3, SyncStrategy.InPlace)]
    [InlineData(3, SyncStrategy.InPlace, TransportKind.Streams)]
    internal async Task Write_through_one_member_is_readable_on_all(int size, SyncStrategy sync, TransportKind? transport = null)
    {
        await using TestEnsemble ensemble = new(size) { Sync = sync, Transport = transport ?? TransportDefault.Kind };
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        TestMember follower = ensemble.Members.Find(member => member != leader)!;

        using RawClient atLeader = await leader.ConnectAsync();
        using RawClient atFollower = await follower.ConnectAsync();
        int writes = TestScale.Of(1_000, 5_000, 5_000);
        await CreateManyAsync(atLeader, "a", writes);
        await CreateManyAsync(atFollower, "b", writes);
        await ensemble.WaitForAgreementAsync();

        Assert.Equal([1], await atLeader.ReadAsync($"/b{writes - 1}"));
        Assert.Equal([1], await atFollower.ReadAsync($"/a{writes - 1}"));
    }

    [Theory]
    [InlineData(32 << 20, false)]
    [InlineData(16 << 10, false)]
    [InlineData(16 << 10, true)]
    [InlineData(16 << 10, true, TransportKind.Streams)]
    [InlineData(16 << 10, true, TransportKind.Streams, true)]
    [InlineData(16 << 10, true, TransportKind.Polling, true)]
    internal async Task Restarted_follower_catches_up(int memory, bool bySnapshot, TransportKind? transport = null, bool tls = false)
    {
        await using TestEnsemble ensemble = new(3, _ => new MemoryStore { PrefersSnapshots = bySnapshot })
        {
            MaxHistoryBytes = memory,
            UsesTls = tls,
            Transport = transport ?? TransportDefault.Kind,
        };
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        TestMember follower = ensemble.Members.Find(member => member != leader)!;
        using RawClient client = await leader.ConnectAsync();
        await CreateManyAsync(client, "before", 500);
        await ensemble.WaitForAgreementAsync();

        await follower.KillAsync();
        await CreateManyAsync(client, "away", TestScale.Of(1_500, 5_000, 5_000));
        await follower.StartAsync();
        await ensemble.WaitUntilServingAsync();
        await CreateManyAsync(client, "after", 100);
        await ensemble.WaitForAgreementAsync();

        Assert.Equal(bySnapshot ? 1 : 0, follower.Store.Installed);
        Assert.Equal(!bySnapshot && memory < 1 << 20, leader.Store.HistoriesRead > 0);

        // The follower must recover the synchronized state after a restart.
        await follower.KillAsync();
        await follower.StartAsync();
        await ensemble.WaitForAgreementAsync();
    }

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    internal async Task Ensemble_fails_over_when_the_leader_dies_and_the_old_leader_rejoins_as_a_follower(TransportKind transport)
    {
        await using TestEnsemble ensemble = new(3) { Transport = transport };
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        using (RawClient client = await leader.ConnectAsync())
            await CreateManyAsync(client, "first", 500);

        await leader.KillAsync();
        TestMember next = await ensemble.WaitUntilServingAsync();
        Assert.NotSame(leader, next);
        using (RawClient client = await next.ConnectAsync())
        {
            Assert.Equal([1], await client.ReadAsync("/first499"));
            await CreateManyAsync(client, "second", 500);
        }

        await leader.StartAsync();
        await ensemble.WaitForAgreementAsync();
        Assert.Same(next, await ensemble.WaitUntilServingAsync());
    }

    [Fact]
    public async Task Resetting_quorum_connections_at_random_byte_offsets_loses_no_acknowledged_write()
    {
        Random random = new(7);
        bool isHealed = false;
        await using TestEnsemble ensemble = new(3);
        List<FaultProxy> proxies = [];
        int resets = 0;
        foreach ((long viewer, long sid) in new[] { (1L, 3L), (2L, 3L), (1L, 2L), (2L, 1L), (3L, 1L), (3L, 2L) })
        {
            FaultProxy proxy = LinkProxy.Cut(
                ensemble.QuorumPortOf(sid), () => Volatile.Read(ref isHealed) ? long.MaxValue : NextLimit(), () => Interlocked.Increment(ref resets));
            proxies.Add(proxy);
            ensemble.Redirect(viewer, sid, proxy.Port);
        }

        await ensemble.StartAsync();
        List<string> acknowledged = [];
        int writes = TestScale.Of(150, 1_000, 1_000);
        int cuts = TestScale.Of(8, 20, 20);
        for (int i = 0; i < writes || Volatile.Read(ref resets) < cuts; i++)
            await TryCreateAsync(ensemble.Members[i % 3], $"/cut{i}", acknowledged);
        Volatile.Write(ref isHealed, true);
        await ensemble.WaitUntilServingAsync();
        await ensemble.WaitForAgreementAsync();

        foreach (TestMember member in ensemble.Members)
        {
            string? missing = await member.InspectAsync(replica => acknowledged.Find(path => replica.State.Tree.Find(path) is null));
            Assert.Null(missing);
        }

        Assert.NotEmpty(acknowledged);
        foreach (FaultProxy proxy in proxies)
            await proxy.DisposeAsync();

        long NextLimit()
        {
            lock (random)
                return random.Next(1, 20_000);
        }
    }

    [Theory]
    [InlineData(0x16, "sslQuorum")]
    [InlineData(0x5F, "quorum.auth.enableSasl")]
    [InlineData(0x7F, "703 Disconnected")]
    public async Task Wrong_protocol_on_the_quorum_port_is_logged_and_disconnected(byte first, string output)
    {
        await using TestEnsemble ensemble = new(1);
        await ensemble.StartAsync();
        using Socket outsider = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await outsider.ConnectAsync(IPAddress.Loopback, ensemble.QuorumPortOf(1), TestContext.Current.CancellationToken);
        byte[] hello = new byte[32];
        hello.AsSpan().Fill(first);
        await outsider.SendAsync(hello, TestContext.Current.CancellationToken);

        Assert.True(await EndsAsync(outsider));
        Assert.Contains(ensemble[1].Log, line => line.Contains(output, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Connection_without_a_greeting_is_closed()
    {
        await using TestEnsemble ensemble = new(1) { Tick = 20 };
        await ensemble.StartAsync();
        using Socket outsider = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await outsider.ConnectAsync(IPAddress.Loopback, ensemble.QuorumPortOf(1), TestContext.Current.CancellationToken);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            // If the server resets the connection before the connect completes, the connect throws.
            return;
        }

        Assert.True(await EndsAsync(outsider));
    }

    [Fact]
    public async Task Oversized_greeting_closes_the_connection()
    {
        await using TestEnsemble ensemble = new(1);
        await ensemble.StartAsync();
        using Socket outsider = new(SocketType.Stream, ProtocolType.Tcp);
        await outsider.ConnectAsync(IPAddress.Loopback, ensemble.QuorumPortOf(1), TestContext.Current.CancellationToken);
        byte[] announcement = new byte[16];
        announcement[3] = (byte)QuorumPacketType.FollowerInfo;
        announcement[14] = 0x10;
        await outsider.SendAsync(announcement, TestContext.Current.CancellationToken);
        Assert.True(await EndsAsync(outsider));
        Assert.Contains(ensemble[1].Log, static line => line.Contains("length 4096 exceeds the limit", StringComparison.Ordinal));
    }

    internal static async Task<bool> EndsAsync(Socket socket)
    {
        try
        {
            byte[] buffer = new byte[4096];
            while (await socket.ReceiveAsync(buffer, TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit) > 0)
            {
            }
        }
        catch (SocketException)
        {
            // A reset also ends the connection.
        }

        return true;
    }

    internal static async Task CreateManyAsync(RawClient client, string prefix, int count, int size = 1)
    {
        const int Pipeline = 250;
        byte[] data = new byte[size];
        data.AsSpan().Fill(1);
        for (int sent = 0; sent < count;)
        {
            int batch = Math.Min(Pipeline, count - sent);
            for (int i = 0; i < batch; i++)
                await client.SendAsync(OpCode.Create, RawRequests.Create($"/{prefix}{sent + i}", data));
            for (int i = 0; i < batch; i++)
            {
                RawReply? reply = await client.ReadReplyAsync();
                Assert.Equal(ErrorCode.Ok, reply?.Header.Error);
            }

            sent += batch;
        }
    }

    private static async Task TryCreateAsync(TestMember member, string path, List<string> acknowledged)
    {
        try
        {
            using RawClient client = await member.ConnectAsync();
            RawReply reply = await client.CreateAsync(path, [1]);
            if (reply.Header.Error == ErrorCode.Ok)
                acknowledged.Add(path);
        }
        catch (Exception e) when (e is IOException or SocketException or EndOfStreamException or InvalidOperationException)
        {
            // The outcome of the write is unknown.
        }
    }
}
