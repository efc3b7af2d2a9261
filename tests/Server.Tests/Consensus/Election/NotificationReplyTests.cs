using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using static Coordination.Server.Tests.Consensus.Election.Ballots;

namespace Coordination.Server.Tests.Consensus.Election;

public sealed class NotificationReplyTests
{
    [Theory]
    [InlineData(PeerState.Following)]
    [InlineData(PeerState.Leading)]
    [InlineData(PeerState.Observing)]
    internal void LOOKING_voter_receives_a_reply_with_the_leader_and_the_round_in_which_it_was_elected(PeerState state)
    {
        LeaderElection election = Settled(state);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3, round: 40)), 0);
        OutgoingNotification response = Assert.Single(election.Outbox);
        Assert.Equal(3, response.To);
        Assert.Equal(
            new ElectionNotification(state, 2, Zxid.Create(1, 5), 7, 4, 2, election.Electorate.Text), response.Notification);
    }

    [Theory]
    [InlineData(PeerState.Following)]
    [InlineData(PeerState.Leading)]
    [InlineData(PeerState.Observing)]
    internal void Non_voter_receives_a_reply_with_the_leader_and_the_current_election_round(PeerState state)
    {
        LeaderElection election = Settled(state);
        election.Receive(9, NotificationOf(PeerState.Looking, Vote(long.MinValue)), 0);
        OutgoingNotification response = Assert.Single(election.Outbox);
        Assert.Equal((9, state, 2L, 8L, 4L), (
            response.To, response.Notification.State, response.Notification.Leader, response.Notification.Round, response.Notification.PeerEpoch));
    }

    [Fact]
    public void Looking_server_replies_to_a_non_voter_with_its_current_vote()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(2)), 0);
        election.Outbox.Clear();
        election.Receive(9, NotificationOf(PeerState.Looking, Vote(long.MinValue)), 0);
        OutgoingNotification response = Assert.Single(election.Outbox);
        Assert.Equal((9, PeerState.Looking, 2L, 1L), (response.To, response.Notification.State, response.Notification.Leader, response.Notification.Round));
    }

    [Theory]
    [InlineData(PeerState.Following)]
    [InlineData(PeerState.Leading)]
    [InlineData(PeerState.Observing)]
    internal void Notification_from_a_server_that_is_not_in_the_LOOKING_state_gets_no_reply(PeerState sender)
    {
        foreach (LeaderElection election in new[] { Settled(PeerState.Leading), StartedElection(1) })
        {
            election.Receive(3, NotificationOf(sender, Vote(2, epoch: 9)), 0);
            election.Receive(9, NotificationOf(sender, Vote(2, epoch: 9)), 0);
            Assert.Empty(election.Outbox);
        }
    }

    [Fact]
    public void Leader_does_not_adopt_a_vote_from_an_earlier_round()
    {
        LeaderElection election = Settled(PeerState.Leading);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3, epoch: 9, round: 2)), 0);
        Assert.Equal((PeerState.Leading, 2L, 8L), (election.State, election.Current.Leader, election.Round));
        Assert.Equal(long.MaxValue, election.NextTickAt);
    }

    [Fact]
    public void Calling_Establish_changes_only_the_epoch_of_the_vote_and_has_no_effect_before_a_leader_is_elected()
    {
        LeaderElection election = StartedElection(1);
        election.Establish(9);
        Assert.Equal(Vote(1), election.Current);

        election = Settled(PeerState.Following);
        election.Establish(9);
        Assert.Equal(new Vote(2, Zxid.Create(1, 5), 9, 7), election.Current);
    }

    [Fact]
    public void Appointing_a_leader_ends_the_election()
    {
        LeaderElection election = StartedElection(1);
        election.Appoint(PeerState.Leading, new Vote(1, Zxid.Zero, -1, -1), new Electorate(Majority(5, version: 3)));
        Assert.Equal(PeerState.Leading, election.Outcome!.State);
        Assert.Equal(long.MaxValue, election.NextTickAt);
        Assert.Equal([1, 2, 3, 4, 5], election.Electorate.Voters);
    }

    [Fact]
    public void Follower_treats_a_member_added_by_reconfiguration_as_a_voter()
    {
        LeaderElection election = Settled(PeerState.Following);
        election.Reconfigure(new Electorate(Ballots.Configuration([1, 2, 9], version: 5)));
        election.Receive(9, NotificationOf(PeerState.Looking, Vote(9)), 0);
        Assert.Equal(7, Assert.Single(election.Outbox).Notification.Round);
    }

    /// <summary>Creates a finished election on server 1 of 3: server 2 won round 7 for epoch 4, and the local round is now 8.</summary>
    private static LeaderElection Settled(PeerState state)
    {
        LeaderElection election = StartedElection(1);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3, round: 8)), 0);
        election.Appoint(state, new Vote(2, Zxid.Create(1, 5), 3, 7), election.Electorate);
        election.Establish(4);
        election.Outbox.Clear();
        return election;
    }
}
