using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Episodes;

/// <summary>Episodes in which one member starts with bad data.</summary>
internal static class DiskEpisodes
{
    /// <summary>Fails if the data of another ensemble replaces this ensemble's, or is deleted, or keeps a quorum from electing a leader.</summary>
    public static readonly Episode Foreign = new("A member starts on the disk of another ensemble, and elections follow", StartOnForeignDisk)
    {
        Fits = static plan => plan.Kinds.AreAllCurrent,
        CoverageProbes = ["disk-foreign", "ForeignMember", "elected-beside-stranger"],
    };

    /// <summary>Fails if a member with a damaged file does not start, votes, or loses that file.</summary>
    public static readonly Episode Damaged = new("A member starts with a flipped bit, and loses power while it repairs itself", Damage)
    {
        CoverageProbes = ["started-without-files", "member-repaired"],
    };

    private static void StartOnForeignDisk(ScenarioContext stage, RandomSource random)
    {
        SimulatedCluster world = stage.World;
        SimulatedServer victim = random.Of<SimulatedServer>(world.Servers);
        if (!stage.TryUntil(() => world.Faults.Disks.TryUseForeignDisk(victim, random), ticks: 10))
            return;

        stage.Start(victim.Sid);
        for (int elections = random.Between(1, 3); elections > 0; elections--)
        {
            stage.Pass(random.Between(1, 15));
            stage.RequireAllToServe();
            long leader = stage.Leader;
            stage.LosePower(leader);
            stage.Pass(random.Below(5));
            stage.Start(leader);
            stage.RequireAllToServe();
            world.Probes.Hit("elected-beside-stranger");
        }

        world.Faults.Disks.Wipe(victim);
        stage.Start(victim.Sid);
    }

    private static void Damage(ScenarioContext stage, RandomSource random)
    {
        SimulatedCluster world = stage.World;
        SimulatedServer victim = random.Of<SimulatedServer>(world.Servers);
        if (!world.Faults.Disks.TryDamage(victim, random))
            return;

        stage.Start(victim.Sid);
        if (stage.TryUntil(() => victim.Shadow.Installing is not null, ticks: 5))
        {
            stage.LosePower(victim.Sid, random.Below(30));
            stage.Start(victim.Sid);
        }

        stage.RequireAllToServe();
    }
}
