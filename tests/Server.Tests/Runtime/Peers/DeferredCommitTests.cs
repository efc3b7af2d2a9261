using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Replication;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Peers;

/// <summary>
/// A follower defers reading COMMIT packets while none of its clients waits for them. The clock is frozen, so the deferral lasts as long as
/// the test needs. The quorum needs both members, so a reply from the leader implies that the COMMIT has been sent.
/// </summary>
public sealed class DeferredCommitTests
{
    [Theory]
    [InlineData(SyncStrategy.Thread)]
    [InlineData(SyncStrategy.InPlace)]
    [InlineData(SyncStrategy.InPlace, true)]
    internal async Task Read_on_a_follower_sees_its_deferred_commits(SyncStrategy sync, bool tls = false)
    {
        StoppableTime time = new();
        await using TestEnsemble ensemble = new(2) { Sync = sync, Time = time, Tick = 20_000, Transport = TransportKind.Polling, UsesTls = tls };
        (RawClient writer, TestMember follower) = await BeginAsync(ensemble);
        using RawClient reader = await follower.ConnectAsync();
        Replica replica = (await follower.InspectAsync(static replica => replica))!;
        time.Stop();

        for (int i = 0; i < 50; i++)
        {
            await writer.CreateAsync($"/first{i}", [1]);
            Zxid last = new((await writer.CreateAsync($"/second{i}", [1])).Header.Zxid);
            Assert.True(replica.LastProcessed < last, "The follower was woken.");
            Assert.Equal([1], await reader.ReadAsync($"/second{i}"));
        }

        writer.Dispose();
    }

    [Fact]
    public async Task Idle_follower_applies_deferred_commits_after_a_few_milliseconds()
    {
        StoppableTime time = new();
        await using TestEnsemble ensemble = new(2) { Time = time, Tick = 20_000, Transport = TransportKind.Polling };
        (RawClient writer, TestMember follower) = await BeginAsync(ensemble);
        Replica replica = (await follower.InspectAsync(static replica => replica))!;
        time.Stop();
        await writer.CreateAsync("/first", [1]);
        Zxid last = new((await writer.CreateAsync("/second", [1])).Header.Zxid);
        Assert.True(replica.LastProcessed < last, "The follower was woken.");

        time.Pass(5);
        await Eventually.HoldsAsync(
            () => Task.FromResult(replica.LastProcessed == last),
            Hang.Limit,
            () => $"{replica.LastProcessed} instead of {last}",
            TestContext.Current.CancellationToken);
        writer.Dispose();
    }

    [Fact]
    public async Task Follower_does_not_defer_commits_that_its_clients_watches_writes_or_syncs_depend_on()
    {
        StoppableTime time = new();
        await using TestEnsemble ensemble = new(2) { Time = time, Tick = 20_000, Transport = TransportKind.Polling };
        (RawClient writer, TestMember follower) = await BeginAsync(ensemble);
        using RawClient watcher = await follower.ConnectAsync();
        time.Stop();
        await writer.CreateAsync("/first", [1]);
        await writer.CreateAsync("/second", [1]);

        // Set the watch before the follower has read the second COMMIT.
        await watcher.CallAsync(OpCode.Exists, new ExistsRequest("/watched", true));
        await writer.CreateAsync("/third", [1]);
        await writer.CreateAsync("/watched", [1]);
        RawReply reported = (await watcher.ReadReplyAsync())!;
        Assert.Equal("/watched", reported.As<WatcherEvent>().Path);

        // The follower's own writes and syncs are not deferred either.
        await writer.CreateAsync("/fourth", [1]);
        Assert.Equal(ErrorCode.Ok, (await watcher.CreateAsync("/own", [1])).Header.Error);
        await writer.CreateAsync("/fifth", [1]);
        Assert.Equal(ErrorCode.Ok, (await watcher.CallAsync(OpCode.Sync, new SyncRequest("/"))).Header.Error);
        writer.Dispose();
    }

    private static async Task<(RawClient Writer, TestMember Follower)> BeginAsync(TestEnsemble ensemble)
    {
        LinuxOnly.Require();
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        return (await leader.ConnectAsync(), ensemble.Members.Find(member => member != leader)!);
    }

    /// <summary>A clock that follows the system clock until it is stopped, and then advances only manually.</summary>
    private sealed class StoppableTime : TimeProvider
    {
        private long _stoppedAt;

        public void Stop() => Volatile.Write(ref _stoppedAt, base.GetTimestamp());

        public void Pass(int milliseconds) => Interlocked.Add(ref _stoppedAt, milliseconds * TimestampFrequency / 1000);

        public override long GetTimestamp() => Volatile.Read(ref _stoppedAt) is var stopped and not 0 ? stopped : base.GetTimestamp();
    }
}
