using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Liveness;

/// <summary>
/// Heartbeats detect a dead member quickly. A member that is only slow, or that sends no heartbeats, is not considered dead.
/// </summary>
public sealed class HeartbeatTests
{
    public static TheoryData<int> Seeds => [1, 2, 3, 4, 5];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Silent_leader_is_replaced_within_two_seconds(int seed)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3, seed).StartLedByFirst();
        cluster.Vanish(1);
        cluster.Within(2000, () => cluster[2].IsServing && cluster[3].IsServing && cluster.Cluster.Leader!.Sid != 1, "a new leader serves");
        Assert.Equal((1, 1), (cluster.Count(2, PeerTraceKind.LeaderLost), cluster.Count(3, PeerTraceKind.LeaderLost)));

        cluster.Within(1200, () => !cluster[1].IsLeader, "the old leader steps down");
        Assert.Contains(cluster[1].Trace, static line => line.EndsWith("QuorumLost 1 no heartbeat from servers 2, 3", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Election_winner_that_goes_silent_before_it_is_established_is_replaced(int seed)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(5, seed).StartLedByFirst();
        cluster.Cluster.Crash(cluster[1]);
        cluster.Within(1000, () => cluster[2].Core!.Status is { State: PeerState.Following, Leader: 5 }, "server 5 wins");
        cluster.Vanish(5);
        cluster.Within(2500, () => cluster[4].IsLeader, "server 4 leads");
    }

    [Fact]
    public void Follower_applies_a_heartbeat_timeout_that_its_leader_announces_only_after_the_election()
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyEnsemble.Defaults);
        script.Vote(from: 1, leader: 3);
        script.Advance(200);
        script.RunIteration(static core => core.Receive(3, Notification(PeerState.Leading) with { Leader = 3 }));
        script.Advance(1499);
        Assert.Equal(PeerState.Following, script.Core.Status.State);
        script.Advance(1);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void A_silent_minority_stays_connected_and_causes_no_election()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3).StartLedByFirst();
        cluster.Vanish(3);
        Assert.False(cluster.Run(10_000, () => !cluster[1].IsLeader || !cluster[2].IsServing));
        Assert.Equal(0, cluster.Count(1, PeerTraceKind.LinkClosed));
    }

    [Fact]
    public void Slow_disks_cause_no_election()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3).StartLedByFirst();
        int epoch = cluster[1].Core!.Status.Epoch;
        cluster.DiskDelays[1] = cluster.DiskDelays[2] = cluster.DiskDelays[3] = 2000;
        for (int i = 2; i < 6; i++)
            cluster.Commit(i);
        Assert.All(cluster.Cluster.Peers, peer => Assert.Equal((true, epoch), (peer.IsServing, peer.Core!.Status.Epoch)));
    }

    /// <summary>Apache servers announce no heartbeat, just like a member whose heartbeat is disabled.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Heartbeat_timeout_does_not_apply_if_either_the_leader_or_the_follower_has_disabled_it(bool leaderHasOne)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3, options: o => (o.Sid == 1) == leaderHasOne ? o : o with { HeartbeatTimeout = 0 }).StartLedByFirst();
        cluster.Vanish(1);
        Assert.False(cluster.Run(20_000, () => cluster.Cluster.Peers.Any(static peer => !peer.IsServing)));
    }

    [Fact]
    public void Longer_heartbeat_timeout_applies_if_the_leader_and_the_follower_configure_different_ones()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3, options: static o => o.Sid == 1 ? o with { HeartbeatTimeout = 12_000 } : o).StartLedByFirst();
        Assert.False(cluster.Run(10_000, () => !cluster[2].IsServing));
        cluster.Vanish(1);
        Assert.False(cluster.Run(9000, () => !cluster[2].IsServing));
        cluster.Within(3500, () => cluster.Cluster.Leader!.Sid != 1, "a new leader serves");
    }

    [Fact]
    public void Silent_leader_connection_is_closed_after_syncLimit_even_if_election_notifications_keep_arriving()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(2, options: static o => o with { Tick = 2000, SyncLimit = 5 }).StartLedByFirst();
        cluster.Vanish(1);
        Assert.InRange(RepeatUntil(() => !cluster[1].IsServing || !cluster[2].IsServing), 9500, 10_500);

        long RepeatUntil(Func<bool> condition)
        {
            long start = cluster.Cluster.Now;
            while (!cluster.Run(200, condition) && cluster.Cluster.Now < start + 30_000)
            {
                cluster[2].RunIteration(static core => core.Receive(1, Notification(PeerState.Leading)));
                cluster[1].RunIteration(static core => core.Receive(2, Notification(PeerState.Following)));
            }

            return cluster.Cluster.Now - start;
        }
    }

    [Fact]
    public void Pause_of_the_local_process_does_not_count_as_silence_of_its_peers()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3).StartLedByFirst();
        cluster.Cluster.Advance(10_000);
        Assert.False(cluster.Run(3000, () => cluster.Cluster.Peers.Any(static peer => !peer.IsServing)));
    }

    [Fact]
    public void A_follower_does_not_leave_during_a_long_snapshot_transfer()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3, options: static o => o with { ForceSnapshot = true }).StartLedByFirst();
        cluster.Cluster.Crash(cluster[3]);
        cluster.Commit(2);
        cluster[3].Start();
        cluster.Within(1000, () => cluster[1].Transfers.Count > 0, "the snapshot is requested");
        Action transfer = Assert.Single(cluster[1].Transfers).Do;
        cluster[1].Transfers.Clear();
        Assert.False(cluster.Run(10_000, () => cluster[3].Core!.Status.State != PeerState.Following));
        transfer();
        cluster.Within(100, () => cluster[3].IsServing, "server 3 serves");
    }

    [Fact]
    public void Reply_to_a_heartbeat_sent_before_a_sync_request_does_not_complete_that_request()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(2).StartLedByFirst();
        Wire wire = Assert.Single(cluster.Cluster.Wires);
        cluster.Run(100, static () => false);
        cluster.Within(300, () => wire.Up.InFlight.Count > 0, "a reply to a heartbeat is in flight");
        cluster[1].Sync();
        wire.Down.InFlight.Clear();
        cluster.Within(0, () => wire.Up.InFlight.Count == 0, "the reply arrives");
        Assert.Equal(0, cluster[1].SyncsConfirmed);
    }

    [Fact]
    public void Follower_stays_connected_to_its_leader_while_a_partial_packet_keeps_arriving()
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyEnsemble.Defaults);
        script.Vote(from: 1, leader: 3);
        script.Advance(200);
        script.RunIteration(static core => core.Receive(3, Notification(PeerState.Leading) with { Leader = 3 }));
        ScriptLink leader = script.ConnectToLeader();
        leader.Receive("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1", "Ping 0x100000000");
        leader.TakeSent();
        script.Network.Clear();

        for (int i = 0; i < 50; i++)
        {
            script.Advance(100);
            script.RunIteration(core => core.BytesArrived(leader.Link));
        }

        // The follower sends its heartbeats on the election port instead of as ping replies, because the leader would count a ping reply
        // toward the quorum that completes a pending sync request.
        Assert.Empty(leader.TakeSent());
        Assert.Equal(10, script.Network.Count(static command => command is { Kind: NetworkCommandKind.Notify, Sid: 3 }));
        script.Advance(1499);
        Assert.Equal(PeerState.Following, script.Core.Status.State);
        script.Advance(1);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void Partial_packet_keeps_a_follower_connected_but_completes_no_sync_request_and_commits_nothing()
    {
        CoreScript script = new(sid: 2, options: FaultyEnsemble.Defaults);
        script.Vote(from: 1, leader: 2);
        ScriptLink follower = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        follower.Receive("AckEpoch 0x0 00000000", "Ack 0x100000000");
        script.RunIteration(static core => core.Receive(1, Notification(PeerState.Following) with { Leader = 2 }));
        script.RunIteration(static core => core.ConfirmSync(null));
        Zxid proposed = script.Propose();

        for (int i = 0; i < 50; i++)
        {
            script.Advance(100);
            script.RunIteration(core => core.BytesArrived(follower.Link));
        }

        Assert.True(script.Core.MayPropose);
        Assert.DoesNotContain("sync confirmed", script.Reported);
        Assert.True(script.Core.LastCommitted < proposed);
        script.Advance(2500);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    private static ElectionNotification Notification(PeerState state) =>
        new(state, 1, default, 1, 1, ElectionNotification.CurrentVersion, "") { HeartbeatTimeout = 1500 };
}
