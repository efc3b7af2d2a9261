using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus;

/// <summary>
/// One test for each step of Zab as numbered in the paper (Junqueira, Reed, Serafini, DSN 2011). L is a leader step and F a follower step.
/// The first number is the phase: discovery, synchronization or broadcast.
/// </summary>
public sealed class ZabPaperTests
{
    private static Zxid Z(int epoch, uint counter) => Zxid.Create(epoch, counter);

    private static CoreScript Leader(int voters = 3, Zxid last = default, int epoch = 0)
    {
        var script = new CoreScript(sid: voters, voters, last: last, accepted: epoch, current: epoch);
        for (long sid = 1; sid < voters; sid++)
            script.Vote(from: sid, leader: voters, last, epoch);
        return script;
    }

    private static (CoreScript Script, ScriptLink Link) Follower(Zxid last = default, int accepted = 0, int current = 0)
    {
        var script = new CoreScript(sid: 1, voters: 2, last: last, accepted: accepted, current: current);
        script.Vote(from: 2, leader: 2, last, current);
        return (script, script.ConnectToLeader());
    }

    [Fact]
    public void F_1_1_follower_sends_its_accepted_epoch_to_the_prospective_leader()
    {
        (_, ScriptLink link) = Follower(Z(3, 1), accepted: 6, current: 3);
        Assert.StartsWith($"FollowerInfo {Z(6, 0)} ", Assert.Single(link.TakeSent()), StringComparison.Ordinal);
    }

    [Fact]
    public void L_1_1_leader_proposes_an_epoch_above_all_that_a_quorum_reported()
    {
        CoreScript leader = Leader(voters: 5, Z(3, 1), epoch: 3);
        ScriptLink first = leader.AcceptLearner(isCoordination: true, 1, accepted: 7);
        Assert.Empty(first.TakeZab());
        ScriptLink second = leader.AcceptLearner(isCoordination: true, 2, accepted: 4);
        Assert.All((ScriptLink[])[first, second], static link => Assert.Equal($"LeaderInfo {Z(8, 0)} 00010003", Assert.Single(link.TakeZab())));
    }

    [Fact]
    public void F_1_2_follower_accepts_a_higher_epoch_and_replies_with_its_history()
    {
        (CoreScript script, ScriptLink link) = Follower(Z(3, 9), accepted: 3, current: 3);
        link.TakeSent();
        link.Receive($"LeaderInfo {Z(5, 0)} 00010000");
        Assert.Equal(5, script.Core.Epochs.Accepted);
        Assert.Equal([$"AckEpoch {Z(3, 9)} 00000003"], link.TakeSent());
    }

    [Fact]
    public void L_1_2_leader_waits_for_ACKEPOCH_from_a_quorum_and_rejects_a_follower_that_is_ahead()
    {
        CoreScript leader = Leader(voters: 5, Z(3, 1), epoch: 3);
        ScriptLink[] links = [leader.AcceptLearner(isCoordination: true, 1, accepted: 3), leader.AcceptLearner(isCoordination: true, 2, accepted: 3), leader.AcceptLearner(isCoordination: true, 3, accepted: 3)];
        links[0].Receive($"AckEpoch {Z(3, 1)} 00000003");
        links[1].Receive($"AckEpoch {Z(3, 2)} 00000003");
        Assert.True(links[1].IsClosed);
        Assert.Equal([$"LeaderInfo {Z(4, 0)} 00010003"], links[0].TakeZab());
        links[2].Receive($"AckEpoch {Z(2, 900)} 00000002");
        Assert.Equal([$"Diff {Z(3, 1)}", $"NewLeader {Z(4, 0)} config"], links[0].TakeZab());
    }

    [Fact]
    public void L_2_1_leader_sends_its_history_to_followers_that_accepted_the_epoch()
    {
        CoreScript leader = Leader(voters: 3, Z(3, 1), epoch: 3);
        ScriptLink link = leader.AcceptLearner(isCoordination: true, 1, accepted: 3);
        link.Receive($"AckEpoch {Z(3, 1)} 00000003");
        Assert.Equal((4, 4), (leader.Core.Epochs.Accepted, leader.Core.Epochs.Current));
        Assert.Equal([$"LeaderInfo {Z(4, 0)} 00010003", $"Diff {Z(3, 1)}", $"NewLeader {Z(4, 0)} config"], link.TakeZab());
    }

