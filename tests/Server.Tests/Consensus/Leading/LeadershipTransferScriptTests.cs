using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Leading;

/// <summary>
/// To transfer leadership, the leader first proposes an empty entry to check that the successor responds. The leader keeps accepting writes
/// until the successor acknowledges that entry. In these tests, the voter with the highest ID leads.
/// </summary>
public sealed class LeadershipTransferScriptTests
{
    private const string DiskFull = "258 -1";

    private static readonly Zxid First = Zxid.Create(1, 1);

    [Fact]
    public void Leadership_transfer_skips_an_unresponsive_follower()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        Assert.True(script.Core.HasSuccessor);
        script.RunIteration(static core => Assert.True(core.TransferLeadershipTo(null)));
        Assert.Equal([CoreScript.Packet("Proposal", First)], followers[1].TakeSent());
        Assert.True(script.Core.MayPropose);
        followers[1].Receive($"Ack {First}");
        Assert.Equal([$"Commit {First}", "256 -1 0000000000000002"], followers[1].TakeSent());
        Assert.Equal((PeerState.Following, 2L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Fact]
    public void Leadership_transfer_to_an_unresponsive_follower_fails_with_a_reason_and_delays_no_write()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.RunIteration(static core => Assert.True(core.TransferLeadershipTo(1)));
        followers[1].Receive($"Ack {First}");
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
        for (long end = script.Now + script.Core.Options.SyncMilliseconds; script.Now < end; script.Advance(500))
        {
            Assert.True(script.Core.IsTransferringLeadership);
            followers[1].Receive($"Ack {script.Propose()}");
        }

        Assert.False(script.Core.IsTransferringLeadership);
        Assert.NotNull(script.Core.TransferFailure);
        script.Propose();
    }

