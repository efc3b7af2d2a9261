using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios about synchronizing a learner with the leader's history.</summary>
internal static class HistoryScenarios
{
    /// <summary>Synchronizes from the leader's in-memory history.</summary>
    public static readonly Scenario SyncFromMemory = new("A member loses power while it synchronizes from memory", LosePowerWhileSynchronizing)
    {
        CoverageProbes = ["sync-diff", "scenario-lost-while-synchronising"],
    };

    /// <summary>Synchronizes from the leader's log files.</summary>
    public static readonly Scenario SyncFromFiles = new(
        "A member loses power while it synchronizes from log files", LosePowerWhileSynchronizing)
    {
        Adapt = static plan => plan with { HistoryBytes = 1, SnapshotSizeFactor = 1000 },
        CoverageProbes = ["SendHistory", "scenario-lost-while-synchronising"],
    };

    /// <summary>Synchronizes from a snapshot.</summary>
    public static readonly Scenario SyncFromSnapshot = new("A member loses power while it receives a snapshot", LosePowerWhileSynchronizing)
    {
        Adapt = static plan => plan with { ForceSnapshot = true },
        CoverageProbes = ["sync-snap", "scenario-lost-while-synchronising"],
    };

    /// <summary>Fails if recovery after the crash finds neither the old log nor the snapshot, or mixes both.</summary>
    public static readonly Scenario GivenLess = new("A member loses power while a snapshot replaces its longer log", static context =>
    {
        context.Begin();
        context.MakeLead(3);
        for (int i = 0; i < 8; i++)
        {
            context.Commit(3);
            SimulatedServer server = context.Server(2);
            context.Server(1).DelayDisk(context.Cluster.Plan.Tick * 15_000L);
            context.Server(3).DelayDisk(context.Cluster.Plan.Tick * 15_000L);
            context.Until("the server has logged uncommitted entries", () => server.Shadow.Durable > context.Cluster.Committed.Last);
            context.Kill(2);
            context.Start(2);
            context.Until("a snapshot is installed", () => server.Shadow.Installing is not null || server.IsServing);
            if (server.Shadow.Installing < server.Shadow.Durable)
                context.Cluster.Probes.Hit("scenario-snapshot-of-less");
            context.LosePower(2, i * 4);
            context.Start(2);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { ForceSnapshot = true },
        CoverageProbes = ["scenario-snapshot-of-less"],
    };

    /// <summary>
    /// Fails if an Apache server keeps uncommitted entries that the new leader lacks. The leader forces their truncation by proposing a
    /// no-op entry before it is established.
    /// </summary>
    public static readonly Scenario CutForApache = new("An Apache server must truncate before a leader is established", static context =>
    {
        context.Cast(0, 4, 3, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        for (int i = 0; i < 6; i++)
        {
            context.MakeLead(3);
            context.Commit(3);
            context.Isolate(3);
            context.Until("the other members elect a leader", () => context.Server(1).IsLeading || context.Server(2).IsLeading);
            for (long sid = 1; sid <= 3; sid++)
                context.Kill(sid);
            context.Heal();
            for (long sid = 3; sid >= 1; sid--)
                context.Start(sid);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { Kinds = new MemberKinds { Apache = 1 << 3 } },
        CoverageProbes = ["empty-entry-first"],
    };

    /// <summary>Fails if a snapshot that contains truncated entries survives the truncation, or if those entries reappear.</summary>
    public static readonly Scenario NeverCommitted = new("An isolated leader's uncommitted entries and snapshot are truncated", static context =>
    {
        context.Begin();
        for (int i = 0; i < 8; i++)
        {
            long lonely = 1 + (i % 3);
            context.MakeLead(lonely);
            SimulatedServer server = context.Server(lonely);
            context.Isolate(lonely);
            long committed = context.Cluster.Committed.Last.Value;
            context.Until("the isolated leader has logged proposals", () => server.Shadow.Durable.Value > committed + 2 || !server.IsServing);
            context.Until("the isolated leader steps down", () => !server.IsServing);

            // After a restart, the server's tree includes the uncommitted entries, and so does the snapshot.
            context.Kill(lonely);
            context.Start(lonely);
            server.BeginSnapshot();
            context.Pass(1);
            context.Until("the other members elect a leader", () => context.Leader != 0);
            context.Commit(1 + i);
            context.Heal();
            if (i % 2 == 1)
            {
                context.Until("the server's disk is busy", () => server.IsDiskBusy || server.IsServing);
                context.LosePower(lonely, i);
                context.Start(lonely);
            }

            context.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["sync-trunc", "sync-trunc-diff", "log-cut"],
    };

    /// <summary>Fails if a leader's in-memory history has a gap, including among the entries that it received as a follower.</summary>
    public static readonly Scenario EveryPlaceInMemory = new("Members rejoin with histories of every length and then lead", static context =>
    {
        context.Begin();
        for (int i = 0; i < 12; i++)
        {
            long away = 1 + (i % 3);
            context.Kill(away);
            context.Until("the other members elect a leader", () => context.Leader != 0);
            context.Commit(1 + (i * i / 2));
            context.Start(away);
            context.MakeLead(away);
        }
    })
    {
        Adapt = static plan => plan with { HistoryBytes = 1500, SnapCount = 40, ThinkTime = 5_000 },
        CoverageProbes = ["sync-diff", "SendHistory"],
    };

    /// <summary>Fails if a member waits forever for the rest of a snapshot.</summary>
    public static readonly Scenario HalfASnapshot = new("A snapshot transfer stalls halfway", static context =>
    {
        context.Begin();
        context.Commit(200);
        for (int i = 0; i < 4; i++)
        {
            context.MakeLead(3);
            context.Kill(1);
            context.Start(1);
            context.Until("part of a snapshot has arrived", () => context.Server(1).IsTakingSnapshot || context.Server(1).IsServing);
            context.Cluster.Network.Cut(3, 1);
            context.Pass(25);
            context.Heal();
            context.UntilAllServe();
        }
    })
    {
        // Disable heartbeats, because their timeout would fire before the snapshot timeout.
        Adapt = static plan => plan with { ForceSnapshot = true, HasHeartbeats = false, Workload = plan.Workload with { LargeValues = 1000 } },
        CoverageProbes = ["snapshot-stopped-coming"],
    };

    private static void LosePowerWhileSynchronizing(ScenarioContext context)
    {
        context.Cast(0, 3, 0, OperationKind.Create, OperationKind.CreateSequential, OperationKind.SetData, OperationKind.Multi, OperationKind.CreateEphemeral);
        context.Begin();
        for (int i = 0; i < 16; i++)
        {
            long away = 1 + (i % 3);
            SimulatedServer server = context.Server(away);
            context.Kill(away);
            context.Until("the other members elect a leader", () => context.Leader != 0);
            context.Commit(4);
            context.Start(away);
            context.Until("the member has received part of the leader's history", () => server.Shadow.Last.Value > server.Shadow.Durable.Value
                || server.Shadow.Installing is not null || server.IsServing);
            if (server.IsDiskBusy && !server.IsServing)
                context.Cluster.Probes.Hit("scenario-lost-while-synchronising");
            context.LosePower(away, i / 2);
            context.Start(away);
            context.UntilAllServe();
        }
    }
}
