using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios that check the documented failover times, in virtual time and with the default timeouts.</summary>
internal static class FailoverScenarios
{
    /// <summary>Fails if followers need <c>syncLimit</c> to notice that the leader is gone.</summary>
    public static readonly Scenario SilentLeader = Timed("The leader vanishes silently", voters: 3, seconds: 2, static stage => stage.Isolate(3));

    /// <summary>Fails if a winner that no follower can reach wins again.</summary>
    public static readonly Scenario UnreachableWinner = Timed("The winner's quorum port is blocked", voters: 3, seconds: 5, static stage =>
    {
        stage.World.Network.BlockQuorumPort(2);
        stage.Kill(3);
    });

    /// <summary>Fails if the others wait for <c>initLimit</c> while the winner saves its epoch.</summary>
    public static readonly Scenario HangingWinner = Timed("The winner's disk hangs", voters: 5, seconds: 5, static stage =>
    {
        stage.Server(4).DelayDisk(30_000_000);
        stage.Kill(5);
    });

    /// <summary>Fails if the only member that can reach a quorum votes for a member that cannot.</summary>
    public static readonly Scenario Star = Timed("Only one of five members reaches all the others", voters: 5, seconds: 10, static stage =>
    {
        for (long one = 2; one <= 5; one++)
        {
            for (long other = one + 1; other <= 5; other++)
                stage.Cut(one, other);
        }
    });

    /// <summary>
    /// Creates a scenario with a failover time limit. The server with the highest id leads first. The client only reads, so all logs are
    /// equal and the next highest id wins the election.
    /// </summary>
    private static Scenario Timed(string fault, int voters, int seconds, Action<ScenarioContext> inject) =>
        new($"{fault}, and another member leads within {seconds} s", stage =>
        {
            SimulatedCluster world = stage.World;
            stage.Cast(0, 1, 1, OperationKind.GetData);
            stage.Begin();
            stage.MakeLead(voters);
            stage.Pass(2);
            long start = world.Now;
            inject(stage);
            stage.RequireNextLeader();
            if (world.Now - start > seconds * 1_000_000L)
                throw new ViolationException("L5", $"the failover took {(world.Now - start) / 1000} ms: {world.Describe()}");
        })
        {
            Adapt = plan => plan with { Voters = voters, Clients = 1, Tick = 2000 },
        };
}
