using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using static Coordination.Server.Tests.Consensus.Election.Ballots;

namespace Coordination.Server.Tests.Consensus.Election;

public sealed class LookingTests
{
    private static readonly Zxid Untrusted = Coordination.Server.Consensus.Election.Vote.Untrusted;

    [Fact]
    public void Election_begins_with_a_self_vote_sent_to_every_other_voter()
    {
        LeaderElection election = NewElection(2, Majority(3, observers: 1));
        election.Begin(new Candidacy(election.Electorate, IsObserver: false, Zxid.Create(4, 7), 5), 1000);

        Assert.Equal([1, 3], election.Outbox.Select(message => message.To));
        Assert.All(election.Outbox, message => Assert.Equal(
            new ElectionNotification(PeerState.Looking, 2, Zxid.Create(4, 7), 1, 5, 2, election.Electorate.Text), message.Notification));
        Assert.Equal(1200, election.NextTickAt);
        Assert.Null(election.Outcome);
    }

    [Fact]
    public void Each_new_election_increments_the_round()
    {
        LeaderElection election = StartedElection(2);
        Begin();
        Begin();
        Assert.Equal(3, election.Round);

        void Begin() => election.Begin(new Candidacy(election.Electorate, IsObserver: false, Zxid.Zero, 0), 0);
    }

