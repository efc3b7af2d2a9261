using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Roles;

/// <summary>Tests a leader's packets against sequences recorded from Apache servers.</summary>
public sealed class LeaderScriptTests
{
    private static Zxid Z(int epoch, uint counter) => Zxid.Create(epoch, counter);

    /// <summary>An established leader of epoch 1, and the link of its follower with ID 1.</summary>
    private static (CoreScript Leader, ScriptLink Follower) Established(
        bool isCoordination = true, int voters = 2, int observers = 0, Func<ZabOptions, ZabOptions>? options = null)
    {
        var script = new CoreScript(sid: voters, voters, observers, options: options);
        for (long sid = 1; sid < voters; sid++)
            script.Vote(from: sid, leader: voters);
        List<ScriptLink> links = [];
        for (long sid = 1; sid < voters; sid++)
            links.Add(script.AcceptLearner(isCoordination, sid, accepted: 0));
        foreach (ScriptLink link in links)
            link.Receive("AckEpoch 0x0 00000000");
        foreach (ScriptLink link in links)
        {
            link.Receive("Ack 0x100000000");
            link.TakeSent();
        }

        Assert.True(script.Core.MayPropose);
        return (script, links[0]);
    }

    [Fact]
    public void Leader_of_a_new_ensemble_completes_the_handshake_and_sends_pings()
    {
        var script = new CoreScript(sid: 2);
        script.Vote(from: 1, leader: 2);
        ScriptLink follower = script.AcceptLearner(isCoordination: false, sid: 1, accepted: 0);
        Assert.Equal(["LeaderInfo 0x100000000 00010000"], follower.TakeSent());
        follower.Receive("AckEpoch 0x0 00000000");
        Assert.Equal(["Diff 0x0", "NewLeader 0x100000000 config"], follower.TakeSent());
        Assert.False(script.Core.MayPropose);
        follower.Receive("Ack 0x100000000");
        Assert.Equal(["UpToDate -1"], follower.TakeSent());
        follower.Receive("Ack 0x100000000");
        Assert.True(script.Core.MayPropose);
        script.Advance(500);
        Assert.Equal(["Ping 0x100000000"], follower.TakeSent());
        Assert.Equal(["Leading begins", "Leading established in 1"], script.Reported);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Unknown_server_with_an_epoch_near_the_maximum_is_rejected_without_raising_the_epoch(bool comesEarly)
    {
        var script = new CoreScript(sid: 3, voters: 3);
        ScriptLink? early = comesEarly ? script.AcceptLearner(isCoordination: false, sid: 99, accepted: int.MaxValue - 1) : null;
        script.Vote(from: 1, leader: 3);
        script.Vote(from: 2, leader: 3);
        ScriptLink outsider = early ?? script.AcceptLearner(isCoordination: false, sid: 99, accepted: int.MaxValue - 1);
        Assert.Equal((PeerState.Leading, true), (script.Core.Status.State, outsider.IsClosed));
        Assert.Equal(["LeaderInfo 0x100000000 00010000"], script.AcceptLearner(isCoordination: false, sid: 1, accepted: 0).TakeSent());
    }

    /// <summary>The followers may finish their elections before the leader does.</summary>
    [Fact]
    public void Leader_keeps_the_connections_of_all_voters_that_connect_before_its_election_ends()
    {
        var script = new CoreScript(sid: Quorum.MaxVoters, voters: Quorum.MaxVoters);
        ScriptLink[] early = [.. Enumerable.Range(1, Quorum.MaxVoters - 1).Select(sid => script.AcceptLearner(isCoordination: true, sid, accepted: 0))];
        Assert.DoesNotContain(early, static link => link.IsClosed);
    }

    /// <summary>
    /// The restarted voter begins at round 1, finds a leader without followers, and cannot rejoin (ZOOKEEPER-3109). The leader must still
    /// wait for a voter that is merely slow to finish its election, even with short ticks.
    /// </summary>
    [Theory]
    [InlineData(100)]
    [InlineData(1000)]
    public void New_leader_returns_to_LOOKING_if_the_only_voter_that_could_complete_its_quorum_restarts(int tick)
    {
        var script = new CoreScript(sid: 2, voters: 3, options: options => options with { Tick = tick });
        script.RunIteration(static core => core.SetReachable(3, isReachable: false));
        script.Vote(from: 1, leader: 2);
        ScriptLink follower = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        script.RunIteration(core => core.Lost(follower.Link));
        script.Vote(from: 1, leader: 1);
        script.Advance(script.Core.Election.FinalWait + tick - 1);
        script.Vote(from: 1, leader: 1);
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
        script.Advance(1);
        script.Vote(from: 1, leader: 1);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    /// <summary>
    /// If the leader accepted this learner, it would propose empty entries forever, trying to get past the learner's zxid.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Learner_that_reports_a_zxid_that_was_never_proposed_is_rejected(bool isEstablished)
    {
        CoreScript script = isEstablished ? Established(voters: 3).Leader : new CoreScript(sid: 3, voters: 3);
        ScriptLink? follower = null;
        if (!isEstablished)
        {
            script.Vote(from: 1, leader: 3);
            script.Vote(from: 2, leader: 3);
            follower = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        }

        ScriptLink outsider = script.AcceptLearner(isCoordination: false, sid: 99, accepted: 0);
        outsider.Receive("AckEpoch 0x7fffffffffffffff FFFFFFFF");
        follower?.Receive("AckEpoch 0x0 00000000", "Ack 0x100000000");
        Assert.True(outsider.IsClosed);
        Assert.Equal((true, Zxid.Zero), (script.Core.MayPropose, script.Core.History.Last));
    }

    /// <summary>
    /// With two voters, the leader could never commit again if the impostor's disconnect cleared the leader's own acknowledgements.
    /// </summary>
    [Fact]
    public void Learner_that_claims_the_leaders_id_is_rejected_and_the_leader_still_counts_toward_the_quorum()
    {
        (CoreScript script, ScriptLink follower) = Established();
        ScriptLink outsider = script.AcceptLearner(isCoordination: false, sid: 2, accepted: 1);
        bool isRejected = outsider.IsClosed;
        script.RunIteration(core => core.Lost(outsider.Link));
        script.RunIteration(static core => core.ConfirmSync(null));
        follower.Receive("Ping 0x100000000");
        Assert.Equal((true, true), (isRejected, script.Reported.Contains("sync confirmed")));
    }

    [Fact]
    public void Follower_that_reconnects_in_the_same_epoch_receives_the_entries_that_it_missed()
    {
        (CoreScript script, ScriptLink follower) = Established();
        for (uint i = 1; i <= 3; i++)
        {
            script.Propose();
            follower.Receive($"Ack {Z(1, i)}");
        }

        follower.TakeSent();
        ScriptLink again = script.AcceptLearner(isCoordination: false, sid: 1, accepted: 1);
        Assert.True(follower.IsClosed);
        Assert.Equal(["LeaderInfo 0x100000000 00010000"], again.TakeSent());
        again.Receive("AckEpoch 0x100000001 FFFFFFFF");
        Assert.Equal(
            [
                "Diff 0x100000003",
                CoreScript.Packet("Proposal", Z(1, 2)), "Commit 0x100000002",
                CoreScript.Packet("Proposal", Z(1, 3)), "Commit 0x100000003",
                "NewLeader 0x100000000 config",
            ],
            again.TakeSent());
        again.Receive("Ack 0x100000000");
        Assert.Equal(["UpToDate -1"], again.TakeSent());
    }

    [Fact]
    public void Outstanding_proposals_are_sent_after_NEWLEADER_and_before_their_commits()
    {
        (CoreScript script, ScriptLink follower) = Established(voters: 3);
        Zxid first = script.Propose();
        follower.Receive($"Ack {first}");
        Zxid open = script.Propose();
        ScriptLink again = script.AcceptLearner(isCoordination: false, sid: 2, accepted: 1);
        again.TakeSent();
        again.Receive("AckEpoch 0x0 FFFFFFFF");
        Assert.Equal(TransferKind.SendSnapshot, script.Transfers[^1].Kind);
        Assert.Empty(again.TakeSent());
        script.RunIteration(core => core.SnapshotSent(again.Link, first));
        Assert.Equal(["NewLeader 0x100000000 config", CoreScript.Packet("Proposal", open)], again.TakeSent());
        follower.Receive($"Ack {open}");
        Assert.Equal([$"Commit {open}"], again.TakeSent());
        again.Receive("Ack 0x100000000");
        Assert.Equal(["UpToDate -1"], again.TakeSent());
    }

    [Fact]
    public void Coordination_follower_that_is_ahead_in_the_same_epoch_is_told_to_truncate()
    {
        (CoreScript script, ScriptLink follower) = Established();
        follower.Receive($"Ack {script.Propose()}");
        ScriptLink again = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 1);
        again.TakeSent();
        again.Receive("AckEpoch 0x100000003 FFFFFFFF");
        Assert.Equal(["Truncate 0x100000001", "NewLeader 0x100000000 config"], again.TakeSent());
    }

    [Fact]
    public void Apache_follower_with_diverged_entries_gets_a_snapshot_after_the_leader_commits_a_no_op()
    {
        var script = new CoreScript(sid: 3, voters: 3, last: Z(3, 40), accepted: 4, current: 4);
        script.Vote(from: 1, leader: 3, Z(3, 40), epoch: 4);
        script.Vote(from: 2, leader: 3, Z(3, 40), epoch: 4);
        ScriptLink follower = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 4);
        follower.Receive("AckEpoch 0x300000028 00000004", "Ack 0x500000000");
        Assert.True(script.Core.MayPropose);
        follower.TakeSent();

        ScriptLink apache = script.AcceptLearner(isCoordination: false, sid: 2, accepted: 4);
        apache.TakeSent();
        apache.Receive("AckEpoch 0x30000002d 00000003");
        Assert.Empty(apache.TakeSent());
        Assert.Empty(script.Transfers);
        Assert.Equal([CoreScript.Packet("Proposal", Z(5, 1))], follower.TakeSent());
        follower.Receive("Ack 0x500000001");
        Assert.Equal(TransferKind.SendSnapshot, script.Transfers[^1].Kind);
        script.RunIteration(core => core.SnapshotSent(apache.Link, Z(5, 1)));
        Assert.Equal(["NewLeader 0x500000000 config"], apache.TakeSent());
    }

