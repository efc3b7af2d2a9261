using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Replication;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>
/// A follower leaves the word that an entry is committed unread while nobody there waits for it. Time stands still, so that it does so for
/// as long as a test likes; a quorum of two has both members' disks, so that an answer of the leader means that the word has been sent.
/// </summary>
public sealed class QuietFollowerTests
{
    [Theory]
    [InlineData(SyncStrategy.Thread)]
    [InlineData(SyncStrategy.InPlace)]
    internal async Task Whoever_reads_is_answered_from_what_lay_unread(SyncStrategy sync)
    {
        StandingTime time = new();
        await using TestEnsemble ensemble = new(2) { Sync = sync, Time = time, Tick = 20_000, Transport = TransportKind.Polling };
        (RawClient writer, TestMember follower) = await BeginAsync(ensemble);
        using RawClient reader = await follower.ConnectAsync();
        Replica replica = (await follower.LookAsync(static replica => replica))!;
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
    public async Task What_lies_unread_is_read_before_long()
    {
        StandingTime time = new();
        await using TestEnsemble ensemble = new(2) { Time = time, Tick = 20_000, Transport = TransportKind.Polling };
        (RawClient writer, TestMember follower) = await BeginAsync(ensemble);
        Replica replica = (await follower.LookAsync(static replica => replica))!;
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
    public async Task Whoever_waits_for_a_change_is_told_at_once()
    {
        StandingTime time = new();
        await using TestEnsemble ensemble = new(2) { Time = time, Tick = 20_000, Transport = TransportKind.Polling };
        (RawClient writer, TestMember follower) = await BeginAsync(ensemble);
        using RawClient watcher = await follower.ConnectAsync();
        time.Stop();
        await writer.CreateAsync("/first", [1]);
        await writer.CreateAsync("/second", [1]);

        // The watch is set while the word on the second lies unread.
        await watcher.CallAsync(OpCode.Exists, new ExistsRequest("/watched", true));
        await writer.CreateAsync("/third", [1]);
        await writer.CreateAsync("/watched", [1]);
        RawReply told = (await watcher.ReadReplyAsync())!;
        Assert.Equal("/watched", told.As<WatcherEvent>().Path);

        // Its own writes, and syncs.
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
        TestMember leader = await ensemble.ServesAsync();
        return (await leader.ConnectAsync(), ensemble.Members.Find(member => member != leader)!);
    }

    /// <summary>Goes on as ever until it is stopped, then only by order.</summary>
    private sealed class StandingTime : TimeProvider
    {
        private long _stoppedAt;

        public void Stop() => Volatile.Write(ref _stoppedAt, base.GetTimestamp());

        public void Pass(int milliseconds) => Interlocked.Add(ref _stoppedAt, milliseconds * TimestampFrequency / 1000);

        public override long GetTimestamp() => Volatile.Read(ref _stoppedAt) is var stopped and not 0 ? stopped : base.GetTimestamp();
    }
}
