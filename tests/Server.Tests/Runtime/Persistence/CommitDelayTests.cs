using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Backup;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>
/// When a client creates a znode to wait for a lock that another client holds, the server briefly delays logging the create, so that the
/// create can share an fsync with the next write.
/// </summary>
public sealed class CommitDelayTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly CommitDelay _delay;
    private long _zxid;

    public CommitDelayTests() => _delay = new(new MonotonicClock(_time));

    [Fact]
    public void Create_that_joins_a_lock_queue_is_delayed_and_logged_in_the_same_batch_as_the_next_write()
    {
        Assert.Empty(Write(entries: 1, joinsQueue: true));
        Assert.Empty(Write(entries: 0));

        Assert.Equal([1, 2, 3], Write(entries: 2));
        Assert.Equal(long.MaxValue, _delay.DueAt);
    }

    [Fact]
    public void Log_batch_is_delayed_only_if_its_sole_entry_is_a_create_that_joins_a_lock_queue()
    {
        Assert.Equal([1], Write(entries: 1));
        Assert.Equal([2, 3], Write(entries: 2, joinsQueue: true));
        Assert.Equal([4], Write(entries: 1, joinsQueue: true, isStopping: true));
    }

    [Fact]
    public void Stopping_the_server_flushes_the_delayed_create_of_a_lock_znode()
    {
        Write(entries: 1, joinsQueue: true);

        Assert.Equal([1], Write(entries: 0, isStopping: true));
    }

    [Theory]
    [InlineData(0.2, 1, 10_000)]
    [InlineData(1.0, 1, 19)]
    [InlineData(CommitDelay.MaxDelay, 0, 19)]
    public void Commit_delay_is_used_less_often_if_no_other_write_arrives_during_it(double milliseconds, int following, int delays)
    {
        int delayed = 0;
        for (int i = 0; i < 10_000; i++)
        {
            if (Write(entries: 1, joinsQueue: true).Length > 0)
                continue;

            delayed++;
            _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
            Assert.Equal(following + 1, Write(following).Length);
        }

        Assert.Equal(delays, delayed);
    }

    [Theory]
    [InlineData("/busy/holder", "/busy/again", CreateMode.Ephemeral, 0, true)]
    [InlineData("/busy/holder", "/busy/again", CreateMode.Ephemeral, 10, false)]
    [InlineData("/busy/holder", "/busy/item", CreateMode.Persistent, 0, false)]
    [InlineData("/busy/holder", "/free/next", CreateMode.Ephemeral, 0, false)]
    [InlineData("/free/holder", "/free/again", CreateMode.Ephemeral, 0, false)]
    public void Create_counts_as_joining_a_lock_queue_only_if_other_waiters_exist(string deleted, string created, CreateMode mode, long later, bool joins)
    {
        ReplicaDriver driver = new();
        TestClient client = driver.Connect();
        foreach (string path in (string[])["/busy", "/busy/holder", "/busy/waiter", "/free", "/free/holder"])
            client.CreateOrFail(path);
        client.Delete(deleted);
        RecoveredState afterDelete = driver.Recover();
        client.CreateOrFail(created, mode);
        TransactionRecord[] records = [.. driver.Transactions.Select(static transaction => transaction.Record)];
        HandoverDetector detector = new();

        detector.Committed(records[^2], now: 100);

        Assert.Equal(joins, detector.JoinsQueue(records[^1], afterDelete.Tree, 100 + later));
        Assert.False(detector.JoinsQueue(records[^1], afterDelete.Tree, 100 + later));
    }

    [Fact]
    public async Task Delayed_create_of_a_lock_znode_is_answered_and_durable_even_if_no_other_write_follows()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        using (RawClient client = await ConnectAsync(server))
        {
            await client.CreateAsync("/lock", []);
            await client.CreateAsync("/lock/waiter", []);
            await client.CreateAsync("/lock/0", [], CreateMode.Ephemeral);
            for (int i = 0; i < 20; i++)
            {
                await client.CallAsync(OpCode.Delete, new DeleteRequest($"/lock/{i}", -1));
                Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/lock/{i + 1}", [1], CreateMode.Ephemeral)).Header.Error);
            }
        }

        await server.KillAsync();
        await server.RestartAsync();

        using RawClient reader = await ConnectAsync(server);
        Assert.Equal([1], await reader.ReadAsync("/lock/20"));
    }

    [Fact]
    public async Task Running_server_commits_the_delayed_create_of_a_lock_znode_together_with_the_next_write()
    {
        using TempDirectory directory = new();
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(directory.Path), time: new StoppedTime());
        using RawClient other = await server.ConnectAsync();
        using RawClient previous = await QueueAgainAsync(server);

        Assert.Equal(ErrorCode.NoNode, (await other.CallAsync(OpCode.Exists, new ExistsRequest("/lock/again", false))).Header.Error);
        RawReply release = await other.CallAsync(OpCode.Delete, new DeleteRequest("/lock/waiter", -1));

        ReplyHeader create = (await previous.ReadReplyAsync())!.Header;
        Assert.Equal((ErrorCode.Ok, release.Header.Zxid - 1), (create.Error, create.Zxid));
    }

    [Fact]
    public async Task Restoring_a_backup_while_a_commit_is_being_delayed_does_not_fault_the_server()
    {
        using TempDirectory directory = new();
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(directory.Path), time: new StoppedTime());
        (_, byte[] backup) = await server.Host.SnapshotAsync();
        using RawClient previous = await QueueAgainAsync(server);

        await server.Host.RestoreAsync(backup);

        // A restored server refuses new sessions for a while, so no write can flush the delayed create. Stop the server instead.
        await server.Host.StopAsync(CancellationToken.None);
        Assert.False(server.Host.Faulted.IsCompleted);
    }

    /// <summary>Releases a lock that has a waiter, and rejoins the lock's queue. Returns when the server is delaying the create.</summary>
    private static async Task<RawClient> QueueAgainAsync(TestServer server)
    {
        Assert.SkipUnless(TransportDefault.Kind == TransportKind.Polling, "Only the polling transport delays commits.");
        RawClient client = await server.ConnectAsync();
        foreach (string path in (string[])["/lock", "/lock/holder", "/lock/waiter"])
            await client.CreateAsync(path, []);
        await client.CallAsync(OpCode.Delete, new DeleteRequest("/lock/holder", -1));
        await client.SendAsync(OpCode.Create, RawRequests.Create("/lock/again", [], CreateMode.Ephemeral));
        await Eventually.HoldsAsync(
            () => server.Host.CallAsync(static (replica, _) => replica.Statistics.Outstanding == 1),
            Hang.Limit,
            static () => "the create is not waiting");
        return client;
    }

    private static Task<RawClient> ConnectAsync(EmbeddedServer server) =>
        RawClient.ConnectAsync(System.Net.IPEndPoint.Parse(server.ConnectionString), 60_000);

    /// <summary>Submits new entries to the <see cref="CommitDelay"/>, and returns the zxids that it lets through to the log.</summary>
    private long[] Write(int entries, bool joinsQueue = false, bool isStopping = false)
    {
        LogBatch batch = new();
        using FrameBuffer bytes = batch.Bytes;
        for (int i = 0; i < entries; i++)
        {
            using FrameBuffer entry = new(64);
            var writer = new JuteWriter(entry);
            TransactionCodec.Write(new(new(1, 1, new Zxid(++_zxid), 0), new DeleteTransaction(OpCode.Delete, "/a"), null), ref writer);
            writer.Flush();
            batch.Add(new Zxid(_zxid), entry.WrittenSpan);
        }

        _delay.Apply(batch, joinsQueue, isStopping);
        Assert.Equal(batch.Entries.Select(static entry => entry.Zxid), batch.Entries.Select((_, index) => LogRecord.ZxidOf(batch[index])));
        return [.. batch.Entries.Select(static entry => entry.Zxid.Value)];
    }

    /// <summary>A frozen clock, so that no commit delay expires. The server does not recognize it as a test clock.</summary>
    private sealed class StoppedTime : TimeProvider
    {
        private readonly long _now = System.GetTimestamp();

        public override long GetTimestamp() => _now;
    }
}