    [Fact]
    public void New_leader_without_a_quorum_sends_a_snapshot_and_a_no_op_to_a_diverged_Apache_follower()
    {
        var script = new CoreScript(sid: 2, last: Z(3, 40), accepted: 4, current: 4);
        script.Vote(from: 1, leader: 2, Z(3, 40), epoch: 4);
        ScriptLink apache = script.AcceptLearner(isCoordination: false, sid: 1, accepted: 4);
        apache.TakeSent();
        apache.Receive("AckEpoch 0x30000002d 00000003");
        Assert.Equal(Z(5, 1), script.Core.History.Last);
        Assert.Equal(TransferKind.SendSnapshot, script.Transfers[^1].Kind);
        script.RunIteration(core => core.SnapshotSent(apache.Link, Z(3, 40)));
        Assert.Equal(
            [CoreScript.Packet("Proposal", Z(5, 1)), "Commit 0x500000001", "NewLeader 0x500000000 config"],
            apache.TakeSent());
        apache.Receive("Ack 0x500000000");
        Assert.Equal(["UpToDate -1"], apache.TakeSent());
        Assert.Equal(Z(5, 1), script.Core.LastCommitted);
        Assert.Equal([new Entry(Z(5, 1), 0)], script.Delivered);
    }

    [Fact]
    public void Leader_tolerates_acknowledgements_of_old_entries_before_and_after_the_NEWLEADER_ack()
    {
        var script = new CoreScript(sid: 2, last: Z(2, 2), accepted: 2, current: 2);
        script.Vote(from: 1, leader: 2, Z(2, 2), epoch: 2);
        ScriptLink apache = script.AcceptLearner(isCoordination: false, sid: 1, accepted: 2);
        apache.Receive("AckEpoch 0x200000001 00000002");
        script.RunIteration(core => core.HistoryLocated(apache.Link, Z(2, 1)));
        script.RunIteration(core => core.HistorySent(apache.Link, Z(2, 2)));
        apache.TakeSent();
        apache.Receive("Ack 0x200000002");
        Assert.False(script.Core.MayPropose);
        apache.Receive("Ack 0x300000000", "Ack 0x200000002", "Ack 0x300000000");
        Assert.True(script.Core.MayPropose);
        Assert.Equal(["UpToDate -1"], apache.TakeSent());
    }