    [Fact]
    public void Leadership_transfer_blocks_writes_for_at_most_one_tick_if_the_successors_disk_hangs()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.RunIteration(static core => core.TransferLeadershipTo(1));
        Zxid last = script.Propose();
        followers[0].Receive($"Ack {First}");
        Assert.False(script.Core.MayPropose);
        followers[1].Receive($"Ack {last}");
        Assert.Equal((PeerState.Leading, last), (script.Core.Status.State, script.Core.LastCommitted));
        script.Advance(script.Core.Options.Tick - 1);
        Assert.False(script.Core.MayPropose);
        script.Advance(1);
        Assert.True(script.Core.MayPropose);
        Assert.NotNull(script.Core.TransferFailure);
    }

    [Fact]
    public void Leadership_transfer_gives_a_slow_successor_more_time_to_catch_up()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.RunIteration(static core => core.TransferLeadershipTo(1));
        Zxid last = script.Propose();
        script.Advance(script.Core.Options.Tick * 3 / 2);
        followers[0].Receive($"Ack {First}");
        script.Advance(script.Core.Options.Tick * 6 / 5);
        Assert.False(script.Core.MayPropose);

        followers[0].Receive($"Ack {last}");
        Assert.NotEqual(PeerState.Leading, script.Core.Status.State);
    }

    [Fact]
    public void Leadership_transfer_without_a_target_picks_the_follower_that_catches_up_first()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.RunIteration(static core => core.TransferLeadershipTo(null));
        Zxid last = script.Propose();
        followers[0].Receive($"Ack {First}");
        followers[1].Receive($"Ack {last}");
        Assert.Equal((PeerState.Following, 2L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Fact]
    public void Leadership_transfer_waits_until_the_successor_acknowledges_a_proposal_sent_after_it_began()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.Propose();
        script.RunIteration(static core => core.TransferLeadershipTo(1));
        followers[0].Receive($"Ack {First}", "Ping 0x100000000");
        Assert.True(script.Core.MayPropose);
        followers[0].Receive($"Ack {First.Next}");
        Assert.Equal((PeerState.Following, 1L), (script.Core.Status.State, script.Core.Status.Leader));
        Assert.True(followers[0].IsClosed);
    }

    [Fact]
    public void Leadership_transfer_completes_when_all_entries_are_committed_and_the_successor_has_them()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader(voters: 5);
        script.RunIteration(static core => core.TransferLeadershipTo(2));
        Zxid last = script.Propose();
        followers[1].Receive($"Ack {First}", $"Ack {last}");
        Assert.Equal((false, PeerState.Leading), (script.Core.MayPropose, script.Core.Status.State));
        followers[1].TakeSent();
        followers[3].Receive($"Ack {last}");
        Assert.Equal([$"Commit {First}", $"Commit {last}", "256 -1 0000000000000002"], followers[1].TakeSent());
        Assert.Equal((PeerState.Following, 2L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Leader_resumes_writes_immediately_if_the_successor_disconnects_before_catching_up(bool comesAgain)
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.RunIteration(static core => core.TransferLeadershipTo(1));
        script.Propose();
        followers[0].Receive($"Ack {First}");
        Assert.False(script.Core.MayPropose);
        if (comesAgain)
            script.AcceptLearner(isCoordination: true, sid: 1, accepted: 1);
        else
            script.RunIteration(core => core.Lost(followers[0].Link));
        Assert.True(script.Core.MayPropose);
        Assert.Equal((PeerState.Leading, false), (script.Core.Status.State, script.Core.IsTransferringLeadership));
    }

    [Fact]
    public void Leadership_transfer_skips_a_follower_with_a_full_disk_if_others_have_free_space()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader(voters: 5);
        followers[0].Receive(DiskFull);
        script.RunIteration(static core => core.TransferLeadershipTo(null));
        followers[0].Receive($"Ack {First}");
        followers[1].Receive("Ping 0x100000000");
        Assert.True(script.Core.MayPropose);
        followers[3].Receive($"Ack {First}");
        Assert.Equal((PeerState.Following, 4L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Fact]
    public void Leadership_transfer_skips_a_follower_that_accepts_no_new_connections()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.Core.Context.IsVoterDown = static sid => sid == 1;
        script.RunIteration(static core => core.TransferLeadershipTo(null));
        followers[0].Receive($"Ack {First}");
        Assert.True(script.Core.MayPropose);
        followers[1].Receive($"Ack {First}");
        Assert.Equal((PeerState.Following, 2L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Theory]
    [InlineData("it is named")]
    [InlineData("the other is unreachable too")]
    [InlineData("the other has a full disk")]
    [InlineData("the other has disconnected")]
    public void A_follower_that_accepts_no_new_connections_still_becomes_the_successor_if(string reason)
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.Core.Context.IsVoterDown = sid => sid == 1 || reason == "the other is unreachable too";
        if (reason == "the other has a full disk")
            followers[1].Receive(DiskFull);
        if (reason == "the other has disconnected")
            script.RunIteration(core => core.Lost(followers[1].Link));
        script.RunIteration(core => core.TransferLeadershipTo(reason == "it is named" ? 1 : null));
        followers[0].Receive($"Ack {First}");
        Assert.Equal((PeerState.Following, 1L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    [Fact]
    public void Leader_with_a_full_disk_accepts_writes_until_it_has_transferred_leadership_to_a_follower()
    {
        (CoreScript script, ScriptLink[] followers) = StartLeader();
        script.RunIteration(static core => core.SetDiskFull(true));
        Assert.Equal((true, false), (script.Core.MayPropose, script.Core.RefusesWrites));
        followers[1].Receive($"Ack {First}");
        Assert.Equal((PeerState.Following, 2L), (script.Core.Status.State, script.Core.Status.Leader));
    }

    private static (CoreScript Script, ScriptLink[] Followers) StartLeader(int voters = 3)
    {
        var script = new CoreScript(sid: voters, voters);
        for (long sid = 1; sid < voters; sid++)
            script.Vote(from: sid, leader: voters);
        ScriptLink[] links = [.. Enumerable.Range(1, voters - 1).Select(sid => script.AcceptLearner(isCoordination: true, sid, accepted: 0))];
        foreach (ScriptLink link in links)
            link.Receive("AckEpoch 0x0 00000000");
        foreach (ScriptLink link in links)
            link.Receive("Ack 0x100000000");
        foreach (ScriptLink link in links)
            link.TakeSent();
        Assert.True(script.Core.MayPropose);
        return (script, links);
    }
}
