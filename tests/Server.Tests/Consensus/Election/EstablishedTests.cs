using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using static Coordination.Server.Tests.Consensus.Election.Ballots;

namespace Coordination.Server.Tests.Consensus.Election;

public sealed class EstablishedTests
{
    [Fact]
    public void Server_joins_an_existing_leader_that_a_quorum_reports_even_if_the_reported_rounds_and_zxids_differ()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2, epoch: 4, counter: 7, round: 9)), 0);
        Assert.Null(election.Outcome);
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 4, counter: 8, round: 5)), 0);
        Assert.Equal(new ElectionOutcome(PeerState.Following, Vote(2, epoch: 4, counter: 8, round: 5)), election.Outcome);
    }

    [Fact]
    public void Looking_server_does_not_count_itself_toward_the_quorum_that_confirms_an_existing_leader()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 4, round: 9)), 0);
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 4, round: 9)), 1);
        Assert.Null(election.Outcome);
    }

    [Fact]
    public void Server_joins_a_leader_only_after_that_leader_reports_leading()
    {
        LeaderElection election = StartedElection(1, Majority(5));
        foreach (long follower in new long[] { 2, 3, 4 })
            election.Receive(follower, NotificationOf(PeerState.Following, Vote(5, epoch: 4, round: 9)), 0);
        Assert.Null(election.Outcome);

        election.Receive(5, NotificationOf(PeerState.Following, Vote(5, epoch: 4, round: 9)), 0);
        Assert.Null(election.Outcome);
        election.Receive(5, NotificationOf(PeerState.Leading, Vote(5, epoch: 4, round: 9)), 0);
        Assert.Equal(5, election.Outcome!.Vote.Leader);
    }

    [Fact]
    public void Server_does_not_join_a_former_leader_that_has_returned_to_LOOKING()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 4, round: 9)), 0);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(2, epoch: 4, round: 1)), 0);
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2, epoch: 4, round: 9)), 0);
        Assert.Null(election.Outcome);

        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 5, round: 10)), 0);
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2, epoch: 5, round: 10)), 0);
        Assert.Equal(5, election.Outcome!.Vote.PeerEpoch);
    }

    [Fact]
    public void Server_joins_a_leader_only_if_a_quorum_agrees_on_the_epoch()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 5, round: 9)), 0);
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2, epoch: 4, round: 9)), 0);
        Assert.Null(election.Outcome);

        // The oldest notification format has no epoch field, so such a vote matches any epoch.
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2, epoch: 4, round: 9), version: 0), 0);
        Assert.Equal(2, election.Outcome!.Vote.Leader);
    }

    [Fact]
    public void LEADING_notification_completes_a_quorum_with_LOOKING_votes_from_the_same_round()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3)), 0);
        election.Receive(3, NotificationOf(PeerState.Leading, Vote(3)), 0);
        Assert.Equal(new ElectionOutcome(PeerState.Following, Vote(3)), election.Outcome);
    }

    [Fact]
    public void Server_joins_the_leader_of_the_current_round_even_if_its_followers_still_report_the_old_epoch()
    {
        LeaderElection election = StartedElection(1, Majority(5));
        election.Receive(3, NotificationOf(PeerState.Following, Vote(5, epoch: 1)), 0);
        election.Receive(4, NotificationOf(PeerState.Following, Vote(5, epoch: 1)), 0);
        election.Receive(5, NotificationOf(PeerState.Leading, Vote(5, epoch: 2)), 0);
        Assert.Equal(new ElectionOutcome(PeerState.Following, Vote(5, epoch: 2)), election.Outcome);
    }

    [Fact]
    public void FOLLOWING_notifications_make_their_receiver_the_leader_only_if_they_are_from_the_current_round()
    {
        LeaderElection election = StartedElection(2);
        election.Receive(1, NotificationOf(PeerState.Following, Vote(2)), 0);
        Assert.Equal(PeerState.Leading, election.Outcome!.State);

        // After a server restarts, its former followers may still report it as their leader.
        election = StartedElection(2, Majority(3));
        election.Receive(1, NotificationOf(PeerState.Following, Vote(2, round: 7)), 0);
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2, round: 7)), 0);
        Assert.Null(election.Outcome);
    }

    [Fact]
    public void Restarted_server_does_not_lead_on_notifications_from_before_it_transferred_leadership()
    {
        LeaderElection election = StartedElection(3, epoch: 2);
        election.Receive(1, NotificationOf(PeerState.Following, Vote(3, epoch: 1)), 0);
        election.Receive(2, NotificationOf(PeerState.Following, Vote(3, epoch: 1)), 0);
        Assert.Null(election.Outcome);

        election.Receive(1, NotificationOf(PeerState.Following, Vote(2, epoch: 2)), 0);
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 2)), 0);
        Assert.Equal(new ElectionOutcome(PeerState.Following, Vote(2, epoch: 2)), election.Outcome);
    }

    [Fact]
    public void Observers_and_unknown_servers_cannot_confirm_a_leader()
    {
        LeaderElection election = StartedElection(1, Majority(3, observers: 2));
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 4)), 0);
        election.Receive(4, NotificationOf(PeerState.Following, Vote(2, epoch: 4)), 0);
        election.Receive(5, NotificationOf(PeerState.Observing, Vote(2, epoch: 4)), 0);
        election.Receive(9, NotificationOf(PeerState.Following, Vote(2, epoch: 4)), 0);
        Assert.Null(election.Outcome);
    }

    [Fact]
    public void Joining_an_existing_leader_never_lowers_the_local_election_round()
    {
        LeaderElection election = StartedElection(1);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3, round: 12)), 0);
        election.Receive(3, NotificationOf(PeerState.Following, Vote(2, epoch: 4, round: 9)), 0);
        election.Receive(2, NotificationOf(PeerState.Leading, Vote(2, epoch: 4, round: 9)), 0);
        Assert.Equal(9, election.Outcome!.Vote.Round);
        Assert.Equal(12, election.Round);
    }

    [Fact]
    public void Observer_proposes_no_candidate_and_observes_the_elected_leader()
    {
        LeaderElection election = NewElection(4, Majority(3, observers: 1));
        election.Begin(new Candidacy(election.Electorate, IsObserver: true, Zxid.Create(1, 9), 1), 0);
        Assert.Equal([1, 2, 3], election.Outbox.Select(message => message.To));
        Assert.All(election.Outbox, message => Assert.Equal(
            (long.MinValue, long.MinValue, long.MinValue, 1),
            (message.Notification.Leader, message.Notification.Zxid.Value, message.Notification.PeerEpoch, message.Notification.Round)));

        election.Receive(3, NotificationOf(PeerState.Leading, Vote(3, epoch: 2)), 0);
        election.Receive(1, NotificationOf(PeerState.Following, Vote(3, epoch: 2)), 0);
        Assert.Equal(PeerState.Observing, election.Outcome!.State);
    }

    [Fact]
    public void Observer_without_a_leader_resends_its_notification_at_least_every_five_seconds()
    {
        LeaderElection election = NewElection(4, Majority(3, observers: 1));
        election.Begin(new Candidacy(election.Electorate, IsObserver: true, Zxid.Create(1, 9), 1), 0);
        for (long now = 0; now < 600_000;)
        {
            long next = election.NextTickAt;
            Assert.InRange(next - now, 1, 5_000);
            election.Outbox.Clear();
            election.Tick(next);
            Assert.Equal(3, election.Outbox.Count);
            now = next;
        }
    }

    [Fact]
    public void Observer_accepts_a_leader_once_a_quorum_of_LOOKING_voters_has_voted_for_it()
    {
        LeaderElection election = NewElection(4, Majority(3, observers: 1));
        election.Begin(new Candidacy(election.Electorate, IsObserver: true, Zxid.Zero, 0), 0);
        election.Receive(1, NotificationOf(PeerState.Looking, Vote(2, round: 3)), 0);
        election.Receive(2, NotificationOf(PeerState.Looking, Vote(2, round: 3)), 0);
        election.Tick(200);
        Assert.Equal(new ElectionOutcome(PeerState.Observing, Vote(2, round: 3)), election.Outcome);
    }

    [Fact]
    public void Server_outside_the_member_list_sends_its_last_zxid_without_a_candidate_and_follows_the_leader()
    {
        LeaderElection election = StartedElection(9, counter: 5);
        Assert.Equal(Vote(long.MinValue, counter: 5), election.Current);
        election.Receive(3, NotificationOf(PeerState.Leading, Vote(3, epoch: 2)), 0);
        election.Receive(1, NotificationOf(PeerState.Following, Vote(3, epoch: 2)), 0);
        Assert.Equal(PeerState.Following, election.Outcome!.State);
    }

    [Fact]
    public void Receiving_a_newer_configuration_ends_the_election_and_the_next_election_uses_it()
    {
        QuorumConfiguration newer = Ballots.Configuration([1, 2, 4], version: 0x100000005);
        LeaderElection election = StartedElection(4, Ballots.Configuration([1, 2, 4]), adopts: true);
        election.Receive(1, NotificationOf(PeerState.Following, Vote(2), configuration: newer.ToString()), 0);

        Assert.Equal(PeerState.Looking, election.Outcome!.State);
        Assert.Equal(newer.ToString(), election.Outcome.NewConfiguration!.ToString());
        Assert.Equal(long.MaxValue, election.NextTickAt);

        election.Begin(new Candidacy(new Electorate(newer), IsObserver: false, Zxid.Zero, 0), 0);
        Assert.Null(election.Outcome);
        Assert.All(election.Outbox.TakeLast(2), message => Assert.Equal(newer.ToString(), message.Notification.Configuration));
    }

    [Theory]
    [InlineData(0, 0, 0x1_0000_0005)]
    [InlineData(256, 0, 0x1_0000_0005)]
    [InlineData(3, 3, 0x1_0000_0005)]
    [InlineData(3, 0, long.MaxValue)]
    public void Invalid_newer_configuration_is_not_adopted(int voters, int weightless, long version)
    {
        string members = Majority(voters, version: version).ToString();
        string weights = weightless == 0 ? "" : "\ngroup.1=1:2:3\nweight.1=0\nweight.2=0\nweight.3=0";
        LeaderElection election = StartedElection(1, Majority(3, version: 1), adopts: true);
        election.Receive(99, NotificationOf(PeerState.Looking, Vote(3), configuration: members + weights), 0);
        Assert.Null(election.Outcome);
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3), configuration: members + weights), 0);
        Assert.Equal(Vote(3), election.Current);
    }

    [Theory]
    [InlineData(true, 1, true, "nonsense=")]
    [InlineData(true, 1, true, "version=1")]
    [InlineData(true, 1, true, "version=0")]
    [InlineData(true, 2, false, "version=2")]
    [InlineData(true, 2, true, "")]
    [InlineData(false, 2, true, "version=2")]
    public void Election_adopts_a_received_configuration_only_if_it_is_newer_and_the_server_is_LOOKING(
        bool adopts, long version, bool looks, string text)
    {
        LeaderElection election = StartedElection(1, Majority(3, version: 1), adopts: adopts);
        if (!looks)
            election.Appoint(PeerState.Following, Vote(2), election.Electorate);
        string configuration = text.StartsWith("version", StringComparison.Ordinal) ? Majority(3, version: version).ToString() : text;
        election.Receive(3, NotificationOf(PeerState.Looking, Vote(3), configuration: configuration), 0);
        Assert.Null(election.Outcome?.NewConfiguration);
        if (looks)
            Assert.Equal(Vote(3), election.Current);
    }
}
