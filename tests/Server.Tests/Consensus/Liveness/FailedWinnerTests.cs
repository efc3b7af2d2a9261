using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Liveness;

/// <summary>An election winner that cannot lead yields to another member, unless no other member has all committed transactions.</summary>
public sealed class FailedWinnerTests
{
    public static TheoryData<int> Seeds => [1, 2, 3, 4, 5];

    public static MatrixTheoryData<int, bool> BlockedPorts => new([3, 5], [true, false]);

    public static MatrixTheoryData<int, int> Hubs => new([2, 3, 5], [1, 2, 3]);

    [Theory]
    [MemberData(nameof(BlockedPorts))]
    public void Election_winner_with_a_blocked_quorum_port_follows_another_member(int voters, bool refuses)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(voters, seed: voters).StartLedByFirst();
        cluster.BlockedPorts[voters] = refuses;
        cluster.Vanish(1);
        cluster.Within(5000, () => cluster[voters - 1].IsLeader && cluster[voters].IsServing, "the next member leads");
        Assert.Equal(1, cluster.Count(voters, PeerTraceKind.CannotLead) + cluster.Count(voters, PeerTraceKind.SteppedDown));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Election_winner_whose_disk_hangs_is_replaced(int seed)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(5, seed).StartLedByFirst();
        cluster.DiskDelays[5] = FaultyEnsemble.Hangs;
        cluster.Vanish(1);
        cluster.Within(5000, () => cluster[4].IsLeader, "server 4 leads");
        Assert.Contains(cluster[5].Trace, static line => line.EndsWith("Check this server's disk", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Third_candidate_leads_after_two_election_winners_fail(int seed)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(5, seed).StartLedByFirst();
        cluster.BlockedPorts[5] = cluster.BlockedPorts[4] = false;
        cluster.Cluster.Crash(cluster[1]);
        cluster.Within(10_000, () => cluster[3].IsLeader && cluster[4].IsServing && cluster[5].IsServing, "server 3 leads");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_leader_is_elected_while_the_only_running_member_with_the_last_commit_is_unreachable(bool refuses)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3).StartLedByFirst();
        cluster.Cluster.Crash(cluster[3]);
        cluster.Commit(77);
        cluster.Cluster.Crash(cluster[1]);
        cluster.BlockedPorts[2] = refuses;
        cluster[3].Start();
        Assert.False(cluster.Run(20_000, () => cluster.Cluster.Leader is not null));

        cluster.BlockedPorts.Clear();
        cluster.Within(60_000, () => cluster[2].IsLeader && cluster[3].IsServing, "server 2 leads");
        Assert.Contains(cluster[3].Tree, static entry => entry.Number == 77);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void An_ensemble_in_which_every_disk_is_slow_gets_a_leader(int seed)
    {
        FaultyEnsemble cluster = new(3, seed);
        cluster.DiskDelays[1] = cluster.DiskDelays[2] = cluster.DiskDelays[3] = 6000;
        cluster.Cluster.StartAll();
        cluster.Within(90_000, () => cluster.Cluster.Leader is not null, "a leader is established");
    }

    [Theory]
    [MemberData(nameof(Hubs))]
    public void The_only_member_that_reaches_all_others_becomes_the_leader(int hub, int seed)
    {
        FaultyEnsemble cluster = new FaultyEnsemble(5, seed).StartLedByFirst();
        cluster.KeepOnlyLinksOf(hub);
        cluster[1].Propose(2);
        cluster.Within(10_000, () => IsLedBy(cluster, hub), "all follow the hub");
        cluster.Commit(3);
        Assert.False(cluster.Run(5000, () => !IsLedBy(cluster, hub)));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Starting_members_follow_the_only_member_that_they_can_reach(int seed)
    {
        FaultyEnsemble cluster = new(5, seed);
        cluster.KeepOnlyLinksOf(1);
        cluster.Cluster.StartAll();
        cluster.Within(10_000, () => IsLedBy(cluster, 1), "all follow the hub");
        Assert.Contains(cluster[5].Trace, static line => line.Contains("NoQuorum -1 no response from servers 2, 3, 4", StringComparison.Ordinal));

        cluster.Cluster.Crash(cluster[4]);
        cluster[4].Start();
        cluster.Within(3000, () => IsLedBy(cluster, 1), "server 4 rejoins");
    }

    [Fact]
    public void Member_that_lacks_a_committed_entry_does_not_lead_even_if_only_it_reaches_all_others()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(5).StartLedByFirst();
        cluster.Cluster.Crash(cluster[2]);
        cluster.Commit(77);
        cluster.Cluster.Settle();
        cluster.KeepOnlyLinksOf(2);
        cluster.Within(4000, () => cluster.Cluster.Leader is null, "the leader steps down");
        cluster[2].Start();
        Assert.False(cluster.Run(20_000, () => cluster.Cluster.Leader is not null));

        cluster.Cluster.HealAll();
        cluster.Within(60_000, () => cluster.Cluster.Peers.All(static peer => peer.IsServing), "all serve");
        Assert.Contains(cluster[2].Tree, static entry => entry.Number == 77);
    }

    [Fact]
    public void Member_that_started_alone_becomes_a_candidate_as_soon_as_a_quorum_is_up()
    {
        FaultyEnsemble cluster = new(3);
        cluster[3].Start();
        cluster.Run(10_000, static () => false);
        Assert.Equal(1, cluster.Count(3, PeerTraceKind.NoQuorum));
        cluster[1].Start();
        cluster.Within(500, () => cluster[3].IsLeader, "server 3 leads");
    }

    [Fact]
    public void Server_that_withdrew_its_candidacy_votes_for_itself_again_after_receiving_any_vote()
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyEnsemble.Defaults);
        script.Core.Votes.IgnoreVotesFor(new(Leader: 1, Zxid: default, PeerEpoch: 0, Round: 0));
        script.Advance(2000);
        Assert.Equal(ElectionNotification.NoVote, script.Core.Election.Current.Leader);
        script.Vote(from: 1, leader: 1);
        Assert.Equal(2, script.Core.Election.Current.Leader);
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(1, false)]
    public void Member_follows_a_leader_without_confirmation_by_a_quorum_only_if_both_have_the_same_voter_list(int itsVoters, bool follows)
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyEnsemble.Defaults);
        string members = new SimulatedEnsemble(itsVoters).Configuration.ToString();
        script.RunIteration(core => core.Receive(1, new ElectionNotification(PeerState.Leading, 1, default, 7, 1, 2, members)));
        Assert.False(script.IsConnecting);
        script.Advance(2000);
        Assert.Equal(follows, script.IsConnecting);
    }

    /// <summary>At the first start, server 2 wins with the vote of server 1 just before both receive the vote of server 3.</summary>
    [Fact]
    public void Election_winner_steps_down_when_its_voters_choose_a_better_candidate_in_the_same_round()
    {
        CoreScript script = new(sid: 2, voters: 3);
        script.Vote(from: 1, leader: 2);
        script.Advance(200);
        script.Vote(from: 3, leader: 3);
        Assert.Equal(PeerState.Leading, script.Core.Status.State);
        script.Vote(from: 1, leader: 3);
        Assert.Equal(PeerState.Looking, script.Core.Status.State);
    }

    [Fact]
    public void Member_that_repeatedly_fails_to_follow_its_leader_backs_off_and_warns()
    {
        FaultyEnsemble cluster = new FaultyEnsemble(3).StartLedByFirst();
        cluster.Cluster.Crash(cluster[3]);
        cluster.BlockedPorts[1] = true;
        cluster[3].Start();
        cluster.Run(10_000, static () => false);
        Assert.InRange(cluster.Count(3, PeerTraceKind.CannotFollow), 8, 15);
        Assert.Equal(0, cluster.Count(3, PeerTraceKind.LeaderLost));

        cluster.BlockedPorts.Clear();
        cluster.Within(1100, () => cluster[3].IsServing, "server 3 follows");
    }

    private static bool IsLedBy(FaultyEnsemble cluster, long leader) =>
        cluster.Cluster.Peers.All(peer => peer.IsServing && peer.Core!.Status.Leader == leader);
}
