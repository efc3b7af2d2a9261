using System.Net;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>A full disk blocks only writes. Reads, watches and sessions continue, and writes resume automatically.</summary>
public sealed class DiskFullTests : IDisposable
{
    internal static readonly DiskSpace AmpleSpace = new(1L << 30, 1L << 32);
    internal static readonly DiskSpace LowSpace = new(8L << 20, 1L << 32);

    /// <summary>The request that a Coordination client sends to confirm its session with a quorum.</summary>
    private static readonly MultiRequest Probe = new([new MultiOperation(OpCode.Check, "/", Version: -2)]);

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Server_below_its_disk_reserve_refuses_writes_and_serves_reads_until_space_is_freed()
    {
        FailingDisk disk = new() { Available = AmpleSpace };
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = 16 << 20;
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(20);
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a/e", [], CreateMode.Ephemeral)).Header.Error);

        disk.Available = LowSpace;
        await WaitForValueAsync(server, "405 ");
        long zxid = (await client.CallAsync(OpCode.Exists, new ExistsRequest("/a", false))).Header.Zxid;
        Assert.Equal(ErrorCode.NotReadOnly, (await client.CreateAsync("/b", [1])).Header.Error);
        Assert.Equal(ErrorCode.NotReadOnly, (await client.CallAsync(OpCode.Delete, new DeleteRequest("/a/e", -1))).Header.Error);
        Assert.Equal(ErrorCode.NotReadOnly, (await client.CallAsync(OpCode.SetData, new SetDataRequest("/a", [2], -1))).Header.Error);
        RawReply sync = await client.CallAsync(OpCode.Sync, new SyncRequest("/a"));
        Assert.Equal((ErrorCode.Ok, zxid), (sync.Header.Error, sync.Header.Zxid));
        Assert.Equal([1], (await client.ReadAsync("/a"))!);

        // Sessions can still be opened and closed.
        using RawClient other = await server.ConnectAsync();
        Assert.Equal([1], (await other.ReadAsync("/a"))!);
        await other.SendFrameAsync(new RequestHeader(9, OpCode.CloseSession));
        Assert.NotNull(await other.ReadReplyAsync());
        Assert.Null(await other.ReadFrameAsync());

        disk.Available = AmpleSpace;
        await WaitForValueAsync(server, "406 ");
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/b", [1])).Header.Error);
    }

    [Fact]
    public async Task Disk_full_error_is_sent_only_after_the_replies_to_earlier_writes_of_the_same_session()
    {
        FailingDisk disk = new() { Available = AmpleSpace };
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = 16 << 20;
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(20);
        options.Sync = Server.Threading.SyncStrategy.Thread;
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient client = await server.ConnectAsync();
        using ManualResetEventSlim scarce = new();
        int syncs = 0;
        disk.Delay = () =>
        {
            if (Interlocked.Increment(ref syncs) == 1)
                scarce.Wait(Hang.Limit);
            return 0;
        };
        int write = await client.SendAsync(OpCode.Create, RawRequests.Create("/a", [1]));
        await Eventually.HoldsAsync(() => Volatile.Read(ref syncs) > 0, Hang.Limit, () => "no sync");
        disk.Available = LowSpace;
        await WaitForValueAsync(server, "405 ");
        int refused = await client.SendAsync(OpCode.Create, RawRequests.Create("/b", [1]));
        int read = await client.SendAsync(OpCode.Exists, new ExistsRequest("/a", false));
        scarce.Set();

        foreach ((int xid, ErrorCode error) in ((int, ErrorCode)[])[(write, ErrorCode.Ok), (refused, ErrorCode.NotReadOnly), (read, ErrorCode.Ok)])
        {
            RawReply reply = Assert.IsType<RawReply>(await client.ReadReplyAsync());
            Assert.Equal((xid, error), (reply.Header.Xid, reply.Header.Error));
        }
    }

