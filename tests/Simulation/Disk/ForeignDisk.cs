using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Disk;

/// <summary>Produces the disk of a member of another ensemble, by simulating that ensemble.</summary>
internal static class ForeignDisk
{
    // The epoch is limited, because simulating each one takes an election.
    private const int HighestEpoch = 40;

    /// <summary>
    /// Returns a disk whose epoch is usually higher than the given epoch. Some disks come from release 0.1.0 and have no identity.
    /// </summary>
    public static DiskCopy Create(Chance chance, int epoch)
    {
        MemberKinds kinds = chance.Happens(300) ? new MemberKinds { Released = ~0 } : MemberKinds.Alike;
        Stage stage = new(new SimulatedWorld(RunPlan.Calm(chance.Next()) with { Clients = 1, Kinds = kinds }));
        stage.Cast(0, 1, 0, Deed.Create, Deed.SetData);
        stage.Begin();
        int wanted = Math.Min(HighestEpoch, chance.Happens(700) ? epoch + chance.Between(1, 3) : chance.Between(1, epoch));
        while (stage.PromisedBy(stage.Leader) < wanted)
            stage.RestartLeader();
        stage.Commit(chance.Between(3, 60));
        return stage.CopyDisk(1);
    }
}
