using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

public sealed class SlowDiskTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Slow_fsync_is_logged_with_its_size(bool onThread)
    {
        FailingDisk disk = new();
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.Sync = onThread ? SyncStrategy.Thread : SyncStrategy.InPlace;
        options.SlowSyncThreshold = TimeSpan.FromMilliseconds(40);
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient client = await server.ConnectAsync();
        disk.Delay = () => 50;
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", new byte[1000])).Header.Error);

        // On a busy machine, the fsync that opened the session may have been slow too.
        string reported = Assert.Single(
            server.Log, static line => line.StartsWith("400 ", StringComparison.Ordinal) && BytesOf(line) >= 1000);
        Assert.Contains("for 1 transactions (", reported, StringComparison.Ordinal);
        Assert.EndsWith(" bytes), and 0 more bytes are queued. Check the disk", reported.TrimEnd(), StringComparison.Ordinal);
    }

    /// <summary>A hanging disk may never recover, and nothing else would explain why clients get no responses.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Hanging_fsync_is_logged_while_it_is_in_progress(bool onThread)
    {
        FailingDisk disk = new();
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.Sync = onThread ? SyncStrategy.Thread : SyncStrategy.InPlace;
        options.SlowSyncThreshold = TimeSpan.FromMilliseconds(40);
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(20);
        await using TestServer server = await TestServer.StartAsync(options, disk);
        using RawClient client = await server.ConnectAsync();
        bool isReported = false;
        disk.Delay = () =>
        {
            isReported = SpinWait.SpinUntil(
                () => server.Log.Any(static line => line.StartsWith("409 ", StringComparison.Ordinal)), Hang.Limit);
            return 0;
        };
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);
        Assert.True(isReported, string.Join('\n', server.Log));
    }

    /// <summary>With SyncStrategy.InPlace, the hanging fsync blocks the thread that serves all clients.</summary>
    [Theory]
    [InlineData(TransportKind.Polling, false)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, false)]
    internal async Task Reads_are_answered_while_an_fsync_hangs(TransportKind transport, bool failsAtLast)
    {
        using ManualResetEventSlim hangs = new();
        using ManualResetEventSlim responses = new();
        FailingDisk disk = new();
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.Sync = SyncStrategy.InPlace;
        await using TestServer server = await TestServer.StartAsync(options, disk);
        server.ExpectsFault = failsAtLast;
        using RawClient writer = await server.ConnectAsync();
        using RawClient other = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await writer.CreateAsync("/before", [1])).Header.Error);
        try
        {
            disk.Delay = () =>
            {
                hangs.Set();
                responses.Wait(Hang.Limit);
                return failsAtLast ? throw new DiskSyncException("fdatasync", "log", 5, "Input/output error") : 0;
            };
            await writer.SendAsync(OpCode.Create, RawRequests.Create("/first", [2]));
            Assert.True(hangs.Wait(Hang.Limit, TestContext.Current.CancellationToken));
            Assert.Equal([1], await other.ReadAsync("/before"));
            Assert.Null(await other.ReadAsync("/first"));

            // The next write is accepted and queued after the hanging one.
            await other.SendAsync(OpCode.Create, RawRequests.Create("/second", [3]));
            await Eventually.HoldsAsync(
                async () => await server.Host.CallAsync(static (replica, _) => replica.Statistics.Outstanding) == 2,
                Hang.Limit,
                () => string.Join('\n', server.Log),
                TestContext.Current.CancellationToken);
        }
        finally
        {
            disk.Delay = null;
            responses.Set();
        }

        ErrorCode? outcome = failsAtLast ? null : ErrorCode.Ok;
        Assert.Equal(outcome, (await writer.ReadReplyAsync())?.Header.Error);
        Assert.Equal(outcome, (await other.ReadReplyAsync())?.Header.Error);
        if (failsAtLast)
            Assert.IsType<DiskSyncException>(await server.Host.Faulted.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Fsync_faster_than_SlowSyncThreshold_is_not_logged()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.SlowSyncThreshold = TimeSpan.FromHours(1);
        await using TestServer server = await TestServer.StartAsync(options, new FailingDisk { Delay = static () => 50 });
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);
        Assert.DoesNotContain(server.Log, static line => line.StartsWith("400 ", StringComparison.Ordinal));
    }

    private static int BytesOf(string line) =>
        int.Parse(line.Split(" transactions (")[1].Split(' ')[0], System.Globalization.CultureInfo.InvariantCulture);
}
