using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Leading;

public sealed class EpochAgreementTests
{
    private static readonly Zxid Last = Zxid.Create(3, 7);

    private static EpochAgreement Agreement(int voters = 3, int observers = 0, int accepted = 3, int current = 3) =>
        new(new Membership(new SimulatedEnsemble(voters, observers).Configuration), sid: 1, new Epochs(accepted, current, new ZabOutbox()), Last);

    [Fact]
    public void New_epoch_is_one_above_the_highest_accepted_epoch_in_the_quorum()
    {
        EpochAgreement agreement = Agreement(voters: 5);
        Assert.False(agreement.Observe(2, 9));
        Assert.Equal(0, agreement.Epoch);
        Assert.True(agreement.Observe(3, 4));
        Assert.Equal(10, agreement.Epoch);
    }

    [Fact]
    public void Single_voter_increments_its_own_accepted_epoch()
    {
        EpochAgreement agreement = Agreement(voters: 1, accepted: 6);
        Assert.Equal(7, agreement.Epoch);
        Assert.True(agreement.IsPromised);
    }

    [Fact]
    public void Accepted_epochs_of_non_voters_raise_the_new_epoch_but_do_not_count_toward_the_quorum()
    {
        EpochAgreement agreement = Agreement(voters: 3, observers: 1);
        Assert.False(agreement.Observe(4, 20));
        Assert.False(agreement.Observe(99, 30));
        Assert.True(agreement.Observe(2, 3));
        Assert.Equal(31, agreement.Epoch);
    }

    [Fact]
    public void Learner_that_connects_after_the_new_epoch_is_chosen_does_not_change_it()
    {
        EpochAgreement agreement = Agreement();
        Assert.True(agreement.Observe(2, 3));
        Assert.False(agreement.Observe(3, 50));
        Assert.Equal(4, agreement.Epoch);
    }

    [Fact]
    public void Server_that_reports_its_accepted_epoch_twice_counts_once_toward_the_quorum()
    {
        EpochAgreement agreement = Agreement(voters: 5);
        Assert.False(agreement.Observe(2, 3));
        Assert.False(agreement.Observe(2, 3));
        Assert.Equal(0, agreement.Epoch);
    }

    [Theory]
    [InlineData(3, 7, PromiseVerdict.Counted)]
    [InlineData(2, 900, PromiseVerdict.Counted)]
    [InlineData(3, 8, PromiseVerdict.Ahead)]
    [InlineData(4, 1, PromiseVerdict.Ahead)]
    [InlineData(-1, 900, PromiseVerdict.NotCounted)]
    internal void ACKEPOCH_counts_only_if_the_follower_newly_accepted_the_epoch_and_is_not_ahead(
        int current, uint counter, PromiseVerdict expected)
    {
        EpochAgreement agreement = Agreement();
        agreement.Observe(2, 3);
        Assert.False(agreement.IsPromised);
        Assert.Equal(expected, agreement.Promise(2, new EpochPromise(current), Zxid.Create(3, counter)));
        Assert.Equal(expected == PromiseVerdict.Counted, agreement.IsPromised);
    }

    [Fact]
    public void Epoch_acknowledgements_from_observers_and_members_with_untrusted_data_do_not_count()
    {
        EpochAgreement agreement = Agreement(voters: 3, observers: 1);
        agreement.Observe(2, 3);
        Assert.Equal(PromiseVerdict.NotCounted, agreement.Promise(4, new EpochPromise(3), Last));
        Assert.Equal(PromiseVerdict.NotCounted, agreement.Promise(2, new EpochPromise(3), new Zxid(-1)));
        Assert.False(agreement.IsPromised);
    }
}
