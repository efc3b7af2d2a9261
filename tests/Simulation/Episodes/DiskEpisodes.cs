using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Episodes;

/// <summary>Episodes in which one member starts with bad data.</summary>
internal static class DiskEpisodes
{
    /// <summary>
    /// Fails if the other ensemble's data replaces this ensemble's data, is deleted, or prevents a quorum from electing a leader.
    /// </summary>
    public static readonly Episode Foreign = new("A member starts on the disk of another ensemble, and elections follow", StartOnForeignDisk)
    {
        Fits = static plan => plan.Kinds.AreAllCurrent,
        CoverageProbes = ["disk-foreign", "ForeignMember", "elected-beside-stranger"],
    };

    /// <summary>Fails if a member with a damaged file cannot start, votes before it is repaired, or does not preserve the file.</summary>
    public static readonly Episode Damaged = new("A member starts with a flipped bit, and loses power while it repairs itself", Damage)
    {
        CoverageProbes = ["started-without-files", "member-repaired"],
    };

    private static void StartOnForeignDisk(ScenarioContext context, RandomSource random)
    {
        SimulatedCluster cluster = context.Cluster;
        SimulatedServer victim = random.Of<SimulatedServer>(cluster.Servers);
        if (!context.TryUntil(() => cluster.Faults.Disks.TryUseForeignDisk(victim, random), ticks: 10))
            return;

        context.Start(victim.Sid);
        for (int elections = random.Between(1, 3); elections > 0; elections--)
        {
            context.Pass(random.Between(1, 15));
            context.RequireAllToServe();
            long leader = context.Leader;
            context.LosePower(leader);
            context.Pass(random.Below(5));
            context.Start(leader);
            context.RequireAllToServe();
            cluster.Probes.Hit("elected-beside-stranger");
        }

        cluster.Faults.Disks.Wipe(victim);
        context.Start(victim.Sid);
    }

    private static void Damage(ScenarioContext context, RandomSource random)
    {
        SimulatedCluster cluster = context.Cluster;
        SimulatedServer victim = random.Of<SimulatedServer>(cluster.Servers);
        if (!cluster.Faults.Disks.TryDamage(victim, random))
            return;

        context.Start(victim.Sid);
        if (context.TryUntil(() => victim.Shadow.Installing is not null, ticks: 5))
        {
            context.LosePower(victim.Sid, random.Below(30));
            context.Start(victim.Sid);
        }

        context.RequireAllToServe();
    }
}
