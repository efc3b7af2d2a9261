using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus;

public sealed class PeerStatisticsTests
{
    [Fact]
    public void Leader_statistics_count_proposals_commits_and_learner_synchronizations_across_reconnects()
    {
        var script = new CoreScript(sid: 2);
        PeerStatistics statistics = script.Core.Statistics;
        script.Vote(from: 1, leader: 2);
        ScriptLink follower = script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0);
        follower.Receive("AckEpoch 0x0 00000000", "Ack 0x100000000");
        Zxid first = script.Propose();
        script.Propose();
        follower.Receive($"Ack {first}");
        Assert.Equal((1, 2, 1), (statistics.Elections, statistics.Proposals, statistics.Commits));
        Assert.Equal(first, Assert.Single(script.Core.Learners).Acknowledged);

        script.AcceptLearner(isCoordination: true, sid: 1, accepted: 0).Receive("AckEpoch 0x0 00000000");
        script.AcceptLearner(isCoordination: true, sid: 99, accepted: 0).Receive("AckEpoch 0x0 00000000");
        Assert.Equal((1, 2), (statistics.DiffSyncs, statistics.SnapshotSyncs));
        Assert.Equal((1, 1), statistics.SyncsOf(1));
        Assert.Equal((0, 0), statistics.SyncsOf(99));
    }

    [Fact]
    public void Follower_statistics_count_commits_and_elections()
    {
        var script = new CoreScript(sid: 1);
        script.Vote(from: 2, leader: 2);
        ScriptLink leader = script.ConnectToLeader();
        leader.Receive("LeaderInfo 0x100000000 00010000", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        leader.Receive(CoreScript.Packet("Proposal", Zxid.Create(1, 1)), "Commit 0x100000001");
        script.RunIteration(core => core.Lost(leader.Link));

        Assert.Equal((2, 1), (script.Core.Statistics.Elections, script.Core.Statistics.CommitsReceived));
    }
}
