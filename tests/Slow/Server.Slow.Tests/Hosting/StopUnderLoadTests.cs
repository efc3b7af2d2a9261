using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>
/// Stops and kills a server during pipelined requests, reconnects and frequent snapshots. The disk's speed varies, so that the server moves
/// log writing between threads. Every acknowledged write must survive, and every stop must complete.
/// </summary>
public sealed class StopUnderLoadTests : IDisposable
{
    private const int Writers = 6;

    private readonly TempDirectory _directory = new();
    private readonly int[] _acknowledged = new int[Writers];
    private readonly SemaphoreSlim _bursts = new(0);

    public void Dispose()
    {
        _bursts.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(TransportKind.Streams, SyncStrategy.InPlace)]
    [InlineData(TransportKind.Streams, SyncStrategy.Thread)]
    [InlineData(TransportKind.Polling, SyncStrategy.InPlace)]
    [InlineData(TransportKind.Polling, SyncStrategy.Thread)]
    internal async Task Acknowledged_writes_survive_stops_and_kills_under_load(TransportKind transport, SyncStrategy sync)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.Sync = sync;
        options.SnapshotEvery = 40;
        int syncs = 0;
        FailingDisk disk = new() { Delay = () => Interlocked.Increment(ref syncs) / 30 % 2 == 0 ? 0 : 4 };
        int rounds = TestScale.Of(3, 3, 5);
        for (int round = 0; round < rounds; round++)
        {
            TestServer server = await TestServer.StartAsync(options, disk, time: TimeProvider.System).WaitAsync(Hang.Limit);
            await VerifyAsync(server);
            Task[] writers = [.. Enumerable.Range(0, Writers).Select(number => Task.Run(() => WriteAsync(server, number)))];
            await WrittenAsync(20 + (round * 7));
            if (round % 2 == 0)
                await server.Host.StopAsync(CancellationToken.None).WaitAsync(Hang.Limit);
            else
                await server.Host.KillAsync().WaitAsync(Hang.Limit);
            Assert.True(round % 2 != 0 == server.Host.Faulted.IsCompleted, string.Join("\n", server.Log));
            await Task.WhenAll(writers).WaitAsync(Hang.Limit);
        }

