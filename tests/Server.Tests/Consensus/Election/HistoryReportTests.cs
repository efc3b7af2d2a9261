using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Integrity;
using static Coordination.Server.Tests.Consensus.Election.Ballots;

namespace Coordination.Server.Tests.Consensus.Election;

/// <summary>Server 2 has no data, and may have lost it.</summary>
public sealed class HistoryReportTests
{
    private static readonly Vote Lagging = Vote(3, epoch: 1, counter: 5);
    private static readonly Vote Complete = Vote(1, epoch: 1, counter: 9);
    private static readonly Vote Untrusted = new(1, new Zxid(-1), 0, 1);

    private readonly LeaderElection _election = Start(Majority(3));

    [Fact]
    public void It_votes_for_the_best_history_as_soon_as_the_last_voter_has_reported()
    {
        Hear(3, Lagging);
        AssertAwaits(1);

        Hear(1, Complete);

        Assert.Equal(1, _election.Current.Leader);
        Assert.Empty(_election.AwaitedHistories);
    }

    [Fact]
    public void A_voter_that_has_no_data_and_no_vote_has_reported_too()
    {
        Hear(3, Lagging);

        Hear(1, Untrusted);

        Assert.Equal(3, _election.Current.Leader);
    }

    [Fact]
    public void A_damaged_voter_has_not_reported_its_history()
    {
        Hear(1, Untrusted with { PeerEpoch = 1 });
        Hear(3, Lagging);

        AssertAwaits(1);
    }

    [Fact]
    public void A_report_still_counts_in_a_round_that_its_voter_misses()
    {
        Hear(1, Complete);
        Hear(3, Lagging with { Round = 2 });

        AssertAwaits(1);
    }

    [Fact]
    public void A_report_expires_when_its_voter_has_a_leader()
    {
        Hear(1, Vote(1, epoch: 1, counter: 1));
        _election.Receive(1, NotificationOf(PeerState.Leading, Vote(1, epoch: 1, counter: 1)), 0);
        Hear(3, Lagging);

        AssertAwaits(1);
    }

    [Fact]
    public void The_longer_history_of_another_ensemble_is_not_awaited()
    {
        Vote excluded = Vote(ElectionNotification.NoVote, epoch: 20, counter: 1);
        _election.Receive(1, OfNewEnsemble(excluded), 0);
        _election.Receive(3, OfNewEnsemble(Lagging), 0);

        Assert.Equal(3, _election.Current.Leader);

        static ElectionNotification OfNewEnsemble(Vote vote) => NotificationOf(PeerState.Looking, vote) with
        {
            Extension = new IdentityView(IsKnown: true, Guid.NewGuid(), Zxid.Create(1, 1), vote.Zxid, IsCommitted: true).Format(),
        };
    }

    [Fact]
    public void A_candidate_that_has_an_epoch_but_no_transaction_needs_no_reports()
    {
        Hear(3, Vote(3, epoch: 1, counter: 0) with { Zxid = Zxid.Zero });

        Assert.Equal(3, _election.Current.Leader);
    }

    [Fact]
    public void An_observer_is_not_awaited()
    {
        LeaderElection election = Start(Majority(2, observers: 1));

        election.Receive(1, NotificationOf(PeerState.Looking, Complete), 0);

        Assert.Equal(new ElectionOutcome(PeerState.Following, Complete), election.Outcome);
    }

    [Fact]
    public void It_joins_a_leader_that_it_alone_hears_but_does_not_count_toward_its_quorum()
    {
        _election.Receive(3, NotificationOf(PeerState.Leading, Lagging, configuration: Majority(3).ToString()), 0);
        _election.Tick(2000);

        Assert.Equal(new ElectionOutcome(PeerState.Following, Lagging) { Abstains = true }, _election.Outcome);
    }

    [Fact]
    public void After_it_has_seen_all_other_voters_empty_it_awaits_none()
    {
        Vote empty = Vote(3, epoch: 0);
        Hear(1, empty with { Leader = 1 });
        Hear(3, empty);
        _election.Receive(1, NotificationOf(PeerState.Following, empty), 0);
        _election.Begin(new Candidacy(_election.Electorate, IsObserver: false, Zxid.Zero, CurrentEpoch: 0), 0);

        Hear(3, Lagging with { Round = 2 });

        Assert.Equal(3, _election.Current.Leader);
    }

    [Fact]
    public void After_it_has_synchronized_it_votes_like_any_member()
    {
        _election.Begin(new Candidacy(_election.Electorate, IsObserver: false, Zxid.Zero, CurrentEpoch: 1), 0);

        Hear(3, Lagging with { Round = 2 });

        Assert.Equal(3, _election.Current.Leader);
    }

    private static LeaderElection Start(QuorumConfiguration members)
    {
        LeaderElection election = new(new ElectionOptions { MyId = 2, MayHaveLostData = true, Timeout = 2000 }, new Electorate(members));
        election.Begin(new Candidacy(election.Electorate, IsObserver: false, Zxid.Zero, CurrentEpoch: 0), 0);
        return election;
    }

    private void Hear(long sender, Vote vote) => _election.Receive(sender, NotificationOf(PeerState.Looking, vote), 0);

    private void AssertAwaits(long voter)
    {
        Assert.Equal(2, _election.Current.Leader);
        Assert.Equal([voter], _election.AwaitedHistories);
    }
}
