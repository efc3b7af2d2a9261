using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.World;

namespace Coordination.Server.Tests.Consensus;

/// <summary>The heartbeat detects a silent member quickly, and never mistakes a slow member or an older release for a dead one.</summary>
public sealed class HeartbeatTests
{
    public static TheoryData<int> Seeds => [1, 2, 3, 4, 5];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Silent_leader_is_replaced_within_two_seconds(int seed)
    {
        FaultyWorld world = new FaultyWorld(3, seed).StartLedByFirst();
        world.Vanish(1);
        world.Within(2000, () => world[2].IsServing && world[3].IsServing && world.World.Leader!.Sid != 1, "a new leader serves");
        Assert.Equal((1, 1), (world.Count(2, PeerTraceKind.LeaderLost), world.Count(3, PeerTraceKind.LeaderLost)));

        world.Within(1200, () => !world[1].IsLeader, "the old leader steps down");
        Assert.Contains(world[1].Trace, static line => line.EndsWith("QuorumLost 1 no heartbeat from servers 2, 3", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Election_winner_that_goes_silent_before_it_is_established_is_replaced(int seed)
    {
        FaultyWorld world = new FaultyWorld(5, seed).StartLedByFirst();
        world.World.Crash(world[1]);
        world.Within(1000, () => world[2].Core!.Status is { State: PeerState.Following, Leader: 5 }, "server 5 wins");
        world.Vanish(5);
        world.Within(2500, () => world[4].IsLeader, "server 4 leads");
    }

    [Fact]
    public void Follower_applies_the_heartbeat_timeout_of_a_leader_that_announces_it_after_the_election()
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyWorld.Defaults);
        script.Vote(from: 1, leader: 3);
        script.Advance(200);
        script.Turn(static core => core.Receive(3, Notification(PeerState.Leading) with { Leader = 3 }));
        script.Advance(1499);
        Assert.Equal(PeerState.Following, script.Core.Status.State);
        script.Advance(1);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void A_silent_minority_stays_connected_and_causes_no_election()
    {
        FaultyWorld world = new FaultyWorld(3).StartLedByFirst();
        world.Vanish(3);
        Assert.False(world.Run(10_000, () => !world[1].IsLeader || !world[2].IsServing));
        Assert.Equal(0, world.Count(1, PeerTraceKind.LinkClosed));
    }

    [Fact]
    public void Slow_disks_cause_no_election()
    {
        FaultyWorld world = new FaultyWorld(3).StartLedByFirst();
        int epoch = world[1].Core!.Status.Epoch;
        world.DiskDelays[1] = world.DiskDelays[2] = world.DiskDelays[3] = 2000;
        for (int i = 2; i < 6; i++)
            world.Commit(i);
        Assert.All(world.World.Peers, peer => Assert.Equal((true, epoch), (peer.IsServing, peer.Core!.Status.Epoch)));
    }

    /// <summary>Apache servers and release 0.1.0 announce no heartbeat, just like a member whose heartbeat is disabled.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_syncLimit_applies_if_one_side_has_no_heartbeat(bool leaderHasOne)
    {
        FaultyWorld world = new FaultyWorld(3, options: o => (o.Sid == 1) == leaderHasOne ? o : o with { HeartbeatTimeout = 0 }).StartLedByFirst();
        world.Vanish(1);
        Assert.False(world.Run(20_000, () => world.World.Peers.Any(static peer => !peer.IsServing)));
    }

    [Fact]
    public void Longer_of_two_heartbeat_timeouts_applies()
    {
        FaultyWorld world = new FaultyWorld(3, options: static o => o.Sid == 1 ? o with { HeartbeatTimeout = 12_000 } : o).StartLedByFirst();
        Assert.False(world.Run(10_000, () => !world[2].IsServing));
        world.Vanish(1);
        Assert.False(world.Run(9000, () => !world[2].IsServing));
        world.Within(3500, () => world.World.Leader!.Sid != 1, "a new leader serves");
    }

    [Fact]
    public void Repeated_notifications_keep_a_busy_member_alive_only_until_syncLimit()
    {
        FaultyWorld world = new FaultyWorld(2, options: static o => o with { Tick = 2000, SyncLimit = 5 }).StartLedByFirst();
        world.Vanish(1);
        Assert.InRange(RepeatUntil(() => !world[1].IsServing || !world[2].IsServing), 9500, 10_500);

        long RepeatUntil(Func<bool> condition)
        {
            long start = world.World.Now;
            while (!world.Run(200, condition) && world.World.Now < start + 30_000)
            {
                world[2].Turn(static core => core.Receive(1, Notification(PeerState.Leading)));
                world[1].Turn(static core => core.Receive(2, Notification(PeerState.Following)));
            }

            return world.World.Now - start;
        }
    }

    [Fact]
    public void Pause_of_the_local_process_does_not_count_as_silence_of_its_peers()
    {
        FaultyWorld world = new FaultyWorld(3).StartLedByFirst();
        world.World.Advance(10_000);
        Assert.False(world.Run(3000, () => world.World.Peers.Any(static peer => !peer.IsServing)));
    }

    [Fact]
    public void A_follower_does_not_leave_during_a_long_snapshot_transfer()
    {
        FaultyWorld world = new FaultyWorld(3, options: static o => o with { ForceSnapshot = true }).StartLedByFirst();
        world.World.Crash(world[3]);
        world.Commit(2);
        world[3].Start();
        world.Within(1000, () => world[1].Transfers.Count > 0, "the snapshot is requested");
        Action transfer = Assert.Single(world[1].Transfers).Do;
        world[1].Transfers.Clear();
        Assert.False(world.Run(10_000, () => world[3].Core!.Status.State != PeerState.Following));
        transfer();
        world.Within(100, () => world[3].IsServing, "server 3 serves");
    }

    [Fact]
    public void A_heartbeat_that_was_sent_before_a_sync_does_not_confirm_it()
    {
        FaultyWorld world = new FaultyWorld(2).StartLedByFirst();
        Wire wire = Assert.Single(world.World.Wires);
        world.Run(100, static () => false);
        world.Within(300, () => wire.Up.InFlight.Count > 0, "a reply to a heartbeat is in flight");
        world[1].Sync();
        wire.Down.InFlight.Clear();
        world.Within(0, () => wire.Up.InFlight.Count == 0, "the reply arrives");
        Assert.Equal(0, world[1].SyncsConfirmed);
    }

    [Fact]
    public void Follower_keeps_its_leader_only_while_bytes_keep_arriving()
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyWorld.Defaults);
        script.Vote(from: 1, leader: 3);
        script.Advance(200);
        script.Turn(static core => core.Receive(3, Notification(PeerState.Leading) with { Leader = 3 }));
        ScriptLink leader = script.Reaches();
        leader.Hears("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1", "Ping 0x100000000");
        leader.Says();
        script.Network.Clear();

        for (int i = 0; i < 50; i++)
        {
            script.Advance(100);
            script.Turn(core => core.BytesArrived(leader.Link));
        }

        // A ping reply would confirm a sync, so the follower shows that it is alive on the election port.
        Assert.Empty(leader.Says());
        Assert.Equal(10, script.Network.Count(static order => order is { Kind: NetworkOrderKind.Notify, Sid: 3 }));
        script.Advance(1499);
        Assert.Equal(PeerState.Following, script.Core.Status.State);
        script.Advance(1);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void Partial_packet_keeps_a_follower_connected_but_confirms_no_sync_and_commits_nothing()
    {
        CoreScript script = new(sid: 2, options: FaultyWorld.Defaults);
        script.Vote(from: 1, leader: 2);
        ScriptLink follower = script.Comes(isOwn: true, sid: 1, accepted: 0);
        follower.Hears("AckEpoch 0x0 00000000", "Ack 0x100000000");
        script.Turn(static core => core.Receive(1, Notification(PeerState.Following) with { Leader = 2 }));
        script.Turn(static core => core.ConfirmSync(null));
        Zxid proposed = script.Propose();

        for (int i = 0; i < 50; i++)
        {
            script.Advance(100);
            script.Turn(core => core.BytesArrived(follower.Link));
        }

        Assert.True(script.Core.MayPropose);
        Assert.DoesNotContain("sync confirmed", script.Told);
        Assert.True(script.Core.LastCommitted < proposed);
        script.Advance(2500);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    private static ElectionNotification Notification(PeerState state) =>
        new(state, 1, default, 1, 1, ElectionNotification.CurrentVersion, "") { HeartbeatTimeout = 1500 };
}
