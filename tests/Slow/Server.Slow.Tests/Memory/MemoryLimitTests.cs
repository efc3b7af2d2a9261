using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Slow.Tests.Liveness;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>Server processes with a limited heap survive a full tree, a paused follower, and many concurrent writers and readers.</summary>
/// <remarks>The tests run alone, because the server disconnects a reader that other tests keep from reading.</remarks>
[Collection(nameof(Slow.Tests.Exclusive))]
public sealed class MemoryLimitTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Megabyte = 1_000_000;

    private readonly List<RawClient> _clients = [];
    private CappedServers? _servers;

    /// <summary>
    /// Heap and value sizes. Values of 22,000 bytes waste the most space in the tree's memory blocks, and small ones fragment them most.
    /// </summary>
    public static TheoryData<int, int> HeapsAndValues => TestScale.Of(0, 0, 1) == 0
        ? new() { { 192, 22_000 } }
        : new() { { 192, 22_000 }, { 192, 2_000 }, { 192, Megabyte }, { 384, 22_000 } };

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(static client => client.Dispose());
        if (_servers is null)
            return;

        output.WriteLine(_servers.ToString());
        await _servers.DisposeAsync();
    }

    [Theory]
    [InlineData(1, 20_000)]
    [InlineData(3, Megabyte)]
    public async Task A_server_at_its_tree_size_limit_rejects_more_data_but_keeps_serving_and_can_restart(int count, int size)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(count, heapMiB: 192);
        int leader = await servers.ServeAsync();
        int entry = (leader + 1) % count;
        using RawClient client = await servers.ConnectAsync(entry);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/lock", [], CreateMode.Ephemeral)).Header.Error);
        int created = await client.FillTreeAsync(size);
        Assert.InRange((long)created * size, 40 * Megabyte, 50 * Megabyte);
        foreach (int server in servers.All)
            await servers.LogsAsync(server, "At the limit, writes that grow it are rejected");
        await servers.LogsAsync(leader, "Rejected a write (error -119)");
        Assert.Equal(1, await servers.MonitorAsync(leader, "zk_memory_rejected_writes"));
        Assert.Equal(128L * 1024 * 1024 / 3, await servers.MonitorAsync(leader, "zk_memory_tree_limit_bytes"));

        RawReply confirmation = await client.CallAsync(OpCode.Multi, new MultiRequest([new MultiOperation(OpCode.Check, "/lock")]));
        Assert.Equal(ErrorCode.Ok, confirmation.As<MultiResponse>().Results[0].Error);
        using (RawClient newcomer = await servers.ConnectAsync(leader))
            Assert.Equal(size, (await newcomer.ReadAsync("/n0"))!.Length);

        long tree = await servers.MonitorAsync(leader, "zk_memory_tree_bytes");
        foreach (int server in servers.All)
            await servers.KillAsync(server);
        foreach (int server in servers.All)
            servers.Start(server);
        leader = await servers.ServeAsync();
        Assert.Equal(tree, await servers.MonitorAsync(leader, "zk_memory_tree_bytes"));

        using RawClient after = await servers.ConnectAsync(leader);
        Assert.Equal(ErrorCode.NotReadOnly, (await after.CreateAsync("/more", new byte[size + 100])).Header.Error);
        Assert.Equal(ErrorCode.Ok, (await after.CallAsync(OpCode.Delete, new DeleteRequest("/n0", -1))).Header.Error);
        Assert.Equal(ErrorCode.Ok, (await after.CreateAsync("/n0", new byte[size])).Header.Error);
    }

    /// <summary>
    /// In each round, the follower loads a snapshot of a full tree while its old tree is still in memory and writes continue.
    /// </summary>
    [Theory]
    [MemberData(nameof(HeapsAndValues))]
    public async Task Paused_follower_is_dropped_and_catches_up_by_snapshot(int heapMiB, int size)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB);
        int leader = await servers.ServeAsync();
        int follower = (leader + 1) % 3;
        using RawClient client = await servers.ConnectAsync(leader);
        await client.CreateAsync("/hot", new byte[Megabyte]);
        int count = (int)((((long)heapMiB - 68) << 20) / 3 / (size + 160));
        byte[] value = new byte[size];
        await WriteAllAsync(client, Enumerable.Range(0, count).Select(i => new MultiOperation(OpCode.Create, $"/n{i}", value, Acl.Open)));

        for (int round = 0; round < 2; round++)
        {
            // Overwriting almost half of the values leaves the most unused space in the tree's blocks.
            await WriteAllAsync(client, Enumerable.Range(0, count).Where(static i => i % 9 < 4)
                .Select(i => new MultiOperation(OpCode.SetData, $"/n{i}", value)));
            await servers.ServeAsync();
            servers[follower].Signal(PosixSignalNumber.Stop);
            await OverwriteAsync(client, heapMiB / 3);
            servers[follower].Signal(PosixSignalNumber.Continue);
            await OverwriteAsync(client, heapMiB / 3);
        }

        Assert.Equal(leader, await servers.ServeAsync());
        await servers.LogsAsync(leader, "exceeds the memory for lagging followers");
        await servers.LogsAsync(leader, "Snapshot from");
        Assert.Equal(0, await servers.MonitorAsync(follower, "zk_digest_mismatches_count"));
    }

    [Fact]
    public async Task Smallest_voter_bounds_the_tree_even_while_it_is_down()
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 768);
        int leader = await servers.ServeAsync();
        int small = (leader + 1) % 3;
        await RestartAsync(192);
        await servers.LogsAsync(leader, $"Server {small + 1} has the smallest memory limit");
        await servers.KillAsync(small);
        using RawClient client = await servers.ConnectAsync(leader);
        Assert.InRange(await client.FillTreeAsync(Megabyte), 40, 50);
        await RestartAsync(192);

        await RestartAsync(768);
        await Eventually.HoldsAsync(async () => (await client.CreateAsync("/more", new byte[Megabyte])).Header.Error == ErrorCode.Ok, servers.ToString);

        async Task RestartAsync(int heapMiB)
        {
            await servers.KillAsync(small);
            servers.SetHeap(heapMiB);
            servers.Start(small);
            await servers.ServeAsync();
        }
    }

    [Fact]
    public async Task A_voter_that_is_too_small_for_the_tree_bounds_it_only_while_it_runs()
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192);
        int leader = await servers.ServeAsync();
        int small = (leader + 1) % 3;
        using RawClient client = await servers.ConnectAsync(leader);
        await WriteAllAsync(client, Enumerable.Range(0, 30).Select(static i => new MultiOperation(OpCode.Create, $"/n{i}", new byte[Megabyte], Acl.Open)));
        await servers.KillAsync(small);
        servers.SetHeap(128);
        servers.Start(small);
        await servers.LogsAsync(leader, $"Server {small + 1} has the smallest memory limit");
        Assert.Equal(ErrorCode.NotReadOnly, (await client.CreateAsync("/more", [])).Header.Error);

        await servers.KillAsync(small);

        await Eventually.HoldsAsync(async () => (await client.CreateAsync("/more", [])).Header.Error == ErrorCode.Ok, servers.ToString);
    }

    /// <summary>Clients overwrite a full tree at 10 MB/s, and each fsync of the follower takes 100 ms. It also pauses twice.</summary>
    [Fact]
    public async Task Returning_follower_with_a_slow_disk_catches_up_within_its_heap()
    {
        int size = 8_000;
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192, fsyncs: true);
        int leader = await servers.ServeAsync();
        int follower = (leader + 1) % 3;
        using RawClient client = await servers.ConnectAsync(leader);
        int count = (42 << 20) / (size + 160);
        byte[] value = new byte[size];
        Random random = new(1);
        await WriteAllAsync(client, Enumerable.Range(0, count).Select(i => new MultiOperation(OpCode.Create, $"/n{i}", value, Acl.Open)));
        await servers.ServeAsync();
        await servers.KillAsync(follower);
        await ChangeAsync(30);

        servers.Start(follower);
        await using RunningProcess delay = await servers.Members[follower].DelayFsyncsAsync(TimeSpan.FromMilliseconds(100));
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(100));
        for (int i = 0; i < 120 && await pace.WaitForNextTickAsync(Cancellation); i++)
        {
            servers[follower].Signal(i % 60 is >= 30 and < 55 ? PosixSignalNumber.Stop : PosixSignalNumber.Continue);
            await ChangeAsync(1);
        }

        await servers.ServeAsync();
        Assert.False(servers.Members[follower].HasLogged(nameof(OutOfMemoryException)));
        Assert.Equal(0, await servers.MonitorAsync(follower, "zk_digest_mismatches_count"));

        Task ChangeAsync(int megabytes) => WriteAllAsync(
            client, Enumerable.Range(0, megabytes * Megabyte / size).Select(_ => new MultiOperation(OpCode.SetData, $"/n{random.Next(count)}", value)));
    }

    /// <summary>A follower's client overwrites a full tree with more data than the leader's heap holds.</summary>
    [Theory]
    [InlineData(100)]
    [InlineData(600_000)]
    public async Task Leader_with_a_slow_or_hanging_disk_stays_within_its_heap(int milliseconds)
    {
        Dictionary<string, string> settings = new() { ["coordination.heartbeatTimeout"] = "1500" };
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192, fsyncs: true, settings);
        int leader = await servers.ServeAsync();
        using RawClient client = await servers.ConnectAsync((leader + 1) % 3);
        await client.FillTreeAsync(Megabyte);
        MultiOperation write = new(OpCode.SetData, "/n0", new byte[Megabyte]);

        await using (await servers.Members[leader].DelayFsyncsAsync(TimeSpan.FromMilliseconds(milliseconds)))
            await WriteAllAsync(client, Enumerable.Repeat(write, 250));

        await servers.ServeAsync();
        Assert.False(servers.Members[leader].HasLogged(nameof(OutOfMemoryException)));
    }

    /// <summary>The clients ask for 2 million watches, and for as many again on another member, as they would after a reconnect.</summary>
    [Fact]
    public async Task Leaked_watches_are_rejected_while_locks_keep_working()
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192);
        int leader = await servers.ServeAsync();
        using RawClient holder = await servers.ConnectAsync(leader);
        await holder.FillTreeAsync(Megabyte);
        foreach (int server in (int[])[leader, (leader + 1) % 3])
        {
            for (int i = 0; i < 20; i++)
                await Keep(await servers.ConnectAsync(server)).LeakWatchesAsync(restores: server != leader);
            await servers.LogsAsync(server, $"The connections with the most watches: session 0x{_clients[^20].Session.SessionId:x} ");

            using RawClient waiter = await servers.ConnectAsync(server);
            Assert.Equal(ErrorCode.Ok, (await waiter.CreateAsync("/lock", [], CreateMode.Ephemeral)).Header.Error);
            for (int i = 0; i < 200; i++)
                Assert.Equal(ErrorCode.NoNode, (await waiter.CallAsync(OpCode.Exists, new ExistsRequest($"/cache/{i}", true))).Header.Error);
            Assert.Equal(ErrorCode.Ok, (await waiter.CallAsync(OpCode.Exists, new ExistsRequest("/lock", true))).Header.Error);
            await holder.CallAsync(OpCode.Delete, new DeleteRequest("/lock", -1));
            Assert.Equal(WellKnownXid.Notification, (await waiter.ReadReplyAsync())?.Header.Xid);
        }

        Assert.Equal(leader, await servers.ServeAsync());
    }

    [Theory]
    [InlineData(60_000, "identities of all connections")]
    [InlineData(10, "most connections are from 127.0.0.1")]
    public async Task Leaked_connections_are_rejected_while_sessions_can_reconnect(int nameLength, string warning)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(1, heapMiB: 192);
        await servers.ServeAsync();
        using RawClient holder = await servers.ConnectAsync(0);
        await holder.FillTreeAsync(Megabyte);

        // The tree, the watches and the connections must fit into the heap together.
        for (int i = 0; i < 20; i++)
            await Keep(await servers.ConnectAsync(0)).LeakWatchesAsync(restores: false);
        AuthPacket credentials = new(0, "digest", Encoding.UTF8.GetBytes($"{new string('u', nameLength)}:password"));
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            for (int i = 0; i < 15_000; i++)
            {
                RawClient leaked = Keep(await servers.ConnectAsync(0));
                await leaked.CallAsync(OpCode.Auth, credentials);

                // An incomplete request keeps its receive buffer.
                await leaked.SendBytesAsync(new byte[] { 0, 0, 1, 0, 0 });
            }
        });
        await servers.LogsAsync(0, warning);

        for (int i = 0; i < 1000; i++)
            Keep(await RawClient.DialAsync(servers.Members[0].Endpoint));
        using RawClient resumed = await RawClient.DialAsync(servers.Members[0].Endpoint);
        await resumed.HandshakeAsync(new ConnectRequest(0, 0, 40_000, holder.Session.SessionId, holder.Session.Password, false));
        Assert.Equal(ErrorCode.Ok, (await resumed.CreateAsync("/lock", [], CreateMode.Ephemeral)).Header.Error);
        Assert.InRange(await servers.MonitorAsync(0, "zk_num_alive_connections"), 2, 4096);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Sessions_whose_ephemerals_fill_the_tree_can_close_together(bool useLeader)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192);
        int leader = await servers.ServeAsync();
        string parent = $"/{new string('p', 100)}";
        using RawClient observer = await servers.ConnectAsync(leader);
        await observer.CreateAsync(parent, []);
        for (int i = 0; i < 100; i++)
        {
            MultiOperation create = new(OpCode.Create, $"{parent}/{i:d40}-", [], Acl.Open, CreateMode.EphemeralSequential);
            await WriteAllAsync(Keep(await servers.ConnectAsync(useLeader ? leader : (leader + 1 + (i % 2)) % 3)), Enumerable.Repeat(create, 2000));
        }

        await Task.WhenAll(_clients.Select(static client => client.CallAsync(OpCode.CloseSession, default(EmptyRecord))));

        Assert.Equal(leader, await servers.ServeAsync());
        Assert.Equal(0, await servers.MonitorAsync(leader, "zk_ephemerals_count"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public async Task The_largest_responses_can_be_read_again_and_again(int readers)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(1, heapMiB: 192);
        await Keep(await servers.ConnectAsync(0)).FillTreeAsync(Megabyte / 2);
        MultiRequest request = new([.. Enumerable.Repeat(new MultiOperation(OpCode.GetData, "/n0"), 40)]);

        await Task.WhenAll(Enumerable.Range(0, readers).Select(async _ =>
        {
            using RawClient reader = await servers.ConnectAsync(0);
            for (int i = 0; i < 200 / readers; i++)
                Assert.InRange((await reader.CallAsync(OpCode.MultiRead, request)).Body.Length, 20 * Megabyte, 21 * Megabyte);
        }));
    }

    [Fact]
    public async Task A_response_that_is_rejected_for_its_size_leaves_no_buffer_behind()
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(1, heapMiB: 192);
        await Keep(await servers.ConnectAsync(0)).FillTreeAsync(Megabyte / 2);
        MultiRequest request = new([.. Enumerable.Repeat(new MultiOperation(OpCode.GetData, "/n0"), 60)]);

        for (int i = 0; i < 20; i++)
            Assert.Equal(ErrorCode.BadArguments, (await Keep(await servers.ConnectAsync(0)).CallAsync(OpCode.MultiRead, request)).Header.Error);
    }

    /// <summary>The clients send more data than fits in the heap, while the follower that the quorum depends on is paused.</summary>
    [Fact]
    public async Task Many_clients_with_large_writes_are_throttled_to_the_speed_of_the_quorum()
    {
        const int Pipelined = 3;
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192);
        int leader = await servers.ServeAsync();
        int follower = (leader + 1) % 3;
        await servers.KillAsync((leader + 2) % 3);
        using RawClient first = await servers.ConnectAsync(leader);
        await first.CreateAsync("/value", []);
        using FrameBuffer request = new();
        RawClient.WriteFrame(request, 1, OpCode.SetData, new SetDataRequest("/value", new byte[600_000], -1));

        int writers = TestScale.Of(150, 150, 400);
        RawClient[] clients = await Task.WhenAll(
            Enumerable.Range(0, writers).Select(i => servers.ConnectAsync(i % 2 == 0 ? leader : follower)));
        servers[follower].Signal(PosixSignalNumber.Stop);
        Task writes = Task.WhenAll(clients.Select(WriteAsync));
        for (int i = 0; i < 200; i++)
            Assert.Empty((await first.ReadAsync("/value"))!);
        servers[follower].Signal(PosixSignalNumber.Continue);
        await writes;

        RawReply stat = await first.CallAsync(OpCode.Exists, new ExistsRequest("/value", false));
        Assert.Equal(writers * Pipelined, stat.As<ExistsResponse>().Stat.Version);

        async Task WriteAsync(RawClient client)
        {
            using (client)
            {
                for (int i = 0; i < Pipelined; i++)
                    await client.SendBytesAsync(request.WrittenMemory);
                for (int i = 0; i < Pipelined; i++)
                    Assert.Equal(ErrorCode.Ok, (await client.ReadReplyAsync())?.Header.Error);
            }
        }
    }

    /// <summary>
    /// The getChildren responses together exceed the heap size. Each carries the zxid at which it was built, so responses with equal zxids
    /// had no write between them. The longest write latency is reported, not asserted.
    /// </summary>
    [Fact]
    public async Task Writes_are_not_starved_by_many_concurrent_getChildren_requests_with_large_responses()
    {
        int children = TestScale.Of(100_000, 100_000, 500_000);
        CappedServers servers = _servers = await CappedServers.StartAsync(3, TestScale.Of(192, 192, 4096));
        int leader = await servers.ServeAsync();
        using RawClient writer = await servers.ConnectAsync(leader);
        await writer.CreateAsync("/parent", []);
        await WriteAllAsync(
            writer, Enumerable.Range(0, children).Select(static i => new MultiOperation(OpCode.Create, $"/parent/{i:d30}", [], Acl.Open)));

        RawClient[] readers = await Task.WhenAll(Enumerable.Range(0, 60).Select(_ => servers.ConnectAsync(leader)));
        ConcurrentQueue<long> listedAt = new();
        Task listings = Task.WhenAll(readers.Select(ListAsync));
        TimeSpan longest = TimeSpan.Zero;
        int writes = 0;
        long begun = Stopwatch.GetTimestamp();
        for (; !listings.IsCompleted; writes++)
        {
            long start = Stopwatch.GetTimestamp();
            Assert.Equal(ErrorCode.Ok, (await writer.CallAsync(OpCode.SetData, new SetDataRequest("/parent", [], -1))).Header.Error);
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(start).Ticks));
        }

        await listings;
        int inARow = listedAt.CountBy(static zxid => zxid).Max(static count => count.Value);
        TestReport.Line(
            $"60 clients listed {children} children twice in {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s; "
            + $"the longest of {writes} writes took {longest.TotalMilliseconds:F0} ms; at most {inARow} listings ran in a row");
        Assert.True(inARow <= readers.Length / 2, $"{inARow} listings ran without a write in between.");
        Assert.Equal(leader, await servers.ServeAsync());

        async Task ListAsync(RawClient reader)
        {
            byte[] start = new byte[sizeof(int) + ReplyHeader.Size];
            byte[] piece = new byte[256 << 10];
            using (reader)
            {
                for (int i = 0; i < 2; i++)
                {
                    // A response has a length, a header, a count and the child names. Discard the names, so the test reads faster than the
                    // server sends.
                    await reader.SendAsync(OpCode.GetChildren, new GetChildrenRequest("/parent", false));
                    for (int filled = 0; filled < start.Length;)
                    {
                        int received = await reader.ReceiveAsync(start.AsMemory(filled));
                        Assert.NotEqual(0, received);
                        filled += received;
                    }

                    listedAt.Enqueue(BinaryPrimitives.ReadInt64BigEndian(start.AsSpan(2 * sizeof(int))));
                    for (long left = sizeof(int) + (34L * children); left > 0;)
                    {
                        int received = await reader.ReceiveAsync(piece);
                        Assert.InRange(received, 1, left);
                        left -= received;
                    }
                }
            }
        }
    }

    private RawClient Keep(RawClient client)
    {
        _clients.Add(client);
        return client;
    }

    /// <summary>Sends the writes in multis of about half a megabyte.</summary>
    private static async Task WriteAllAsync(RawClient client, IEnumerable<MultiOperation> writes)
    {
        MultiOperation[] all = [.. writes];
        foreach (MultiOperation[] chunk in all.Chunk(Math.Max(1, Megabyte / 2 / (all[0].Data!.Length + 100))))
        {
            RawReply reply = await client.CallAsync(OpCode.Multi, new MultiRequest(chunk));
            Assert.Equal(ErrorCode.Ok, reply.As<MultiResponse>().Results[^1].Error);
        }
    }

    private static async Task OverwriteAsync(RawClient client, int times)
    {
        SetDataRequest request = new("/hot", new byte[Megabyte], -1);
        for (int i = 0; i < times; i++)
            Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.SetData, request)).Header.Error);
    }
}
