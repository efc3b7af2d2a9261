using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios about synchronizing a learner with the leader's history.</summary>
internal static class HistoryScenarios
{
    /// <summary>Synchronizes from the leader's in-memory history.</summary>
    public static readonly Scenario SyncFromMemory = new("A member loses power while it synchronizes from memory", LosePowerWhileSynchronising)
    {
        CoverageProbes = ["sync-diff", "scenario-lost-while-synchronising"],
    };

    /// <summary>Synchronizes from the leader's log files.</summary>
    public static readonly Scenario SyncFromFiles = new(
        "A member loses power while it synchronizes from log files", LosePowerWhileSynchronising)
    {
        Adapt = static plan => plan with { HistoryBytes = 1, SnapshotSizeFactor = 1000 },
        CoverageProbes = ["SendHistory", "scenario-lost-while-synchronising"],
    };

    /// <summary>Synchronizes from a snapshot.</summary>
    public static readonly Scenario SyncFromSnapshot = new("A member loses power while it receives a snapshot", LosePowerWhileSynchronising)
    {
        Adapt = static plan => plan with { ForceSnapshot = true },
        CoverageProbes = ["sync-snap", "scenario-lost-while-synchronising"],
    };

    /// <summary>Fails if recovery after the crash finds neither the old log nor the snapshot, or mixes both.</summary>
    public static readonly Scenario GivenLess = new("A member loses power while a snapshot replaces its longer log", static stage =>
    {
        stage.Begin();
        stage.MakeLead(3);
        for (int i = 0; i < 8; i++)
        {
            stage.Commit(3);
            SimulatedServer server = stage.Server(2);
            stage.Server(1).DelayDisk(stage.World.Plan.Tick * 15_000L);
            stage.Server(3).DelayDisk(stage.World.Plan.Tick * 15_000L);
            stage.Until("the server has logged uncommitted entries", () => server.Shadow.Durable > stage.World.Committed.Last);
            stage.Kill(2);
            stage.Start(2);
            stage.Until("a snapshot is installed", () => server.Shadow.Installing is not null || server.IsServing);
            if (server.Shadow.Installing < server.Shadow.Durable)
                stage.World.Probes.Hit("scenario-snapshot-of-less");
            stage.LosePower(2, i * 4);
            stage.Start(2);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { ForceSnapshot = true },
        CoverageProbes = ["scenario-snapshot-of-less"],
    };

    /// <summary>
    /// Fails if an Apache server keeps entries that it must truncate. The leader prevents that by proposing a no-op entry before it is
    /// established.
    /// </summary>
    public static readonly Scenario CutForApache = new("An Apache server must truncate before a leader is established", static stage =>
    {
        stage.Cast(0, 4, 3, OperationKind.Create, OperationKind.SetData);
        stage.Begin();
        for (int i = 0; i < 6; i++)
        {
            stage.MakeLead(3);
            stage.Commit(3);
            stage.Isolate(3);
            stage.Until("the other members elect a leader", () => stage.Server(1).IsLeading || stage.Server(2).IsLeading);
            for (long sid = 1; sid <= 3; sid++)
                stage.Kill(sid);
            stage.Heal();
            for (long sid = 3; sid >= 1; sid--)
                stage.Start(sid);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { Kinds = new MemberKinds { Apache = 1 << 3 } },
        CoverageProbes = ["empty-entry-first"],
    };

    /// <summary>Fails if a truncation leaves a newer snapshot, or if truncated entries reappear.</summary>
    public static readonly Scenario NeverCommitted = new("An isolated leader's uncommitted entries and snapshot are truncated", static stage =>
    {
        stage.Begin();
        for (int i = 0; i < 8; i++)
        {
            long lonely = 1 + (i % 3);
            stage.MakeLead(lonely);
            SimulatedServer server = stage.Server(lonely);
            stage.Isolate(lonely);
            long committed = stage.World.Committed.Last.Value;
            stage.Until("the isolated leader has logged proposals", () => server.Shadow.Durable.Value > committed + 2 || !server.IsServing);
            stage.Until("the isolated leader steps down", () => !server.IsServing);

            // After a restart, the server's tree includes the uncommitted entries, and so does the snapshot.
            stage.Kill(lonely);
            stage.Start(lonely);
            server.BeginSnapshot();
            stage.Pass(1);
            stage.Until("the other members elect a leader", () => stage.Leader != 0);
            stage.Commit(1 + i);
            stage.Heal();
            if (i % 2 == 1)
            {
                stage.Until("the server's disk is busy", () => server.IsDiskBusy || server.IsServing);
                stage.LosePower(lonely, i);
                stage.Start(lonely);
            }

            stage.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["sync-trunc", "sync-trunc-diff", "log-cut"],
    };

    /// <summary>Fails if a leader's in-memory history has a gap, even in the entries that it received while it was a follower.</summary>
    public static readonly Scenario EveryPlaceInMemory = new("Members rejoin with histories of every length and then lead", static stage =>
    {
        stage.Begin();
        for (int i = 0; i < 12; i++)
        {
            long away = 1 + (i % 3);
            stage.Kill(away);
            stage.Until("the other members elect a leader", () => stage.Leader != 0);
            stage.Commit(1 + (i * i / 2));
            stage.Start(away);
            stage.MakeLead(away);
        }
    })
    {
        Adapt = static plan => plan with { HistoryBytes = 1500, SnapCount = 40, ThinkTime = 5_000 },
        CoverageProbes = ["sync-diff", "SendHistory"],
    };

    /// <summary>Fails if a member waits forever for the rest of a snapshot.</summary>
    public static readonly Scenario HalfASnapshot = new("A snapshot transfer stalls halfway", static stage =>
    {
        stage.Begin();
        stage.Commit(200);
        for (int i = 0; i < 4; i++)
        {
            stage.MakeLead(3);
            stage.Kill(1);
            stage.Start(1);
            stage.Until("part of a snapshot has arrived", () => stage.Server(1).IsTakingSnapshot || stage.Server(1).IsServing);
            stage.World.Network.Cut(3, 1);
            stage.Pass(25);
            stage.Heal();
            stage.UntilAllServe();
        }
    })
    {
        // With heartbeats, the heartbeat timeout would fire before the snapshot timeout.
        Adapt = static plan => plan with { ForceSnapshot = true, HasHeartbeats = false, Workload = plan.Workload with { LargeValues = 1000 } },
        CoverageProbes = ["snapshot-stopped-coming"],
    };

    private static void LosePowerWhileSynchronising(ScenarioContext stage)
    {
        stage.Cast(0, 3, 0, OperationKind.Create, OperationKind.CreateSequential, OperationKind.SetData, OperationKind.Multi, OperationKind.CreateEphemeral);
        stage.Begin();
        for (int i = 0; i < 16; i++)
        {
            long away = 1 + (i % 3);
            SimulatedServer server = stage.Server(away);
            stage.Kill(away);
            stage.Until("the other members elect a leader", () => stage.Leader != 0);
            stage.Commit(4);
            stage.Start(away);
            stage.Until("the member has received part of the leader's history", () => server.Shadow.Last.Value > server.Shadow.Durable.Value
                || server.Shadow.Installing is not null || server.IsServing);
            if (server.IsDiskBusy && !server.IsServing)
                stage.World.Probes.Hit("scenario-lost-while-synchronising");
            stage.LosePower(away, i / 2);
            stage.Start(away);
            stage.UntilAllServe();
        }
    }
}
