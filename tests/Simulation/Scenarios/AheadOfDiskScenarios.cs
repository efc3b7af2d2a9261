using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios in which a member has answered writes that are not on its own disk.</summary>
internal static class AheadOfDiskScenarios
{
    private const string PowerLost = "power-lost-ahead-of-disk";

    /// <summary>Each member runs ahead at the start of an epoch and begins a snapshot. Then it loses power, alone or with all others.</summary>
    public static readonly Scenario PowerLosses = new("Ahead of its disk: each member loses power", static context =>
    {
        Begin(context);
        for (int round = 0; round < 6; round++)
        {
            SimulatedServer server = RunAhead(context, 1 + (round % 3));
            server.BeginSnapshot();
            context.Commit(10);
            long[] victims = round < 3 ? [server.Sid] : [1, 2, 3];
            Array.ForEach(victims, sid => LosePower(context, sid));
            Array.ForEach(victims, context.Start);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { Tick = 1000, HistoryBytes = 1, SnapCount = 30, SnapRetain = 1 },
        CoverageProbes = [PowerLost, "snapshot-waits-for-log"],
    };

    /// <summary>Fails if the member shows a client older data after its restart, or reports a live session as expired.</summary>
    public static readonly Scenario ReadOnly = new("Ahead of its disk: a member is read-only before and after a power loss", static context =>
    {
        context.Cast(0, 4, 1, OperationKind.Create, OperationKind.SetData, OperationKind.GetData);
        context.Cast(4, 2, 1, OperationKind.CreateEphemeral, OperationKind.GetData, OperationKind.CloseSession);
        context.Begin();
        SimulatedServer server = RunAhead(context, 1);
        context.Isolate(1);
        context.Until("the member is read-only", () => server.Replica!.IsReadOnly);
        context.Pass(5);
        LosePower(context, 1);
        context.Start(1);
        context.Until("the member is read-only again", () => server.Replica!.IsReadOnly);
        context.Pass(5);
    })
    {
        Adapt = static plan => plan with { Tick = 500, Clients = 6, LocalSessions = true },
        CoverageProbes = [PowerLost, "read-without-leader", "SessionRefused"],
    };

    /// <summary>The member restarts with a member list that is two changes older than the one that it has served.</summary>
    public static readonly Scenario Reconfiguration = new("Ahead of its disk: the members change twice, and all lose power", static context =>
    {
        Begin(context);
        context.Start(4);
        context.MakeLead(3);
        SimulatedServer server = RunAhead(context, context.Cluster.Plan.Seed % 2 == 0 ? 1 : 3);
        context.ChangeMembers(joining: 4);
        context.ChangeMembers(joining: 5, leaving: 2);
        long[] all = [1, 2, 3, 4, 5];
        Array.ForEach(all, sid => LosePower(context, sid));
        context.Start(server.Sid);
        context.Start(2);
        context.Pass(3);
    })
    {
        Adapt = static plan => plan with { Tick = 2000, Reconfigures = true, Spares = 2 },
        CoverageProbes = [PowerLost],
    };

    /// <summary>The leader evicts an entry while it sends its log files, so that it must read them a second time.</summary>
    public static readonly Scenario SyncFromFiles = new("Ahead of its disk: the leader sends its log files", static context =>
    {
        SimulatedServer leader = RejoinUnderLeaderAhead(context);
        context.Until("the files are sent", () => context.Cluster.Network.Wires.Any(static wire => wire.AtLeader.Transfer is HistoryPiece));
        leader.DiskJobs.CompleteOldest();
        leader.RunIteration(static replica => replica.Ensemble!.TransferLeadershipTo(2));
        context.Commit(10);
        LosePower(context, leader.Sid);
    })
    {
        Adapt = static plan => plan with { Tick = 500, Voters = 5, HistoryBytes = 1 },
    };

    public static readonly Scenario SyncFromSnapshot = new("Ahead of its disk: the leader sends its tree, and loses power", static context =>
    {
        SimulatedServer leader = RejoinUnderLeaderAhead(context);
        context.UntilAllServe();
        LosePower(context, leader.Sid);
    })
    {
        Adapt = static plan => plan with { Tick = 500, Voters = 5, ForceSnapshot = true },
        CoverageProbes = [PowerLost],
    };

    /// <summary>The writers use the followers, so the leader cannot slow them by not reading from its own clients.</summary>
    public static readonly Scenario FullBacklog = new("Ahead of its disk: the leader's backlog is bounded", static context =>
    {
        context.Cast(0, 2, 1, OperationKind.Create, OperationKind.SetData);
        context.Cast(2, 2, 2, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        context.MakeLead(3);
        ZabPeer leader = context.Server(3).Replica!.Ensemble!;
        context.Server(3).DiskJobs.ExtraLatency = 1_000_000;
        context.Until("the backlog is full", () => leader.IsDiskBacklogFull, ticks: 2);
        if (context.TryUntil(() => leader.History.Bytes > leader.Options.MaxBacklogBytes, ticks: 2))
            throw new ViolationException("M4", $"the leader keeps {leader.History.Bytes} bytes for its own disk");
    })
    {
        Adapt = static plan => SmallBacklog(plan) with { Tick = 2000 },
    };

    public static readonly Scenario[] All = [PowerLosses, ReadOnly, Reconfiguration, SyncFromFiles, SyncFromSnapshot, FullBacklog];

    /// <summary>Returns a plan whose writes fill the backlog of a stalled disk within a second.</summary>
    public static RunPlan SmallBacklog(RunPlan plan) =>
        plan with { Memory = RunPlan.BudgetOf(400_000), Workload = plan.Workload with { Depth = 10, LargeValues = 1000, Names = 2 } };

    private static void Begin(ScenarioContext context)
    {
        context.Cast(0, 4, 0, OperationKind.Create, OperationKind.CreateEphemeral, OperationKind.SetData, OperationKind.GetData);
        context.Begin();
    }

    private static SimulatedServer RejoinUnderLeaderAhead(ScenarioContext context)
    {
        Begin(context);
        context.Commit(10);
        context.MakeLead(3);
        context.Kill(1);
        context.Commit(10);
        SimulatedServer leader = RunAhead(context, 3);
        context.Start(1);
        return leader;
    }

    private static SimulatedServer RunAhead(ScenarioContext context, long sid)
    {
        SimulatedServer server = context.Server(sid);
        server.DiskJobs.IsHeld = true;
        context.Commit(20);
        Zxid committed = context.Cluster.Committed.Last;
        context.Until("the member is ahead of its disk", () => server.IsAheadOfDisk && server.Replica!.LastProcessed >= committed, ticks: 1);
        return server;
    }

    /// <summary>Lets a stalled disk begin its writes, and cuts the power during one of them.</summary>
    private static void LosePower(ScenarioContext context, long sid)
    {
        context.Server(sid).DiskJobs.IsHeld = false;
        context.Cluster.Faults.Stop(context.Server(sid), isPower: true);
    }
}
