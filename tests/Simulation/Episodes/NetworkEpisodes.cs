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

    private static void Block(ScenarioContext stage, RandomSource random)
    {
        SimulatedCluster world = stage.World;
        long victim = stage.Leader;
        if (!stage.IsQuorumWithout(victim))
            return;

        if (random.NextBool(500))
        {
            // The blocked server has the longest log, so it wins the election again. It can still follow another leader.
            world.Network.BlockQuorumPort(victim);
            stage.Require("another member leads", () => stage.Leader != 0 && stage.Leader != victim);
            stage.RequireAllToServe();
            world.Probes.Hit("served-despite-blocked-quorum-port");
        }
        else
        {
            world.Network.BlockElectionPort(victim, alsoOutgoing: random.NextBool(500));
            stage.Kill(victim);
            stage.Start(victim);
            stage.RequireNextLeader();
            world.Probes.Hit("served-despite-blocked-election-port");
        }

        stage.Pass(random.Between(1, 10));
        stage.Heal();
    }
}
