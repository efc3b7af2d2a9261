using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Tests.Consensus.Cluster;
using Coordination.Server.Tests.Consensus.Election;

namespace Coordination.Server.Tests.Consensus.Integrity;

/// <summary>
/// An Apache server can be elected although it lacks committed entries (ZOOKEEPER-4643, 4646). A member that has those entries waits for a
/// leader that also has them, or for an operator.
/// </summary>
public sealed class LossScriptTests
{
    private static Zxid Z(int epoch, uint counter) => Zxid.Create(epoch, counter);

    [Fact]
    public void Follower_accepts_a_leader_that_truncates_committed_entries_if_that_leader_then_resends_them()
    {
        (CoreScript script, ScriptLink link) = Serving(voters: 2);
        script.RunIteration(core => core.Lost(link.Link));
        script.Vote(from: 2, leader: 2, Z(1, 3), epoch: 1);
        ScriptLink next = script.ConnectToLeader();

        // The leader has not applied all its commits yet, so it sends TRUNC, then the committed entries, then the uncommitted ones.
        next.Receive(
            "LeaderInfo 0x100000000 00010000", "Truncate 0x100000001", CoreScript.Packet("Proposal", Z(1, 2)), "Commit 0x100000002",
            CoreScript.Packet("Proposal", Z(1, 3)), "NewLeader 0x100000000", "UpToDate -1");
        Assert.False(next.IsClosed);
        Assert.Equal((Z(1, 3), Z(1, 2)), (script.Core.History.Last, script.Core.History.Committed));

        // The committed entries stay in the log and in the tree.
        Assert.Equal(Z(1, 2), Assert.Single(script.DiskCommandExecutor, static command => command.Kind == DiskCommandKind.Truncate).Zxid);
        Assert.Equal([Z(1, 1), Z(1, 2)], script.Delivered.Select(static entry => entry.Zxid));
    }

    [Fact]
    public void Member_skips_a_candidate_that_lacks_committed_entries_and_follows_one_that_has_them()
    {
        (CoreScript script, ScriptLink link) = Serving(voters: 3);
        script.RunIteration(core => core.Lost(link.Link));
        script.Network.Clear();
        script.Vote(from: 3, leader: 3, Z(1, 1), epoch: 2);
        script.Advance(1_000);
        Assert.All(script.Network, static command => Assert.Equal((1L, Z(1, 3)), (command.Notification.Leader, command.Notification.Zxid)));

        // The former leader returns with the full history.
        script.Vote(from: 2, leader: 2, Z(1, 3), epoch: 2);
        script.Vote(from: 3, leader: 2, Z(1, 3), epoch: 2);
        Assert.Equal((PeerState.Following, 2L), (script.Core.Election.State, script.Core.Election.Current.Leader));
    }

    /// <summary>
    /// An observer proposes no candidate, so every lagging candidate beats its vote. If observers checked candidates, they would report
    /// each of those as refused.
    /// </summary>
    [Fact]
    public void Observer_accepts_a_candidate_even_if_it_lacks_entries_that_the_observer_knows_are_committed()
    {
        var election = new LeaderElection(new ElectionOptions { MyId = 4 }, new Electorate(Ballots.Majority(3)));
        election.Begin(new Candidacy(election.Electorate, IsObserver: true, Z(1, 3), CurrentEpoch: 1, Agreed: Z(1, 2)), 0);
        election.Receive(1, new ElectionNotification(PeerState.Looking, 1, Z(1, 1), 1, 1, ElectionNotification.CurrentVersion, null), 0);
        Assert.Null(election.Refused);
        Assert.Equal(1, election.Current.Leader);
    }

    [Fact]
    public void Member_never_votes_for_a_server_that_lacks_committed_entries()
    {
        (CoreScript script, ScriptLink link) = Serving(voters: 3);
        script.RunIteration(core => core.Lost(link.Link));
        script.Vote(from: 3, leader: 3, Z(1, 1), epoch: 2);
        script.Advance(10 * script.Core.Options.InitMilliseconds);
        script.Vote(from: 3, leader: 3, Z(1, 1), epoch: 2);
        Assert.Equal((PeerState.Looking, 1L), (script.Core.Election.State, script.Core.Election.Current.Leader));
    }

    [Fact]
    public void Leader_that_would_discard_committed_entries_is_refused_every_time()
    {
        (CoreScript script, ScriptLink link) = Serving(voters: 3);
        script.RunIteration(core => core.Lost(link.Link));
        for (int epoch = 3; epoch < 6; epoch++)
        {
            ScriptLink next = JoinEstablished(script, epoch);
            next.Receive($"LeaderInfo {Z(epoch, 0)} 00010000", "Truncate 0x100000001");
            Assert.False(next.IsClosed);
            next.Receive($"NewLeader {Z(epoch, 0)}");
            Assert.True(next.IsClosed);
            Assert.Equal((PeerState.Looking, Z(1, 3)), (script.Core.Status.State, script.Core.History.Last));
            script.Advance(script.Core.Options.InitMilliseconds);
        }

        PeerTrace error = Assert.Single(script.Notes, static note => note.Kind == PeerTraceKind.LeaderRefused);
        Assert.Equal("it lacks the committed transactions after 0x100000001, up to 0x100000002", error.Detail);
    }

    [Fact]
    public void Snapshot_that_lacks_committed_entries_is_refused_and_discarded()
    {
        (CoreScript script, ScriptLink link) = Serving(voters: 3);
        script.RunIteration(core => core.Lost(link.Link));
        ScriptLink next = JoinEstablished(script, epoch: 3);
        next.Receive("LeaderInfo 0x300000000 00010000", "Snapshot 0x100000001");
        script.RunIteration(core => core.SnapshotLoaded(next.Link));
        next.Receive("NewLeader 0x300000000");
        Assert.True(next.IsClosed);
        Assert.Equal((TransferKind.DiscardSnapshot, next.Link), (script.Transfers[^1].Kind, script.Transfers[^1].Link));
    }

    /// <summary>Connects to server 2, which the other two servers have elected although it has only the first log entry.</summary>
    private static ScriptLink JoinEstablished(CoreScript script, int epoch)
    {
        foreach ((long sid, PeerState state) in new[] { (2L, PeerState.Leading), (3L, PeerState.Following) })
            script.RunIteration(core => core.Receive(sid, new ElectionNotification(state, 2, Z(1, 1), 1, epoch, ElectionNotification.CurrentVersion, null)));
        return script.ConnectToLeader();
    }

    /// <summary>Creates a follower of server 2 in epoch 1 that has three entries, two of them known to be committed.</summary>
    private static (CoreScript Script, ScriptLink Link) Serving(int voters)
    {
        var script = new CoreScript(sid: 1, voters);
        for (long sid = 2; sid <= voters; sid++)
            script.Vote(from: sid, leader: 2);
        ScriptLink link = script.ConnectToLeader();
        link.Receive("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        for (uint i = 1; i <= 3; i++)
            link.Receive(CoreScript.Packet("Proposal", Z(1, i)));
        link.Receive("Commit 0x100000001", "Commit 0x100000002");
        Assert.Equal(2, script.Delivered.Count);
        return (script, link);
    }
}
