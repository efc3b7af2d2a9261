using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus;

/// <summary>The versions are literals, because they are what Apache ZooKeeper and each release of Coordination send.</summary>
public sealed class ProtocolVersionTests
{
    public static TheoryData<int, bool> Versions => new() { { 0x10000, true }, { 0x10001, false }, { 0x10002, false }, { 0x10003, true }, { 0x10004, true } };

    [Theory]
    [MemberData(nameof(Versions))]
    public void Leader_refuses_only_a_learner_of_a_retired_release(int version, bool isAccepted)
    {
        var script = new CoreScript(sid: 2);
        script.Vote(from: 1, leader: 2);

        ScriptLink link = script.AcceptLearner(version, sid: 1, accepted: 0);

        string? offer = isAccepted ? $"LeaderInfo 0x100000000 {Math.Min(version, LearnerInfo.QueueEntryVersion):X8}" : null;
        Assert.Equal(offer, link.TakeSent().LastOrDefault());
        Assert.Equal(isAccepted, !link.IsClosed);
        Assert.Equal(isAccepted, !AdvisesUpgrade(script, PeerTraceKind.LearnerRefused));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public void Learner_refuses_only_a_leader_of_a_retired_release_and_promises_it_nothing(int version, bool isAccepted)
    {
        var script = new CoreScript(sid: 1);
        script.Vote(from: 2, leader: 2);
        ScriptLink link = script.ConnectToLeader();

        link.Receive($"LeaderInfo 0x100000000 {version:X8}");

        Assert.Equal(isAccepted ? 1 : 0, script.Core.Epochs.Accepted);
        Assert.Equal(isAccepted, !link.IsClosed);
        Assert.Equal(isAccepted, !AdvisesUpgrade(script, PeerTraceKind.CannotFollow));
    }

    private static bool AdvisesUpgrade(CoreScript script, PeerTraceKind kind) =>
        script.Notes.Exists(note => note.Kind == kind && note.Detail.Contains("docs/upgrading.md", StringComparison.Ordinal));
}