    [Fact]
    public async Task Server_started_on_a_full_disk_serves_reads_and_sessions()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = 16 << 20;
        FailingDisk disk = new() { Available = LowSpace };
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.NotReadOnly, (await client.CreateAsync("/b", [1])).Header.Error);
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Exists, new ExistsRequest("/zookeeper", false))).Header.Error);
    }

    [Fact]
    public async Task Last_quarter_of_the_disk_reserve_is_kept_for_existing_sessions()
    {
        FailingDisk disk = new() { Available = LowSpace };
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = 16 << 20;
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(20);
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient first = await server.ConnectAsync();
        using RawClient second = await server.ConnectAsync();

        disk.Available = new DiskSpace(3L << 20, 1L << 32);
        await Eventually.HoldsAsync(async () => !await TakesSessionAsync(server), Hang.Limit, () => string.Join('\n', server.Log));
        await WaitForValueAsync(server, "213 ");
        using RawClient again = await RawClient.ConnectAsync(server.Endpoint, 30_000, first.Session.SessionId, first.Session.Password);
        Assert.Equal(first.Session.SessionId, again.Session.SessionId);
        Assert.Equal(ErrorCode.NotReadOnly, (await again.CallAsync(OpCode.Multi, Probe)).Header.Error);
        await second.SendFrameAsync(new RequestHeader(9, OpCode.CloseSession));
        Assert.NotNull(await second.ReadReplyAsync());

        disk.Available = LowSpace;
        await Eventually.HoldsAsync(() => TakesSessionAsync(server), Hang.Limit, () => string.Join('\n', server.Log));
        Assert.Equal(ErrorCode.Ok, (await again.CallAsync(OpCode.Multi, Probe)).Header.Error);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Full_disk_purges_old_snapshots_unless_purging_is_disabled(bool purge)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = 16 << 20;
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(20);
        options.PurgeOldFiles = false;
        await using (TestServer first = await TestServer.StartAsync(options))
        {
            // Use an ephemeral znode, because the test copies the first snapshot to later zxids, where a persistent znode would be missing.
            using RawClient client = await first.ConnectAsync();
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1], CreateMode.Ephemeral)).Header.Error);
        }

        // Simulate a directory taken over from Apache, which by default never purges its snapshots.
        string snapshot = Assert.Single(Snapshots());
        string versions = Path.GetDirectoryName(snapshot)!;
        for (int i = 1; i < 9; i++)
            File.Copy(snapshot, Path.Combine(versions, $"snapshot.{i:x}00000000"));

        options.PurgeOldFiles = purge;
        FailingDisk disk = new() { Available = AmpleSpace };
        await using TestServer server = await TestServer.StartAsync(options, disk);
        int before = Snapshots().Length;
        Assert.True(before >= 9);
        bool hasPurgeBegun = false;
        disk.Listing = () => hasPurgeBegun |= Thread.CurrentThread.Name == "Coordination purge";
        disk.Available = LowSpace;
        await WaitForValueAsync(server, "405 ");
        if (purge)
            await Eventually.HoldsAsync(() => Snapshots().Length == 1, Hang.Limit, () => string.Join('\n', Snapshots()));

        // Each disk check asks for a purge, and the checking thread starts it. Stopping the server then waits for the purge's thread.
        int checks = 0;
        disk.Measuring = () => Interlocked.Increment(ref checks);
        await Eventually.HoldsAsync(() => Volatile.Read(ref checks) >= 10, static () => "The server no longer checks its disk.");
        await server.Host.DisposeAsync();
        Assert.Equal(purge, hasPurgeBegun);
        Assert.Equal(purge ? 1 : before, Snapshots().Length);
    }

    /// <summary>
    /// A snapshot that runs out of space is no reason to stop writes: the log may be on another disk, or the disk may be full only briefly.
    /// </summary>
    [Theory]
    [InlineData("open")]
    [InlineData("pwrite")]
    public async Task Snapshot_is_abandoned_on_a_full_disk_and_writes_continue(string call)
    {
        FailingDisk disk = new() { Available = AmpleSpace };
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.SnapshotEvery = 100;
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient client = await server.ConnectAsync();
        disk.Calling = (name, path) =>
        {
            if (name == call && Path.GetFileName(path).StartsWith("tmp-snapshot.", StringComparison.Ordinal))
                throw DiskFaults.Full(name, path);
        };
        await WriteUntilAsync("411 ");
        await Eventually.HoldsAsync(
            () => Directory.GetFiles(_directory.Path, "tmp-*", SearchOption.AllDirectories).Length == 0, Hang.Limit, () => "A part of it stays.");

        disk.Calling = null;
        await WriteUntilAsync("401 ");

        async Task WriteUntilAsync(string output)
        {
            for (int i = 0; !server.Log.Any(line => line.StartsWith(output, StringComparison.Ordinal)); i++)
            {
                Assert.True(i < 10_000, string.Join('\n', server.Log));
                Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/{output.Trim()}-{i}", [1])).Header.Error);
            }
        }
    }

    [Fact]
    public async Task A_busy_server_whose_disk_is_nearly_full_writes_few_snapshots()
    {
        const long reserve = 256 << 20;
        FailingDisk disk = new() { Available = new DiskSpace(reserve + (reserve / 10), 1L << 32) };
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = reserve;
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(5);
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);
        for (int i = 0; i < 500; i++)
            Assert.Equal(ErrorCode.Ok, await SetAsync(client, i));

        await WaitForValueAsync(server, "401 ");
        Assert.InRange(server.Log.Count(static line => line.StartsWith("401 ", StringComparison.Ordinal)), 1, 3);
    }

    private static async Task<bool> TakesSessionAsync(TestServer server)
    {
        using RawClient client = await RawClient.DialAsync(server.Endpoint);
        await client.SendFrameAsync(new ConnectRequest(0, 0, 30_000, 0, new byte[16], false));
        return await client.ReadFrameAsync() is not null;
    }

    private string[] Snapshots() => Directory.GetFiles(_directory.Path, "snapshot*", SearchOption.AllDirectories);

    private static async Task<ErrorCode> SetAsync(RawClient client, int number) =>
        (await client.CallAsync(OpCode.SetData, new SetDataRequest("/a", Value(number), -1))).Header.Error;

    private static byte[] Value(int number) => [.. Enumerable.Repeat((byte)number, 100_000)];

    internal static Task WaitForValueAsync(TestServer server, string line) =>
        Eventually.HoldsAsync(
            () => server.Log.Any(output => output.StartsWith(line, StringComparison.Ordinal)), Hang.Limit, () => string.Join('\n', server.Log));
}
