using Coordination.Server.Tree;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios in which data is foreign, lost, damaged or diverged.</summary>
internal static class IntegrityScenarios
{
    /// <summary>Fails if a leader with a live quorum steps down because a member starts on an old volume with a higher epoch.</summary>
    public static readonly Scenario LeftoverVolume = new("A leftover volume does not disturb the leader", static stage =>
    {
        stage.Begin(2, 3);
        stage.Commit(20);
        int leaders = stage.World.Rules.Leaders;
        stage.Server(1).UseForeignDisk(ForeignDisk.Create(new RandomSource(stage.World.Plan.Seed), epoch: 3));
        stage.Start(1);
        stage.Pass(40);
        stage.Commit(5);
        if (stage.World.Rules.Leaders != leaders)
            throw new ViolationException("I2", $"the foreign member has caused an election: {stage.World.Describe()}");
    })
    {
        CoverageProbes = ["ForeignMember"],
    };

    /// <summary>
    /// Fails if a member discards committed writes because the majority was restored from older disks. A second run with the same seed
    /// starts identically and then commits the writes that the majority never sees.
    /// </summary>
    public static readonly Scenario RestoredMajority = new("Two members are restored from backups, and the third has newer writes", static stage =>
    {
        ScenarioContext twin = new(new SimulatedCluster(stage.World.Plan));
        foreach (ScenarioContext each in (ScenarioContext[])[stage, twin])
        {
            each.Begin();
            each.Commit(30);
        }

        RandomSource random = new(stage.World.Plan.Seed);
        twin.Commit(40);
        for (ulong elections = stage.World.Plan.Seed % 3; elections > 0; elections--)
        {
            twin.RestartLeader();
            twin.Commit(20);
        }

        for (long sid = 1; sid <= 3; sid++)
            stage.Kill(sid);
        stage.Start(2);
        stage.Start(3);
        stage.Commit(random.Of(15, 100));
        stage.Server(1).UseForeignDisk(twin.CopyDisk(1));
        stage.Start(1);
        for (int i = 0; i < 3; i++)
        {
            stage.Pass(20);
            stage.Commit(5);
            stage.RestartLeader();
        }
    })
    {
        Adapt = static plan => plan.Seed % 2 == 0 ? plan : plan with { HistoryBytes = 1, SnapCount = 10, SnapRetain = 1 },
        CoverageProbes = ["LeaderRefused"],
    };

    /// <summary>Fails if a member votes again before an interrupted repair is complete, or if it loses the damaged files.</summary>
    public static readonly Scenario RepairCutShort = new("Power fails at every operation of a repair", static stage =>
    {
        stage.Begin();
        SimulatedServer server = stage.Server(1);
        for (int operations = 0; operations < 30; operations++)
        {
            StopAndDamage(stage, 1);
            server.EmptyQuarantine();
            stage.Start(1);
            stage.Until("the member installs a snapshot", () => server.Shadow.Installing is not null);
            stage.LosePower(1, operations);
            stage.Start(1);
            stage.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["member-repaired", "crash-in-disk-operation"],
    };

    /// <summary>Fails if a member deletes files from its full quarantine folder.</summary>
    public static readonly Scenario FullQuarantine = new("A member does not rejoin while its quarantine folder is full", static stage =>
    {
        stage.Begin();
        for (int i = 0; i <= SimulatedServer.QuarantineLimit; i++)
        {
            stage.UntilAllServe();
            StopAndDamage(stage, 1);
            stage.Start(1);
        }

        if (stage.TryUntil(() => stage.Server(1).IsServing, ticks: 30))
            throw new ViolationException("I5", $"{stage.Server(1)} has replaced its files, although its quarantine folder is full");
        stage.Commit(5);
        stage.Kill(1);
        stage.Server(1).EmptyQuarantine();
    })
    {
        CoverageProbes = ["QuarantineFull"],
    };

    /// <summary>Fails if damaged members count in a quorum before an operator has accepted the loss.</summary>
    public static readonly Scenario TwoDamaged = new("Two of three members are damaged, and an operator accepts the loss on one", static stage =>
    {
        stage.Begin();
        stage.MakeLead(3);
        StopAndDamage(stage, 1);
        StopAndDamage(stage, 2);
        int leaders = stage.World.Rules.Leaders;
        stage.Until("the leader steps down", () => stage.Leader == 0);
        stage.Start(1);
        stage.Start(2);
        if (stage.TryUntil(() => stage.World.Rules.Leaders > leaders, ticks: 60))
            throw new ViolationException("I4", $"a damaged member has voted: {stage.World.Describe()}");
        stage.Kill(2);
        stage.Server(2).AcceptDataLoss();
        stage.Start(2);
        stage.RequireAllToServe();
    })
    {
        CoverageProbes = ["started-without-files", "member-repaired"],
    };

    /// <summary>Fails if a diverged tree stays in service, or if a healthy member discards its tree.</summary>
    public static readonly Scenario Diverged = new("The tree of a follower diverges, and then that of the leader", static stage =>
    {
        stage.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData, OperationKind.Delete);
        stage.Begin();
        stage.MakeLead(3);
        foreach (SimulatedServer server in (SimulatedServer[])[stage.Server(1), stage.Server(3)])
        {
            // No client reads the root, so only the digest shows the change.
            stage.Commit(20);
            DataTree tree = server.Replica!.State.Tree;
            tree.Overwrite(tree.Find("")!.Value, [1]);
            server.Condition.HasDiverged = true;
            stage.Require("the diverged member installs a snapshot", () => !server.Condition.HasDiverged);
            stage.RequireAllToServe();
        }
    })
    {
        Adapt = static plan => plan with { Features = new RareFeatures { Diverges = true } },
        CoverageProbes = ["Diverged", "member-repaired"],
    };

    private static void StopAndDamage(ScenarioContext stage, long sid)
    {
        stage.Commit(10);
        stage.LosePower(sid);
        BitRot.FlipFirstRecord(stage.Server(sid));
    }
}