    /// <summary>The leader pings the waiting follower, because an Apache server would otherwise time out.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void First_synchronized_follower_stays_connected_while_the_leader_waits_for_a_quorum(bool isCoordination)
    {
        var script = new CoreScript(sid: 5, voters: 5);
        for (long sid = 1; sid < 5; sid++)
            script.Vote(from: sid, leader: 5);
        ScriptLink first = script.AcceptLearner(isCoordination, sid: 1, accepted: 0);
        ScriptLink second = script.AcceptLearner(isCoordination, sid: 2, accepted: 0);
        first.Receive("AckEpoch 0x0 00000000");
        second.Receive("AckEpoch 0x0 00000000");
        first.Receive("Ack 0x100000000");
        first.TakeZab();
        script.Advance(script.Core.Options.SyncMilliseconds + script.Core.Options.Tick);
        Assert.False(first.IsClosed);
        string[] output = first.TakeZab();
        Assert.NotEmpty(output);
        Assert.All(output, static packet => Assert.Equal("Ping 0x100000000", packet));

        second.Receive("Ack 0x100000000");
        Assert.True(script.Core.MayPropose);
        Assert.Equal(["UpToDate -1"], first.TakeZab());
        script.Advance(script.Core.Options.Tick * 2);
        Assert.Equal((false, PeerState.Leading), (first.IsClosed, script.Core.Status.State));
    }

