using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.World;

namespace Coordination.Server.Tests.Consensus;

/// <summary>An election winner that cannot lead lets another member win, unless it alone has a committed transaction.</summary>
public sealed class FailedWinnerTests
{
    public static TheoryData<int> Seeds => [1, 2, 3, 4, 5];

    public static MatrixTheoryData<int, bool> BlockedPorts => new([3, 5], [true, false]);

    public static MatrixTheoryData<int, int> Hubs => new([2, 3, 5], [1, 2, 3]);

    [Theory]
    [MemberData(nameof(BlockedPorts))]
    public void Election_winner_with_a_blocked_quorum_port_follows_another_member(int voters, bool refuses)
    {
        FaultyWorld world = new FaultyWorld(voters, seed: voters).StartLedByFirst();
        world.BlockedPorts[voters] = refuses;
        world.Vanish(1);
        world.Within(5000, () => world[voters - 1].IsLeader && world[voters].IsServing, "the next member leads");
        Assert.Equal(1, world.Count(voters, PeerTraceKind.CannotLead) + world.Count(voters, PeerTraceKind.SteppedDown));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Election_winner_whose_disk_hangs_is_replaced(int seed)
    {
        FaultyWorld world = new FaultyWorld(5, seed).StartLedByFirst();
        world.DiskDelays[5] = FaultyWorld.Hangs;
        world.Vanish(1);
        world.Within(5000, () => world[4].IsLeader, "server 4 leads");
        Assert.Contains(world[5].Trace, static line => line.EndsWith("Check this server's disk", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Third_candidate_leads_after_two_election_winners_fail(int seed)
    {
        FaultyWorld world = new FaultyWorld(5, seed).StartLedByFirst();
        world.BlockedPorts[5] = world.BlockedPorts[4] = false;
        world.World.Crash(world[1]);
        world.Within(10_000, () => world[3].IsLeader && world[4].IsServing && world[5].IsServing, "server 3 leads");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Ensemble_waits_for_an_unreachable_member_if_no_other_has_a_committed_entry(bool refuses)
    {
        FaultyWorld world = new FaultyWorld(3).StartLedByFirst();
        world.World.Crash(world[3]);
        world.Commit(77);
        world.World.Crash(world[1]);
        world.BlockedPorts[2] = refuses;
        world[3].Start();
        Assert.False(world.Run(20_000, () => world.World.Leader is not null));

        world.BlockedPorts.Clear();
        world.Within(60_000, () => world[2].IsLeader && world[3].IsServing, "server 2 leads");
        Assert.Contains(world[3].Tree, static entry => entry.Number == 77);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void An_ensemble_in_which_every_disk_is_slow_gets_a_leader(int seed)
    {
        FaultyWorld world = new(3, seed);
        world.DiskDelays[1] = world.DiskDelays[2] = world.DiskDelays[3] = 6000;
        world.World.StartAll();
        world.Within(90_000, () => world.World.Leader is not null, "a leader is established");
    }

    [Theory]
    [MemberData(nameof(Hubs))]
    public void The_only_member_that_reaches_all_others_becomes_the_leader(int hub, int seed)
    {
        FaultyWorld world = new FaultyWorld(5, seed).StartLedByFirst();
        world.KeepOnlyLinksOf(hub);
        world[1].Propose(2);
        world.Within(10_000, () => IsLedBy(world, hub), "all follow the hub");
        world.Commit(3);
        Assert.False(world.Run(5000, () => !IsLedBy(world, hub)));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Starting_members_follow_the_only_member_that_they_can_reach(int seed)
    {
        FaultyWorld world = new(5, seed);
        world.KeepOnlyLinksOf(1);
        world.World.StartAll();
        world.Within(10_000, () => IsLedBy(world, 1), "all follow the hub");
        Assert.Contains(world[5].Trace, static line => line.Contains("NoQuorum -1 no response from servers 2, 3, 4", StringComparison.Ordinal));

        world.World.Crash(world[4]);
        world[4].Start();
        world.Within(3000, () => IsLedBy(world, 1), "server 4 rejoins");
    }

    [Fact]
    public void Only_fully_connected_member_does_not_lead_if_it_lacks_a_committed_entry()
    {
        FaultyWorld world = new FaultyWorld(5).StartLedByFirst();
        world.World.Crash(world[2]);
        world.Commit(77);
        world.World.Settle();
        world.KeepOnlyLinksOf(2);
        world.Within(4000, () => world.World.Leader is null, "the leader steps down");
        world[2].Start();
        Assert.False(world.Run(20_000, () => world.World.Leader is not null));

        world.World.HealAll();
        world.Within(60_000, () => world.World.Peers.All(static peer => peer.IsServing), "all serve");
        Assert.Contains(world[2].Tree, static entry => entry.Number == 77);
    }

    [Fact]
    public void Member_that_waited_alone_becomes_a_candidate_as_soon_as_a_quorum_is_up()
    {
        FaultyWorld world = new(3);
        world[3].Start();
        world.Run(10_000, static () => false);
        Assert.Equal(1, world.Count(3, PeerTraceKind.NoQuorum));
        world[1].Start();
        world.Within(500, () => world[3].IsLeader, "server 3 leads");
    }

    [Fact]
    public void Withdrawn_candidate_runs_again_after_any_vote_even_one_that_it_rejects()
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyWorld.Defaults);
        script.Core.Votes.Shun(new(Leader: 1, Zxid: default, PeerEpoch: 0, Round: 0));
        script.Advance(2000);
        Assert.Equal(ElectionNotification.NoVote, script.Core.Election.Current.Leader);
        script.Vote(from: 1, leader: 1);
        Assert.Equal(2, script.Core.Election.Current.Leader);
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(1, false)]
    public void An_unconfirmed_leader_is_followed_only_if_it_has_the_same_voters(int itsVoters, bool follows)
    {
        CoreScript script = new(sid: 2, voters: 3, options: FaultyWorld.Defaults);
        string members = new SmallWorld(itsVoters).Configuration.ToString();
        script.Turn(core => core.Receive(1, new ElectionNotification(PeerState.Leading, 1, default, 7, 1, 2, members)));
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
        FaultyWorld world = new FaultyWorld(3).StartLedByFirst();
        world.World.Crash(world[3]);
        world.BlockedPorts[1] = true;
        world[3].Start();
        world.Run(10_000, static () => false);
        Assert.InRange(world.Count(3, PeerTraceKind.CannotFollow), 8, 15);
        Assert.Equal(0, world.Count(3, PeerTraceKind.LeaderLost));

        world.BlockedPorts.Clear();
        world.Within(1100, () => world[3].IsServing, "server 3 follows");
    }

    private static bool IsLedBy(FaultyWorld world, long leader) =>
        world.World.Peers.All(peer => peer.IsServing && peer.Core!.Status.Leader == leader);
}
