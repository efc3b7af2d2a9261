using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios with power losses, lost disks and hanging disks.</summary>
internal static class DiskScenarios
{
    /// <summary>Fails if a server cannot start from a partly initialized directory that lacks a header, snapshot or epoch file.</summary>
    public static readonly Scenario FirstStart = new("Power fails at every operation of the first start, and of later ones", static stage =>
    {
        for (long sid = 1; sid <= 3; sid++)
            StartAtLast(stage, sid);
        stage.Begin([0]);
        stage.Commit(10);
        for (long sid = 1; sid <= 3; sid++)
        {
            stage.Until("the server's disk is busy", () => stage.Server(sid).IsDiskBusy);
            stage.LosePower(sid, 1);
            StartAtLast(stage, sid);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { SnapCount = 4 },
        CoverageProbes = ["scenario-power-lost-at-start"],
    };

    /// <summary>Fails if recovery accepts a partly written record.</summary>
    public static readonly Scenario TornRecords = new("Power fails while records of several sectors are written", TearRecords)
    {
        Adapt = static plan => plan with { Workload = plan.Workload with { LargeValues = 1000 } },
    };

    /// <summary>Like <see cref="TornRecords"/>, with a preallocated log file.</summary>
    public static readonly Scenario TornRecordsOverZeros = new("Power fails while records are written over zeros", TearRecords)
    {
        Adapt = static plan => plan with { PreAllocKiB = 64, Workload = plan.Workload with { LargeValues = 1000 } },
    };

    /// <summary>Fails if a snapshot contains part of a transaction, or a session without its znodes.</summary>
    public static readonly Scenario SnapshotsUnderLoad = new("Members start from snapshots that were written under load", static stage =>
    {
        stage.Cast(0, 4, 0, OperationKind.Multi, OperationKind.CreateEphemeral, OperationKind.CreateSequential, OperationKind.SetData, OperationKind.Delete, OperationKind.CloseSession);
        stage.Begin();
        for (int i = 0; i < 12; i++)
        {
            long sid = 1 + (i % 3);
            SimulatedServer server = stage.Server(sid);
            server.BeginSnapshot();
            stage.Commit(10 + i);
            stage.LosePower(sid, i % 4);
            stage.Start(sid);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { SnapCount = 50, ThinkTime = 5_000 },
        CoverageProbes = ["snapshot-written", "files-purged"],
    };

    /// <summary>Fails if a member that lost its disk helps elect an outdated member while the only up-to-date member is down.</summary>
    public static readonly Scenario LostDisk = new("A member loses its disk while the only other copy is down", static stage =>
    {
        stage.Begin();
        for (long intact = 1; intact <= 3; intact++)
        {
            long away = 1 + (intact % 3);
            long lost = 1 + (away % 3);
            stage.Kill(away);
            stage.Until("the other members elect a leader", () => stage.Leader != 0);
            stage.Commit(40);
            stage.Kill(intact);
            stage.Kill(lost);
            stage.Server(lost).LoseDisk();
            InvariantChecker rules = stage.World.Rules;
            int leaders = rules.Leaders;
            stage.Start(lost);
            stage.Start(away);
            stage.Pass(60);
            if (rules.Leaders > leaders)
                throw new ViolationException("Z6", $"a leader was elected without {intact}, the only up-to-date member: {stage.World.Describe()}");
            stage.Start(intact);
            stage.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["disk-lost", "vote-regained"],
    };

    /// <summary>Fails if a member counts toward a quorum for entries that it has lost, or does not rejoin.</summary>
    public static readonly Scenario LostInTurn = new("Members restart with empty or older disks, one at a time", static stage =>
    {
        stage.Begin();
        DiskLosses disks = stage.World.Faults.Disks;
        for (int i = 0; i < 12; i++)
        {
            SimulatedServer server = stage.Server(1 + (i % 3));
            stage.Until("the server's disk is copied", () => disks.TryCopy(server));
            stage.Commit(1 + (3 * i));
            stage.Until("no other member needs the server's data", () => i % 2 == 0 ? disks.TryLose(server) : disks.TrySetBack(server));
            stage.Start(server.Sid);
            stage.Commit(1 + i);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { HistoryBytes = 1500, SnapCount = 40 },
        CoverageProbes = ["disk-lost", "disk-set-back", "vote-regained"],
    };

    /// <summary>Fails if a leader's hanging disk blocks commits.</summary>
    public static readonly Scenario HangingLeader = new("The leader's inline fsync hangs, and followers' clients keep writing", static stage =>
    {
        stage.Cast(0, 4, 1, OperationKind.Create, OperationKind.SetData);
        stage.Begin();
        stage.MakeLead(3);
        SimulatedServer leader = stage.Server(3);
        leader.DelayDisk(stage.World.Plan.Tick * 4000L);
        stage.Commit(20);
        if (leader.HeldUpUntil <= stage.World.Now)
            throw new ViolationException("scenario", "20 commits waited for the leader's hanging disk");
    })
    {
        Adapt = static plan => plan with { SyncInPlace = true },
        CoverageProbes = ["left-a-hanging-sync"],
    };

    private static void StartAtLast(ScenarioContext stage, long sid)
    {
        for (int operation = 1; stage.TryStartUntil(sid, operation, 0.5); operation++)
            stage.World.Probes.Hit("scenario-power-lost-at-start");
    }

    private static void TearRecords(ScenarioContext stage)
    {
        stage.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData);
        stage.Begin();
        for (int i = 0; i < 30; i++)
        {
            long sid = 1 + (i % 3);
            stage.Until("the server's disk is busy", () => stage.Server(sid).IsDiskBusy);

            // Lose power after the write and before the fsync.
            stage.LosePower(sid, 0);
            stage.Start(sid);
            stage.UntilAllServe();
        }
    }
}
