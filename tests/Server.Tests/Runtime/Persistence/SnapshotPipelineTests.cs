using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Tests.Replication.Ensemble;

namespace Coordination.Server.Tests.Hosting;

public sealed class SnapshotPipelineTests
{
    /// <summary>
    /// The next leader may truncate transactions that the member recovered from its log, so no snapshot may include them yet. This holds
    /// even while the member is suspended for lack of disk space.
    /// </summary>
    [Fact]
    public void Restarted_member_writes_no_snapshot_until_it_has_synchronized_with_a_leader()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember member = cluster.Followers[0];
        cluster.Crash(member);
        member.Start();
        List<Action> begun = [];
        using SnapshotPipeline snapshots = new(member.Replica!, static _ => { }, begun.Add, parts: null!, reserve: null!, static () => { });
        RequireNone();

        member.RunIteration(static replica => replica.SetDiskReserve(true));
        cluster.Until(() => member.Replica!.Status.IsSuspendedForDisk, "the member is suspended");
        RequireNone();

        member.RunIteration(static replica => replica.SetDiskReserve(false));
        cluster.Until(() => member.Replica!.Status.IsEstablished, "the member follows");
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
