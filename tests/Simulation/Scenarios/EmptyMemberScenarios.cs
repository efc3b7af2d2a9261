using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios for members without data that have the default <c>db.autocreate=yes</c>.</summary>
internal static class EmptyMemberScenarios
{
    public static readonly Scenario LostDisk = DiskScenarios.LostDisk with
    {
        Name = "An empty member awaits the only other copy",
        Adapt = WithDefaults,
        CoverageProbes = ["disk-lost", "AwaitsHistories"],
    };

    /// <summary>Fails if the empty member takes a leader's old vote for its history, or forgets a report when its voter stops.</summary>
    public static readonly Scenario CopyComesAndGoes = new("An empty member hears the only other copy for a moment", static context =>
    {
        RandomSource random = new(context.Cluster.Plan.Seed);
        context.Begin();
        context.Commit(5);
        long keeper = context.Leader;
        long away = 1 + (keeper % 3);
        long lost = 1 + (away % 3);
        context.Kill(away);
        context.Commit(20);
        context.Kill(lost);
        context.Pass(random.Of(1, 1, 20));
        context.Server(lost).LoseDisk();
        context.Start(lost);
        Step(context, random.Below(60));
        context.Kill(keeper);
        context.Start(away);
        context.Pass(40);
        context.Start(keeper);
        context.RequireAllToServe();
    })
    {
        Adapt = static plan => WithDefaults(plan) with { HasHeartbeats = plan.Seed % 3 > 0 },
        CoverageProbes = ["AwaitsHistories"],
    };

    /// <summary>Fails if what an interrupted election has left on one disk makes a bare quorum wait for the members that never started.</summary>
    public static readonly Scenario FirstElectionCutShort = new("An empty member crashes in the first election of a bare quorum", static context =>
    {
        RandomSource random = new(context.Cluster.Plan.Seed);
        SimulatedServer[] quorum = [.. context.Cluster.Servers.OrderBy(_ => random.Below(1000)).Take((context.Cluster.Plan.Voters / 2) + 1)];
        foreach (SimulatedServer server in quorum)
        {
            server.Start();
            context.Pass(random.Of(0, 0, 15));
        }

        for (int crashes = random.Between(1, 4); crashes > 0; crashes--)
        {
            context.TryUntil(() => Array.Exists(quorum, static server => server.IsDiskBusy), ticks: 20);
            Step(context, random.Below(8 * quorum.Length));
            new Operator(context).Restart(random.Of<SimulatedServer>(quorum).Sid);
        }

        context.Begin([0]);
        context.Commit(5);
    })
    {
        Adapt = static plan => WithDefaults(plan) with { Voters = plan.Seed % 3 == 0 ? 5 : 3 },
    };

    /// <summary>Fails if a member that has voted in the first election, and got no data from it, keeps the ensemble from recovering.</summary>
    public static readonly Scenario FirstLeaderMissed = new("An empty member misses the first leader, which then crashes", static context =>
    {
        foreach (SimulatedServer server in context.Cluster.Servers)
            server.Start();
        context.Until("all have chosen a leader", () => Array.TrueForAll(
            context.Cluster.Servers, static server => server.Replica!.Status.Leader > 0));
        context.Isolate(1);
        context.Until("the others have committed a transaction", () => context.Cluster.Commits > 0);
        long leader = context.Leader;
        context.Kill(leader);
        context.Heal();
        context.Pass(15);
        context.Start(leader);
        context.Begin([0]);
        context.Commit(5);
    })
    {
        Adapt = WithDefaults,
    };

    public static readonly Scenario[] All = [LostDisk, CopyComesAndGoes, FirstElectionCutShort, FirstLeaderMissed];

    private static RunPlan WithDefaults(RunPlan plan) => plan with { Features = new RareFeatures { AutoCreates = true } };

    private static void Step(ScenarioContext context, int steps)
    {
        for (; steps > 0; steps--)
            context.Cluster.Step();
    }
}