    [Fact]
    public void F_2_1_follower_acknowledges_NEWLEADER_only_for_the_promised_epoch()
    {
        (CoreScript script, ScriptLink link) = Follower(Z(3, 9), accepted: 3, current: 3);
        link.Receive($"LeaderInfo {Z(5, 0)} 00010000", $"Diff {Z(3, 9)}", $"NewLeader {Z(5, 0)}");
        Assert.Equal(5, script.Core.Epochs.Current);
        Assert.Equal($"Ack {Z(5, 0)}", link.TakeSent()[^1]);

        (CoreScript other, ScriptLink wrong) = Follower(Z(3, 9), accepted: 3, current: 3);
        wrong.Receive($"LeaderInfo {Z(5, 0)} 00010000", $"Diff {Z(3, 9)}", $"NewLeader {Z(4, 0)}");
        Assert.Equal(PeerState.Looking, other.Core.Status.State);
        Assert.Equal(3, other.Core.Epochs.Current);
    }

    [Fact]
    public void L_2_2_leader_commits_its_history_when_a_quorum_acknowledges_NEWLEADER()
    {
        CoreScript leader = Leader(voters: 5, Z(3, 1), epoch: 3);
        ScriptLink[] links = [leader.AcceptLearner(isCoordination: true, 1, accepted: 3), leader.AcceptLearner(isCoordination: true, 2, accepted: 3)];
        foreach (ScriptLink link in links)
            link.Receive($"AckEpoch {Z(3, 1)} 00000003");
        links[0].Receive($"Ack {Z(4, 0)}");
        Assert.False(leader.Core.Status.IsEstablished);
        links[1].Receive($"Ack {Z(4, 0)}");
        Assert.True(leader.Core.Status.IsEstablished);
        Assert.All(links, static link => Assert.Equal("UpToDate -1", link.TakeZab()[^1]));
    }

    [Fact]
    public void F_2_2_follower_delivers_the_history_in_order_after_UPTODATE()
    {
        (CoreScript script, ScriptLink link) = Follower(Z(3, 1), accepted: 3, current: 3);
        link.Receive($"LeaderInfo {Z(5, 0)} 00010000", $"Diff {Z(4, 1)}");
        link.Receive(CoreScript.Packet("Proposal", Z(3, 2)), $"Commit {Z(3, 2)}", CoreScript.Packet("Proposal", Z(4, 1)), $"Commit {Z(4, 1)}");
        link.Receive($"NewLeader {Z(5, 0)}");
        Assert.Empty(script.Delivered);
        link.Receive("UpToDate -1");
        Assert.Equal([Z(3, 2), Z(4, 1)], script.Delivered.Select(static entry => entry.Zxid));
    }

    [Fact]
    public void L_3_1_leader_proposes_consecutive_zxids_in_its_epoch_only_after_its_history_is_committed()
    {
        CoreScript leader = Leader(voters: 3, Z(3, 1), epoch: 3);
        ScriptLink link = leader.AcceptLearner(isCoordination: true, 1, accepted: 3);
        link.Receive($"AckEpoch {Z(3, 1)} 00000003");
        Assert.Throws<InvariantException>(() => leader.Propose());

        leader = Leader(voters: 3, Z(3, 1), epoch: 3);
        link = leader.AcceptLearner(isCoordination: true, 1, accepted: 3);
        link.Receive($"AckEpoch {Z(3, 1)} 00000003", $"Ack {Z(4, 0)}");
        link.TakeSent();
        Assert.Equal([Z(4, 1), Z(4, 2)], (Zxid[])[leader.Propose(), leader.Propose()]);
        Assert.Equal([CoreScript.Packet("Proposal", Z(4, 1)), CoreScript.Packet("Proposal", Z(4, 2))], link.TakeSent());
    }

