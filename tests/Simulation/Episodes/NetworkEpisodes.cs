using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Episodes;

/// <summary>Episodes in which a member is reachable on only one of its ports.</summary>
internal static class NetworkEpisodes
{
    /// <summary>Fails if a member that cannot lead wins every election, or if the others wait for a member that cannot vote.</summary>
    public static readonly Episode BlockedPort = new("One port of the leader is blocked, and the other members continue", Block)
    {
        Fits = static plan => plan.Kinds.AreAllCurrent && plan.HasHeartbeats,
        CoverageProbes = ["served-despite-blocked-quorum-port", "served-despite-blocked-election-port"],
    };

    private static void Block(ScenarioContext context, RandomSource random)
    {
        SimulatedCluster cluster = context.Cluster;
        long victim = context.Leader;
        if (!context.IsQuorumWithout(victim))
            return;

        if (random.NextBool(500))
        {
            // The blocked server has the longest log, so it wins the election again. It cannot lead, but it can follow another leader.
            cluster.Network.BlockQuorumPort(victim);
            context.Require("another member leads", () => context.Leader != 0 && context.Leader != victim);
            context.RequireAllToServe();
            cluster.Probes.Hit("served-despite-blocked-quorum-port");
        }
        else
        {
            cluster.Network.BlockElectionPort(victim, alsoOutgoing: random.NextBool(500));
            context.Kill(victim);
            context.Start(victim);
            context.RequireNextLeader();
            cluster.Probes.Hit("served-despite-blocked-election-port");
        }

        context.Pass(random.Between(1, 10));
        context.Heal();
    }
}