    /// <summary>
    /// The leader must choose its successor by recent activity. All followers, even one that hangs later, start serving at the same moment,
    /// so that time says nothing about their health.
    /// </summary>
    [Fact]
    public void Removed_leader_transfers_leadership_to_the_most_recently_active_follower()
    {
        QuorumConfiguration without = new SimulatedEnsemble(voters: 4).Configuration.WithVersion(Z(1, 1).Value);
        var script = new CoreScript(sid: 5, voters: 5, last: Z(1, 1), accepted: 1, current: 1,
            starts: start => start with { Proposed = without });
        for (long sid = 1; sid < 5; sid++)
            script.Vote(from: sid, leader: 5, Z(1, 1), epoch: 1);
        ScriptLink[] followers = [.. Enumerable.Range(1, 3).Select(sid => script.AcceptLearner(isCoordination: true, sid, accepted: 1))];
        foreach (ScriptLink follower in followers)
            follower.Receive("AckEpoch 0x100000001 00000001");
        followers[0].Receive("Ack 0x200000000");
        script.Advance(script.Core.Options.Tick);
        followers[1].Receive("Ack 0x200000000");
        script.Advance(1);
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
        followers[2].Receive("Ack 0x200000000");
        Assert.Equal((PeerState.Following, 3L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Fact]
    public void Commits_are_sent_once_and_in_order_for_any_order_of_acknowledgements()
    {
        (CoreScript script, ScriptLink follower) = Established();
        script.HoldsDisk = true;
        Zxid[] zxids = [script.Propose(), script.Propose(), script.Propose()];
        follower.TakeSent();
        follower.Receive($"Ack {zxids[2]}");
        Assert.Empty(follower.TakeSent());
        script.Release();
        Assert.Equal(["Commit 0x100000001", "Commit 0x100000002", "Commit 0x100000003"], follower.TakeSent());
        follower.Receive($"Ack {zxids[1]}", $"Ack {zxids[2]}", "Ack 0x100000009", "Ack 0x100000000");
        Assert.Empty(follower.TakeSent());
        Assert.Equal(zxids, script.Delivered.Select(static entry => entry.Zxid));
    }

    [Fact]
    public void Leader_with_a_slow_disk_commits_on_follower_acks_and_delivers_before_its_own_write()
    {
        (CoreScript script, ScriptLink follower) = Established(voters: 3);
        ScriptLink second = script.AcceptLearner(isCoordination: true, sid: 2, accepted: 1);
        second.Receive("AckEpoch 0x0 FFFFFFFF", "Ack 0x100000000");
        script.HoldsDisk = true;
        Zxid zxid = script.Propose();
        follower.Receive($"Ack {zxid}");
        Assert.NotEqual(zxid, script.Core.LastCommitted);
        second.Receive($"Ack {zxid}");
        Assert.Equal(zxid, script.Core.LastCommitted);
        Assert.Single(script.Delivered);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Leader_drops_the_non_voter_with_the_largest_backlog_when_their_total_exceeds_the_limit(bool isObserver)
    {
        (CoreScript script, ScriptLink follower) = Established(observers: 3, options: static options => options with { MaxObserversBytes = 2000 });
        ScriptLink[] outsiders = [AcceptLearner(3), AcceptLearner(4), AcceptLearner(5)];
        for (uint i = 1; !outsiders[2].IsClosed; i++)
        {
            outsiders[0].TakeSent();
            if (i > 3)
                outsiders[1].TakeSent();
            follower.Receive($"Ack {script.Propose()}");

            // The leader gives learners one tick to read their queued packets before it disconnects any.
            if (Waiting() > 2000)
            {
                Assert.DoesNotContain(outsiders, static link => link.IsClosed);
                script.Advance(1000);
            }

            Assert.InRange(Waiting(), 0, 2000);
        }

        // The backlog limit does not apply to voters. A new learner's synchronization waits until the others have read their backlog.
        Assert.Equal((false, false, false), (outsiders[0].IsClosed, outsiders[1].IsClosed, follower.IsClosed));
        outsiders[0].TakeSent();
        outsiders[1].TakeSent();
        outsiders[1].Link.Unsent = 1001;
        ScriptLink late = script.AcceptLearner(isCoordination: true, sid: 6, accepted: 0, isObserver);
        late.TakeSent();
        late.Receive("AckEpoch 0x0 00000000");
        Assert.Empty(script.Transfers);
        outsiders[1].Link.Unsent = 0;
        script.Advance(500);
        Assert.Single(script.Transfers);

        int Waiting() => outsiders.Where(static link => !link.IsClosed).Sum(static link => link.Link.Output.Length);

        ScriptLink AcceptLearner(long sid)
        {
            ScriptLink link = script.AcceptLearner(isCoordination: true, sid, accepted: 0, isObserver);
            link.Receive("AckEpoch 0x0 00000000", "Ack 0x100000000");
            link.TakeSent();
            return link;
        }
    }

    [Fact]
    public void Acknowledgement_of_a_zxid_between_two_epochs_is_ignored()
    {
        var script = new CoreScript(sid: 2, last: Z(1, 5), accepted: 1, current: 1);
        script.Vote(from: 1, leader: 2, Z(1, 5), epoch: 1);
        ScriptLink follower = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 1);
        follower.Receive($"AckEpoch {Z(1, 5)} 00000001", $"Ack {Z(2, 0)}");
        Zxid zxid = script.Propose();

        follower.Receive($"Ack {Z(1, 99)}");
        Assert.Equal(Z(1, 5), script.Core.LastCommitted);
        follower.Receive($"Ack {zxid}");
        Assert.Equal(zxid, Assert.Single(script.Delivered).Zxid);
    }

    [Fact]
    public void Observer_receives_only_committed_entries_and_its_acknowledgements_do_not_count()
    {
        (CoreScript script, ScriptLink follower) = Established(observers: 1);
        ScriptLink observer = script.AcceptLearner(isCoordination: false, sid: 3, accepted: 0, isObserver: true);
        observer.Receive("AckEpoch 0x0 00000000");
        Assert.Equal(["LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000 config"], observer.TakeSent());
        observer.Receive("Ack 0x100000000", "Ack 0x100000000");
        Assert.Equal(["UpToDate -1"], observer.TakeSent());
        Zxid zxid = script.Propose();
        observer.Receive($"Ack {zxid}");
        Assert.Empty(observer.TakeSent());
        follower.Receive($"Ack {zxid}");
        Assert.Equal([CoreScript.Packet("Inform", zxid)], observer.TakeSent());
    }
}