    [Fact]
    public void L_3_2_leader_commits_a_proposal_that_a_quorum_has_acknowledged()
    {
        CoreScript leader = Leader(voters: 5);
        ScriptLink[] links = [leader.AcceptLearner(isCoordination: true, 1, accepted: 0), leader.AcceptLearner(isCoordination: true, 2, accepted: 0)];
        foreach (ScriptLink link in links)
            link.Receive("AckEpoch 0x0 00000000");
        foreach (ScriptLink link in links)
            link.Receive($"Ack {Z(1, 0)}");
        Zxid zxid = leader.Propose();
        links[0].Receive($"Ack {zxid}");
        Assert.NotEqual(zxid, leader.Core.LastCommitted);
        links[1].Receive($"Ack {zxid}");
        Assert.Equal(zxid, leader.Core.LastCommitted);
        Assert.All(links, link => Assert.Equal($"Commit {zxid}", link.TakeSent()[^1]));
    }

    [Fact]
    public void L_3_3_late_follower_receives_the_epoch_the_history_and_later_proposals()
    {
        CoreScript leader = Leader(voters: 3);
        ScriptLink first = leader.AcceptLearner(isCoordination: true, 1, accepted: 0);
        first.Receive("AckEpoch 0x0 00000000", $"Ack {Z(1, 0)}");
        ScriptLink late = leader.AcceptLearner(isCoordination: true, 2, accepted: 0);
        late.Receive("AckEpoch 0x0 00000000");
        Assert.Equal([$"LeaderInfo {Z(1, 0)} 00010003", "Diff 0x0", $"NewLeader {Z(1, 0)} config"], late.TakeZab());
        Zxid zxid = leader.Propose();
        first.Receive($"Ack {zxid}");
        Assert.Equal([CoreScript.Packet("Proposal", zxid), $"Commit {zxid}"], late.TakeZab());
    }

    [Fact]
    public void L_3_4_late_follower_serves_and_counts_toward_the_quorum_once_synchronized()
    {
        CoreScript leader = Leader(voters: 3);
        ScriptLink first = leader.AcceptLearner(isCoordination: true, 1, accepted: 0);
        first.Receive("AckEpoch 0x0 00000000", $"Ack {Z(1, 0)}");
        ScriptLink late = leader.AcceptLearner(isCoordination: true, 2, accepted: 0);
        late.Receive("AckEpoch 0x0 00000000", $"Ack {Z(1, 0)}");
        Assert.Equal("UpToDate -1", late.TakeZab()[^1]);
        Zxid zxid = leader.Propose();
        late.Receive($"Ack {zxid}");
        Assert.Equal(zxid, leader.Core.LastCommitted);
    }

    [Fact]
    public void F_3_1_and_2_follower_appends_proposals_in_order_and_acknowledges_them_once_durable()
    {
        (CoreScript script, ScriptLink link) = Follower();
        link.Receive($"LeaderInfo {Z(1, 0)} 00010000", "Diff 0x0", $"NewLeader {Z(1, 0)}", "UpToDate -1");
        link.TakeSent();
        script.HoldsDisk = true;
        link.Receive(CoreScript.Packet("Proposal", Z(1, 1)));
        Assert.Empty(link.TakeSent());
        script.Release();
        Assert.Equal([$"Ack {Z(1, 1)}"], link.TakeSent());
    }

    [Fact]
    public void F_3_3_follower_delivers_a_commit_only_after_all_earlier_ones()
    {
        (CoreScript script, ScriptLink link) = Follower();
        link.Receive($"LeaderInfo {Z(1, 0)} 00010000", "Diff 0x0", $"NewLeader {Z(1, 0)}", "UpToDate -1");
        link.Receive(CoreScript.Packet("Proposal", Z(1, 1)), CoreScript.Packet("Proposal", Z(1, 2)), $"Commit {Z(1, 1)}", $"Commit {Z(1, 2)}");
        Assert.Equal([Z(1, 1), Z(1, 2)], script.Delivered.Select(static entry => entry.Zxid));
        link.Receive(CoreScript.Packet("Proposal", Z(1, 3)), CoreScript.Packet("Proposal", Z(1, 4)), $"Commit {Z(1, 4)}");
        Assert.Equal(2, script.Delivered.Count);
        Assert.True(link.IsClosed);
    }
}
