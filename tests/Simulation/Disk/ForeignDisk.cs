using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Disk;

/// <summary>Produces the disk of a member of another ensemble, by simulating that ensemble.</summary>
internal static class ForeignDisk
{
    // Limit the epoch, because reaching it takes one simulated election per epoch.
    private const int HighestEpoch = 40;

    /// <summary>
    /// Returns a disk whose epoch usually exceeds <paramref name="epoch"/>. Some disks lack the ID that identifies their ensemble, as if
    /// Apache ZooKeeper had written them.
    /// </summary>
    public static DiskCopy Create(RandomSource random, int epoch) => Create(random, epoch, lacksIdentity: random.NextBool(300));

    public static DiskCopy Create(RandomSource random, int epoch, bool lacksIdentity)
    {
        MemberKinds kinds = lacksIdentity ? new MemberKinds { Apache = ~0 } : MemberKinds.Alike;
        ScenarioContext context = new(new SimulatedCluster(RunPlan.Calm(random.Next()) with { Clients = 1, Kinds = kinds }));
        context.Cast(0, 1, 0, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        int wanted = Math.Min(HighestEpoch, random.NextBool(700) ? epoch + random.Between(1, 3) : random.Between(1, epoch));
        while (context.PromisedBy(context.Leader) < wanted)
            context.RestartLeader();
        context.Commit(random.Between(3, 60));
        return context.CopyDisk(1);
    }
}