        await using TestServer last = await TestServer.StartAsync(options, disk).WaitAsync(Hang.Limit);
        await VerifyAsync(last);
        Assert.All(_acknowledged, static count => Assert.True(count > 0, "A writer had no write acknowledged."));
    }

    /// <summary>
    /// Timers still fire while the stopping server passes the log to another thread and disposes it. A session that expires meanwhile must
    /// not cause a fault.
    /// </summary>
    [Theory]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling)]
    internal async Task The_server_stops_without_a_fault_while_sessions_expire(TransportKind transport)
    {
        int rounds = TestScale.Of(5, 5, 15);
        for (int round = 0; round < rounds; round++)
        {
            using TempDirectory directory = new();
            CoordinationServerOptions options = TestServer.Options(directory.Path, transport);
            options.TickTime = TimeSpan.FromMilliseconds(1);
            options.Sync = SyncStrategy.Thread;
            TestServer server = await TestServer.StartAsync(options, time: TimeProvider.System).WaitAsync(Hang.Limit);
            for (int i = 0; i < 60; i++)
            {
                using RawClient client = await server.ConnectAsync(30 + i);
                await client.SendAsync(OpCode.Create, RawRequests.Create($"/e{i}", [], CreateMode.Ephemeral));
            }

            await server.Host.StopAsync(CancellationToken.None).WaitAsync(Hang.Limit);
            Assert.False(server.Host.Faulted.IsCompleted, string.Join("\n", server.Log));
        }
    }

    [Fact]
    public async Task StopAsync_with_a_canceled_token_stops_the_server_cleanly()
    {
        FailingDisk disk = new() { Delay = static () => 20 };
        TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path), disk, time: TimeProvider.System).WaitAsync(Hang.Limit);
        using RawClient client = await server.ConnectAsync();
        for (int i = 0; i < 50; i++)
            await client.SendAsync(OpCode.Create, RawRequests.Create($"/n{i}", []));
        await server.Host.StopAsync(new CancellationToken(canceled: true)).WaitAsync(Hang.Limit);
        Assert.False(server.Host.Faulted.IsCompleted, string.Join("\n", server.Log));
        await using TestServer again = await TestServer.StartAsync(TestServer.Options(_directory.Path)).WaitAsync(Hang.Limit);
        await again.AssertServesNewClientAsync();
    }

    /// <summary>
    /// Each container deletion is a separate transaction, so on a slow disk one is always in flight. The server must stop without waiting
    /// for all of them.
    /// </summary>
    [Fact]
    public async Task Stopping_the_server_does_not_wait_until_all_empty_container_znodes_are_deleted()
    {
        const int Containers = 1000;
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.Sync = SyncStrategy.Thread;
        options.ContainerCheckInterval = TimeSpan.FromSeconds(1);
        options.ContainerMaxNeverUsed = TimeSpan.FromMilliseconds(1);
        options.ContainersPerMinute = 10_000;
        TestServer server = await TestServer.StartAsync(options, new FailingDisk { Delay = static () => 20 }, time: TimeProvider.System).WaitAsync(Hang.Limit);
        using RawClient client = await server.ConnectAsync();
        await client.CallAsync(OpCode.AddWatch, new AddWatchRequest("/", AddWatchMode.PersistentRecursive));
        for (int i = 0; i < Containers; i++)
            await client.SendAsync(OpCode.CreateContainer, RawRequests.Create($"/c{i}", [], CreateMode.Container));

        bool isDeleting = false;
        for (int created = 0; created < Containers || !isDeleting;)
        {
            RawReply reply = Assert.IsType<RawReply>(await client.ReadReplyAsync());
            if (reply.Header.Xid != WellKnownXid.Notification)
                created++;
            else if (reply.As<WatcherEvent>().Type == WatchEventType.NodeDeleted)
                isDeleting = true;
        }

        await server.DisposeAsync().AsTask().WaitAsync(Hang.Limit);
        await using TestServer again = await TestServer.StartAsync(TestServer.Options(_directory.Path)).WaitAsync(Hang.Limit);
        using RawClient reader = await again.ConnectAsync();
        RawReply left = await reader.CallAsync(OpCode.GetChildren, new GetChildrenRequest("/", Watch: false));
        Assert.InRange(left.As<GetChildrenResponse>().Children!.Count, Containers / 2, Containers);
    }

    /// <summary>Waits until <paramref name="bursts"/> more bursts have been written and every writer has an acknowledged write.</summary>
    private async Task WrittenAsync(int bursts)
    {
        for (int i = 0; i < bursts || _acknowledged.Contains(0); i++)
            Assert.True(await _bursts.WaitAsync(Hang.Limit), "No write was acknowledged.");
    }

    private async Task VerifyAsync(TestServer server)
    {
        using RawClient reader = await server.ConnectAsync();
        for (int number = 0; number < Writers; number++)
        {
            byte[]? data = await reader.ReadAsync($"/w{number}");
            int found = data is null ? 0 : BinaryPrimitives.ReadInt32BigEndian(data);
            Assert.True(found >= _acknowledged[number], $"writer {number}: {_acknowledged[number]} was acknowledged, but found {found}");
            _acknowledged[number] = found;
        }
    }

    private async Task WriteAsync(TestServer server, int number)
    {
        string path = $"/w{number}";
        try
        {
            while (!server.Host.Faulted.IsCompleted)
            {
                using RawClient client = await server.ConnectAsync();
                if (_acknowledged[number] == 0)
                    await client.CreateAsync(path, new byte[4]);
                for (int burst = 0; burst < 5; burst++)
                    await BurstAsync(client, path, number);

                // Close the connection with requests in flight.
                using FrameBuffer bytes = Burst(path, _acknowledged[number]);
                await client.SendBytesAsync(bytes.WrittenMemory);
            }
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            // The server has stopped.
        }
    }

    /// <summary>Pipelines alternating writes and reads. Each read must see exactly the preceding write.</summary>
    private async Task BurstAsync(RawClient client, string path, int number)
    {
        int from = _acknowledged[number];
        using FrameBuffer bytes = Burst(path, from);
        await client.SendBytesAsync(bytes.WrittenMemory);
        for (int i = 1; i <= 10; i++)
        {
            RawReply set = await client.ReadReplyAsync() ?? throw new IOException();
            Assert.Equal((1000 + i, ErrorCode.Ok), (set.Header.Xid, set.Header.Error));
            _acknowledged[number] = from + i;
            RawReply get = await client.ReadReplyAsync() ?? throw new IOException();
            Assert.Equal(2000 + i, get.Header.Xid);
            Assert.Equal(from + i, BinaryPrimitives.ReadInt32BigEndian(get.As<GetDataResponse>().Data));
        }

        _bursts.Release();
    }

    private static FrameBuffer Burst(string path, int from)
    {
        FrameBuffer bytes = new();
        for (int i = 1; i <= 10; i++)
        {
            byte[] value = new byte[4];
            BinaryPrimitives.WriteInt32BigEndian(value, from + i);
            RawClient.WriteFrame(bytes, 1000 + i, OpCode.SetData, new SetDataRequest(path, value, -1));
            RawClient.WriteFrame(bytes, 2000 + i, OpCode.GetData, new GetDataRequest(path, false));
        }

        return bytes;
    }
}
