using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios that check the documented failover times, in virtual time and with the default timeouts.</summary>
internal static class FailoverScenarios
{
    /// <summary>Fails if followers detect the loss of the leader only after <c>syncLimit</c>.</summary>
    public static readonly Scenario SilentLeader = Timed("The leader vanishes silently", voters: 3, seconds: 2, static context => context.Isolate(3));

    /// <summary>Fails if an election winner that no follower can reach also wins the next election.</summary>
    public static readonly Scenario UnreachableWinner = Timed("The winner's quorum port is blocked", voters: 3, seconds: 5, static context =>
    {
        context.Cluster.Network.BlockQuorumPort(2);
        context.Kill(3);
    });

    /// <summary>Fails if the other members wait a whole <c>initLimit</c> for an election winner that cannot save its epoch.</summary>
    public static readonly Scenario HangingWinner = Timed("The winner's disk hangs", voters: 5, seconds: 5, static context =>
    {
        context.Server(4).DelayDisk(30_000_000);
        context.Kill(5);
    });

    /// <summary>Fails if the only member that can reach a quorum votes for a member that cannot.</summary>
    public static readonly Scenario Star = Timed("Only one of five members reaches all the others", voters: 5, seconds: 10, static context =>
    {
        for (long one = 2; one <= 5; one++)
        {
            for (long other = one + 1; other <= 5; other++)
                context.Cut(one, other);
        }
    });

    /// <summary>
    /// Creates a scenario with a failover time limit. The server with the highest id leads first. The client only reads, so all logs are
    /// equal and the next highest id wins the election.
    /// </summary>
    private static Scenario Timed(string fault, int voters, int seconds, Action<ScenarioContext> inject) =>
        new($"{fault}, and another member leads within {seconds} s", context =>
        {
            SimulatedCluster cluster = context.Cluster;
            context.Cast(0, 1, 1, OperationKind.GetData);
            context.Begin();
            context.MakeLead(voters);
            context.Pass(2);
            long start = cluster.Now;
            inject(context);
            context.RequireNextLeader();
            if (cluster.Now - start > seconds * 1_000_000L)
                throw new ViolationException("L5", $"the failover took {(cluster.Now - start) / 1000} ms: {cluster.Describe()}");
        })
        {
            Adapt = plan => plan with { Voters = voters, Clients = 1, Tick = 2000 },
        };
}
