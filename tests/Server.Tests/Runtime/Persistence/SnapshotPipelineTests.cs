using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Tests.Replication.Ensemble;

namespace Coordination.Server.Tests.Hosting;

public sealed class SnapshotPipelineTests
{
    /// <summary>A leader may still truncate the history that a member recovered, even if a full disk suspends the member first.</summary>
    [Fact]
    public void Snapshot_is_not_written_until_a_leader_confirms_the_tree()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember member = cluster.Followers[0];
        cluster.Crash(member);
        member.Start();
        List<Action> begun = [];
        using SnapshotPipeline snapshots = new(member.Replica!, static _ => { }, begun.Add, parts: null!, reserve: null!, static () => { });
        RequireNone();

        member.RunIteration(static replica => replica.SetDiskReserve(true));
        cluster.Until(() => member.Replica!.Status.IsSuspendedForDisk, "it rests");
        RequireNone();

        member.RunIteration(static replica => replica.SetDiskReserve(false));
        cluster.Until(() => member.Replica!.Status.IsEstablished, "it follows");
        snapshots.CheckStatus();
        Assert.Single(begun);

        void RequireNone()
        {
            snapshots.Prepare();
            snapshots.CheckStatus();
            Assert.Empty(begun);
        }
    }
}
