using Coordination.Server.Consensus;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

internal static class MemoryScenarios
{
    /// <summary>Fails if pipelined writes or a new leader overshoot the budget, or if a write that frees memory is refused.</summary>
    public static readonly Scenario FullTree = new("The tree fills its memory budget under several leaders", static context =>
    {
        context.Cast(0, 4, 0, OperationKind.Create, OperationKind.CreateSequential, OperationKind.CreateEphemeral, OperationKind.SetData, OperationKind.Multi, OperationKind.Delete);
        context.Begin();
        for (int i = 0; i < 4; i++)
        {
            context.Commit(150);
            long leader = context.Leader;
            context.Kill(leader);
            context.Start(leader);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { Memory = RunPlan.BudgetOf(40_000), Workload = plan.Workload with { Depth = 10, LargeValues = 50 } },
        CoverageProbes = ["growth-refused", "multi-growth-refused"],
    };

    /// <summary>Fails if a leader buffers unlimited data for a follower, or disconnects one that it needs for a quorum.</summary>
    public static readonly Scenario PausedFollowers = new("One follower pauses under large writes, and then the other one", static context =>
    {
        SimulatedCluster cluster = context.Cluster;
        context.Cast(0, 4, 3, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        context.MakeLead(3);
        context.Commit(50);
        PeerEnd[] links = [.. cluster.Network.Wires.Select(static wire => wire.AtLeader).Where(static end => end is { HasEnded: false, Server.Sid: 3 })];
        long limit = cluster.Plan.Memory!.Apply(new ZabOptions { Sid = 3 }).MaxBacklogBytes / 2;
        bool IsOverLimit() => Array.Exists(links, end => end.Link.Unsent > limit);

        links[0].Other.Server.Pause(cluster.Now + 6_000_000);
        context.TryUntil(() => links[0].HasEnded || IsOverLimit(), ticks: 2);
        if (IsOverLimit() || !links[0].HasEnded)
            throw new ViolationException("M3", $"the leader keeps {links[0].Link.Unsent} bytes for a follower that it does not need");

        links[1].Other.Server.Pause(cluster.Now + 1_000_000);
        if (context.TryUntil(() => links[1].HasEnded || IsOverLimit(), ticks: 1))
            throw new ViolationException("M3", $"the leader applied no backpressure for a follower that it needs: {links[1]}");
    })
    {
        Adapt = static plan => plan with
        {
            Tick = 2000,
            Memory = RunPlan.BudgetOf(400_000),
            Workload = plan.Workload with { Depth = 10, LargeValues = 1000, Names = 2 },
        },
        CoverageProbes = ["slow-learner-dropped", "writer-slowed"],
    };
}