    [Fact]
    public void Notification_without_a_candidate_still_advances_the_election_round()
    {
        LeaderElection election = StartedElection(2, counter: 5);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(Coordination.Server.Consensus.Election.Vote.NoCandidate, counter: 1, round: 4)), 0);
        Assert.Equal(4, election.Round);
        Assert.Equal([(1, 2), (3, 2)], election.TakeSent());
    }

    [Fact]
    public void Votes_are_resent_with_exponential_backoff()
    {
        LeaderElection election = StartedElection(1);
        List<long> gaps = [];
        long last = 0;
        for (int i = 0; i < 12; i++)
        {
            long at = election.NextTickAt;
            election.Tick(at - 1);
            Assert.Empty(election.Outbox);
            election.Tick(at);
            Assert.Equal([(2, 1), (3, 1)], election.TakeSent());
            gaps.Add(at - last);
            last = at;
        }

        Assert.Equal([200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000, 60_000], gaps);
    }

    [Fact]
    public void Entering_a_later_election_round_discards_the_vote_adopted_in_the_earlier_round()
    {
        LeaderElection election = StartedElection(2, counter: 5);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3, counter: 9)), 0);
        Assert.Equal(3, election.Current.Leader);

        election.Receive(1, NotificationOf(PeerState.Looking, Vote(1, counter: 4, round: 6)), 0);
        Assert.Equal(6, election.Round);
        Assert.Equal(Vote(2, counter: 5, round: 6), election.Current);

        election.Receive(1, NotificationOf(PeerState.Looking, Vote(3, counter: 9, round: 7)), 0);
        Assert.Equal(Vote(3, counter: 9, round: 7), election.Current);
    }

    [Fact]
    public void Votes_of_an_earlier_round_do_not_count_in_a_later_one()
    {
        LeaderElection election = StartedElection(3, Majority(5));
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(3)), 0);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(3, round: 2)), 0);
        Assert.Equal(600, Drain(election));
        Assert.Null(election.Outcome);

        election.Receive(1, NotificationOf(PeerState.Looking, Vote(3, round: 2)), 600);
        election.Tick(800);
        Assert.Equal(PeerState.Leading, election.Outcome!.State);

        static long Drain(LeaderElection election)
        {
            election.Tick(200);
            election.Tick(600);
            return 600;
        }
    }

    [Fact]
    public void Vote_from_an_earlier_round_is_ignored_and_answered_with_the_current_vote()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(2, round: 4)), 0);
        election.TakeSent();

        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3, counter: 9, round: 3)), 0);
        Assert.Equal(2, election.Current.Leader);
        OutgoingNotification response = Assert.Single(election.Outbox);
        Assert.Equal((3, 2, 4), (response.To, response.Notification.Leader, response.Notification.Round));
    }

    [Fact]
    public void Better_vote_in_the_same_round_is_adopted_and_broadcast()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(2)), 0);
        Assert.Equal(Vote(2), election.Current);
        Assert.Equal([(2, 2), (3, 2)], election.TakeSent());
    }

    [Fact]
    public void Worse_vote_in_the_same_round_is_answered_with_the_better_one()
    {
        LeaderElection election = StartedElection(3);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(2)), 0);
        Assert.Equal(Vote(3), election.Current);
        Assert.Equal([(2, 3)], election.TakeSent());

        election.Receive(2, NotificationOf(PeerState.Looking, Vote(3)), 0);
        Assert.Empty(election.TakeSent());
    }

    [Fact]
    public void Better_vote_received_during_finalizeWait_replaces_the_vote_that_had_a_quorum()
    {
        LeaderElection election = StartedElection(2);
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(2)), 50);
        Assert.Equal(200, election.NextTickAt);
        election.Tick(200);
        Assert.Null(election.Outcome);
        Assert.Equal(250, election.NextTickAt);

        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3)), 240);
        election.Tick(250);
        Assert.Null(election.Outcome);
        Assert.Equal(Vote(3), election.Current);
    }

    [Fact]
    public void Election_ends_when_finalizeWait_expires_without_a_better_vote()
    {
        LeaderElection election = StartedElection(2);
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(2)), 50);
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(2)), 240);
        election.Tick(250);
        Assert.Equal(new ElectionOutcome(PeerState.Leading, Vote(2)), election.Outcome);
        Assert.Equal(long.MaxValue, election.NextTickAt);
        Assert.Equal(PeerState.Leading, election.State);
    }

    [Fact]
    public void Election_skips_the_rest_of_finalizeWait_once_all_servers_have_voted()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3)), 1);
        Assert.Null(election.Outcome);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(3)), 2);
        Assert.Equal(new ElectionOutcome(PeerState.Following, Vote(3)), election.Outcome);
    }

    [Fact]
    public void Election_does_not_wait_for_an_unreachable_server()
    {
        LeaderElection election = StartedElection(2);
        election.SetReachable(3, false, 0);
        Assert.Null(election.Outcome);
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(2)), 1);
        Assert.Equal(PeerState.Leading, election.Outcome!.State);

        election = StartedElection(2);
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(2)), 1);
        Assert.Null(election.Outcome);
        election.SetReachable(3, false, 2);
        Assert.Equal(PeerState.Leading, election.Outcome!.State);
    }

    [Fact]
    public void Unreachable_servers_do_not_make_a_minority_a_quorum()
    {
        LeaderElection election = StartedElection(2);
        election.SetReachable(1, false, 0);
        election.SetReachable(3, false, 0);
        election.Tick(200);
        election.Tick(600);
        Assert.Null(election.Outcome);
    }

    [Fact]
    public void Server_that_becomes_reachable_is_sent_the_current_vote_immediately()
    {
        LeaderElection election = StartedElection(2);
        election.SetReachable(3, false, 0);
        election.SetReachable(3, true, 10);
        election.SetReachable(3, true, 11);
        Assert.Equal([(3, 2)], election.TakeSent());
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(2)), 12);
        Assert.Null(election.Outcome);
    }

    [Fact]
    public void Server_with_an_untrusted_database_neither_votes_nor_receives_votes()
    {
        LeaderElection election = StartedElection(2);
        election.Receive(1, NotificationOf(PeerState.Looking, new Vote(1, Untrusted, 9, 1)), 0);
        election.Receive(1, NotificationOf(PeerState.Looking, new Vote(1, Untrusted, 9, 8)), 0);
        Assert.Equal((2, 1), (election.Current.Leader, election.Round));

        LeaderElection mine = NewElection(2);
        mine.Begin(new Candidacy(mine.Electorate, IsObserver: false, Untrusted, 0), 0);
        mine.Receive(1, NotificationOf(PeerState.Looking, Vote(1)), 0);
        mine.Receive(3, NotificationOf(PeerState.Looking, Vote(1)), 0);
        mine.Tick(200);
        Assert.Null(mine.Outcome);
    }

    [Fact]
    public void Server_with_a_lost_disk_ignores_its_former_followers_and_keeps_resending_notifications()
    {
        LeaderElection election = NewElection(2);
        election.Begin(new Candidacy(election.Electorate, IsObserver: false, Untrusted, 0), 0);
        election.Receive(1, NotificationOf(PeerState.Following, Vote(2)), 0);
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2)), 0);
        Assert.Null(election.Outcome);

        // If the other servers elect a leader later, they do not announce it, so this server must keep sending notifications.
        for (long now = 0; now < 600_000; now = election.NextTickAt)
        {
            election.Tick(now);
            Assert.InRange(election.NextTickAt - now, 1, 5_000);
        }
    }

    [Theory]
    [InlineData(4, 3)]
    [InlineData(3, 4)]
    [InlineData(3, long.MinValue)]
    public void Votes_from_and_for_non_voters_do_not_count(long sender, long leader)
    {
        LeaderElection election = StartedElection(2, Majority(3, observers: 1));
        election.Receive(sender, NotificationOf(PeerState.Looking, Vote(leader, epoch: 9)), 0);
        Assert.Equal(Vote(2), election.Current);
        Assert.Equal(1, election.Round);
    }

    [Fact]
    public void A_lone_voter_elects_itself_at_once()
    {
        LeaderElection election = StartedElection(1, Majority(1));
        Assert.Equal(PeerState.Leading, election.Outcome!.State);
    }

    [Fact]
    public void Notification_with_the_receivers_own_id_or_an_invalid_state_is_ignored()
    {
        LeaderElection election = StartedElection(2);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(3, epoch: 9)), 0);
        election.Receive(3, NotificationOf((PeerState)4, Vote(3, epoch: 9)), 0);
        election.Receive(3, NotificationOf((PeerState)(-1), Vote(3, epoch: 9)), 0);
        election.Receive(3, NotificationOf(PeerState.Observing, Vote(3, epoch: 9)), 0);
        Assert.Equal(Vote(2), election.Current);
        Assert.Empty(election.Outbox);
    }
}
