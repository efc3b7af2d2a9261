using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios with power losses, lost disks and hanging disks.</summary>
internal static class DiskScenarios
{
    /// <summary>Fails if a server cannot start from a partly initialized directory that lacks a header, snapshot or epoch file.</summary>
    public static readonly Scenario FirstStart = new("Power fails at every operation of the first start, and of later ones", static context =>
    {
        for (long sid = 1; sid <= 3; sid++)
            StartAtLast(context, sid);
        context.Begin([0]);
        context.Commit(10);
        for (long sid = 1; sid <= 3; sid++)
        {
            context.Until("the server's disk is busy", () => context.Server(sid).IsDiskBusy);
            context.LosePower(sid, 1);
            StartAtLast(context, sid);
            context.UntilAllServe();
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
    public static readonly Scenario SnapshotsUnderLoad = new("Members start from snapshots that were written under load", static context =>
    {
        context.Cast(0, 4, 0, OperationKind.Multi, OperationKind.CreateEphemeral, OperationKind.CreateSequential, OperationKind.SetData, OperationKind.Delete, OperationKind.CloseSession);
        context.Begin();
        for (int i = 0; i < 12; i++)
        {
            long sid = 1 + (i % 3);
            SimulatedServer server = context.Server(sid);
            server.BeginSnapshot();
            context.Commit(10 + i);
            context.LosePower(sid, i % 4);
            context.Start(sid);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { SnapCount = 50, ThinkTime = 5_000 },
        CoverageProbes = ["snapshot-written", "files-purged"],
    };

    /// <summary>Fails if a member that lost its disk helps elect an outdated member while the only up-to-date member is down.</summary>
    public static readonly Scenario LostDisk = new("A member loses its disk while the only other copy is down", static context =>
    {
        context.Begin();
        context.Until("every member has a transaction", () => Array.TrueForAll(context.Cluster.Servers, static server => server.Shadow.DurableCount > 0));
        for (long intact = 1; intact <= 3; intact++)
        {
            long away = 1 + (intact % 3);
            long lost = 1 + (away % 3);
            context.Kill(away);
            context.Until("the other members elect a leader", () => context.Leader != 0);
            context.Commit(40);
            context.Kill(intact);
            context.Kill(lost);
            context.Server(lost).LoseDisk();
            InvariantChecker rules = context.Cluster.Rules;
            int leaders = rules.Leaders;
            context.Start(lost);
            context.Start(away);
            context.Pass(60);
            if (rules.Leaders > leaders)
                throw new ViolationException("Z6", $"a leader was elected without {intact}, the only up-to-date member: {context.Cluster.Describe()}");
            context.Start(intact);
            context.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["disk-lost", "vote-regained"],
    };

    /// <summary>Fails if a member counts toward a quorum for entries that it has lost, or does not rejoin.</summary>
    public static readonly Scenario DisksLostOneByOne = new("Members restart with empty or older disks, one at a time", static context =>
    {
        context.Begin();
        DiskLosses disks = context.Cluster.Faults.Disks;
        for (int i = 0; i < 12; i++)
        {
            SimulatedServer server = context.Server(1 + (i % 3));
            context.Until("the server's disk is copied", () => disks.TryCopy(server));
            context.Commit(1 + (3 * i));
            context.Until("no other member needs the server's data", () => i % 2 == 0 ? disks.TryLose(server) : disks.TrySetBack(server));
            context.Start(server.Sid);
            context.Commit(1 + i);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { HistoryBytes = 1500, SnapCount = 40 },
        CoverageProbes = ["disk-lost", "disk-set-back", "vote-regained"],
    };

    /// <summary>Fails if a leader's hanging disk blocks commits.</summary>
    public static readonly Scenario HangingLeader = new("The leader's inline fsync hangs, and followers' clients keep writing", static context =>
    {
        context.Cast(0, 4, 1, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        context.MakeLead(3);
        SimulatedServer leader = context.Server(3);
        leader.DelayDisk(context.Cluster.Plan.Tick * 4000L);
        context.Commit(20);
        if (leader.HeldUpUntil <= context.Cluster.Now)
            throw new ViolationException("scenario", "20 commits waited for the leader's hanging disk");
    })
    {
        Adapt = static plan => plan with { SyncInPlace = true },
        CoverageProbes = ["left-a-hanging-sync"],
    };

    private static void StartAtLast(ScenarioContext context, long sid)
    {
        for (int operation = 1; context.TryStartUntil(sid, operation, 0.5); operation++)
            context.Cluster.Probes.Hit("scenario-power-lost-at-start");
    }

    private static void TearRecords(ScenarioContext context)
    {
        context.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        for (int i = 0; i < 30; i++)
        {
            long sid = 1 + (i % 3);
            context.Until("the server's disk is busy", () => context.Server(sid).IsDiskBusy);

            // Lose power after the write and before the fsync.
            context.LosePower(sid, 0);
            context.Start(sid);
            context.UntilAllServe();
        }
    }
}
