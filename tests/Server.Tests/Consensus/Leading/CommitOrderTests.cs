using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Leading;

public sealed class CommitOrderTests
{
    /// <summary>Each server acknowledges its proposals in order. The test tries every interleaving of the servers.</summary>
    [Theory]
    [InlineData(3, 4)]
    [InlineData(5, 2)]
    public void Commit_point_is_the_highest_zxid_acknowledged_by_a_majority_in_every_interleaving(int voters, int proposals)
    {
        Quorum quorum = Quorum.MajorityOf(Enumerable.Range(1, voters).Select(static sid => (long)sid));
        long[] acknowledged = new long[voters];
        int seen = 0;
        Explore();
        Assert.True(seen > 10_000, $"{seen}");

        void Explore()
        {
            // MatchIndex reorders its internal array, so each interleaving needs a new instance.
            var matches = new MatchIndex(quorum);
            for (int i = 0; i < voters; i++)
                matches.Set(i + 1, acknowledged[i]);
            long[] sorted = [.. acknowledged.OrderDescending()];
            Assert.Equal(sorted[voters / 2], matches.Reached);
            seen++;
            for (int i = 0; i < voters; i++)
            {
                if (acknowledged[i] == proposals)
                    continue;
                acknowledged[i]++;
                matches.Set(i + 1, acknowledged[i]);
                Assert.Equal(acknowledged.OrderDescending().ElementAt(voters / 2), matches.Reached);
                Explore();
                acknowledged[i]--;
                matches.Set(i + 1, acknowledged[i]);
            }
        }
    }

    [Fact]
    public void MatchIndex_reports_no_commit_point_unless_a_quorum_has_acknowledged_an_entry()
    {
        var matches = new MatchIndex(Quorum.MajorityOf([1, 2, 3]));
        Assert.Equal(long.MinValue, matches.Reached);
        matches.Set(1, 9);
        matches.Set(77, 9);
        Assert.Equal(long.MinValue, matches.Reached);
        matches.Set(3, 5);
        Assert.Equal(5, matches.Reached);
        matches.Set(3, long.MinValue);
        Assert.Equal(long.MinValue, matches.Reached);
    }

    [Fact]
    public void Commit_point_advances_during_a_reconfiguration_only_with_a_quorum_of_both_the_old_and_the_new_members()
    {
        var membership = new Membership(new SimulatedEnsemble(3).Configuration);
        var matches = new JointMatchIndex(membership);
        matches.Set(1, 10);
        matches.Set(2, 8);
        matches.Set(4, 7);
        Assert.Equal(8, matches.Reached);

        membership.Propose(new SimulatedEnsemble(5).Configuration.WithVersion(9));
        matches.Reconfigure(membership);
        Assert.Equal(7, matches.Reached);
        Assert.Equal(8, matches.ReachedByCommitted);
        matches.Set(5, 9);
        Assert.Equal(8, matches.Reached);
        membership.Activate(membership.Proposed!);
        matches.Reconfigure(membership);
        Assert.Equal(8, matches.Reached);
    }

    [Fact]
    public void Sync_requests_complete_in_order_after_a_quorum_answers_a_ping_and_earlier_writes_commit()
    {
        var syncs = new QuorumSyncs();
        syncs.Add(null, new Zxid(5));
        Assert.True(syncs.NeedsRound);
        Assert.False(syncs.TryTake(answered: 0, new Zxid(9), out _));
        long round = syncs.BeginRound();
        syncs.Add(null, new Zxid(6));
        Assert.False(syncs.TryTake(round, new Zxid(4), out _));
        Assert.True(syncs.TryTake(round, new Zxid(5), out _));
        Assert.False(syncs.TryTake(round, new Zxid(6), out _));
        Assert.True(syncs.TryTake(syncs.BeginRound(), new Zxid(6), out _));
        Assert.Equal(0, syncs.Count);
        Assert.False(syncs.NeedsRound);
    }
}
