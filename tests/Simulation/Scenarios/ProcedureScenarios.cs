using Coordination.Server.Tree;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>
/// Scenarios for the procedures in docs/server/repair.md. The seed chooses the members' start order and which of them restart.
/// </summary>
internal static class ProcedureScenarios
{
    /// <summary>Fails if the member with the discarded history leads, or if that history is mixed with the leader's.</summary>
    public static readonly Scenario KeepLeadersHistory = new("An operator keeps the leader's history", static context =>
    {
        Operator user = new(context);
        StartOnFork(context);
        user.AcceptDataLoss(1);
        user.StartAll();
        if (context.Server(1).Condition.IsForeign)
            throw new ViolationException("I2", $"{context.Server(1)} has not discarded its history");
    })
    {
        CoverageProbes = ["LeaderRefused", "member-repaired"],
    };

    /// <summary>Fails if the emptied members form an ensemble without the member that has the data.</summary>
    public static readonly Scenario KeepOneHistory = new("An operator keeps the history of one member", static context =>
    {
        Operator user = new(context);
        context.Begin();
        context.Commit(20);
        user.KeepHistoryOf(1);
        user.StartAll();
    })
    {
        CoverageProbes = ["vote-regained"],
    };

    /// <summary>Fails if the partial history salvaged from a damaged member replaces the complete history.</summary>
    public static readonly Scenario TooManyDamaged = new("An operator accepts the loss on one of two damaged members", static context =>
    {
        Operator user = new(context);
        context.Begin();
        context.Commit(20);
        user.StopAll();
        foreach (long sid in (long[])[1, 2])
        {
            context.Server(sid).LosePower(new PowerLoss(null, Survival: 1));
            BitRot.FlipFirstRecord(context.Server(sid));
            context.Start(sid);
        }

        user.AcceptDataLoss(1);
        user.StartAll();
    })
    {
        CoverageProbes = ["started-without-files", "member-repaired"],
    };

    /// <summary>Fails if a member whose tree contradicts its log becomes the leader and copies that tree to the empty member.</summary>
    public static readonly Scenario WrongTreeOnDisk = new("An operator starts an empty member beside one with a wrong tree", static context =>
    {
        Operator user = new(context);
        context.Begin();
        context.Commit(20);
        SimulatedServer wrong = context.Server(context.Leader);
        user.StopAll();
        wrong.LosePower(new PowerLoss(null, Survival: 1));
        BitRot.ChangeFirstRecord(wrong);
        context.Server(wrong.Sid == 1 ? 2 : 1).Initialize();
        user.StartAll();
    })
    {
        CoverageProbes = ["started-without-files", "member-repaired"],
    };

    /// <summary>
    /// Fails if two members with the same corrupted tree outvote the member with the correct tree, or if that member loses its vote.
    /// </summary>
    public static readonly Scenario CopyOfWrongTree = new("An operator decides between two trees after one was copied", static context =>
    {
        Operator user = new(context);
        context.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData, OperationKind.Delete);
        context.Begin();
        context.MakeLead(3);
        context.Commit(20);
        context.Kill(1);
        context.Server(1).LoseDisk();
        context.Commit(20);

        // No client reads the root znode, so only the tree digest can reveal a change to it.
        DataTree tree = context.Server(3).Replica!.State.Tree;
        tree.Overwrite(tree.Find("")!.Value, [1]);
        context.Server(3).Condition.HasDiverged = true;
        context.Commit(20);
        context.Start(1);
        foreach (long sid in (long[])[1, 2])
        {
            context.RequireAllToServe();
            context.Pass(3);
            user.Restart(sid);
        }

        context.RequireAllToServe();
        context.Pass(3);
        user.KeepHistoryOf(2);
        user.StartAll();
    })
    {
        Adapt = static plan => plan with { Features = new RareFeatures { Diverges = true } },
        CoverageProbes = ["DigestsDisagree"],
    };

    /// <summary>
    /// Fails if empty members elect a leader without the only member that has data, even while the operator restarts that member.
    /// </summary>
    public static readonly Scenario OnlyCopy = new("An operator starts two empty members beside the only copy", static context =>
    {
        Operator user = new(context);
        context.Begin();
        context.Commit(20);
        user.StopAll();
        SimulatedServer keeper = context.Server(1 + (long)(context.Cluster.Plan.Seed % 3));
        keeper.LosePower(new PowerLoss(null, Survival: 1));
        DiskCopy intact = keeper.CopyDisk();
        BitRot.FlipFirstRecord(keeper);
        keeper.Start();
        foreach (SimulatedServer other in context.Cluster.Servers.Where(server => server != keeper))
        {
            other.Initialize();
            other.Start();
        }

        context.Pass(20);
        context.Kill(keeper.Sid);
        context.Pass(20);
        keeper.SetBack(intact);
        keeper.Start();
        context.RequireAllToServe();
    })
    {
        CoverageProbes = ["HistoryElsewhere"],
    };

    /// <summary>
    /// Fails if a member whose data conflicts with the ensemble's serves read-only clients, even after it restarts while partitioned.
    /// </summary>
    public static readonly Scenario KeptOut = new("An operator leaves an excluded member running with read-only mode on", static context =>
    {
        if (context.Cluster.Plan.Seed % 2 == 0)
        {
            StartOnFork(context);
        }
        else
        {
            context.Begin(2, 3);
            context.Commit(20);
            context.Server(1).UseForeignDisk(ForeignDisk.Create(new RandomSource(context.Cluster.Plan.Seed), epoch: 1));
            context.Start(1);
        }

        RequireNoReads(ticks: 40);
        context.Isolate(1);
        new Operator(context).Restart(1);
        RequireNoReads(ticks: 15);

        void RequireNoReads(int ticks)
        {
            if (context.TryUntil(() => context.Server(1).Replica!.IsReadOnly, ticks))
                throw new ViolationException("I2", $"{context.Server(1)} is excluded, but serves read-only clients");
        }
    })
    {
        Adapt = static plan => plan with { LocalSessions = true },
    };

    public static readonly Scenario[] All =
        [KeepLeadersHistory, KeepOneHistory, TooManyDamaged, WrongTreeOnDisk, CopyOfWrongTree, OnlyCopy, KeptOut];

    /// <summary>
    /// Starts server 1 with a history that has diverged from the ensemble's history and would win an election. The history comes from a
    /// second run with the same seed, and its last epoch is at least as high as the ensemble's.
    /// </summary>
    private static void StartOnFork(ScenarioContext context)
    {
        ScenarioContext twin = new(new SimulatedCluster(context.Cluster.Plan));
        foreach (ScenarioContext each in (ScenarioContext[])[context, twin])
        {
            each.Begin();
            each.Commit(10);
        }

        twin.Commit(10);
        for (ulong elections = 1 + (context.Cluster.Plan.Seed / Operator.StartOrderCount % 2); elections > 0; elections--)
        {
            twin.RestartLeader();
            twin.Commit(80);
        }

        for (long sid = 1; sid <= 3; sid++)
            context.Kill(sid);
        context.Start(2);
        context.Start(3);
        context.Commit(5);
        context.Server(1).UseForeignDisk(twin.CopyDisk(1));
        context.Start(1);
        context.Until("the member refuses the leader", () => context.Cluster.Probes.Hits.ContainsKey("LeaderRefused"));
        context.Pass(1);
    }
}
