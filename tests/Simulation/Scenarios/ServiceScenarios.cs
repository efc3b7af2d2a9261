using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios about the guarantees that clients rely on.</summary>
internal static class ServiceScenarios
{
    /// <summary>Fails if a deposed leader answers a sync without confirming its quorum.</summary>
    public static readonly Scenario DeposedLeader = new("A partitioned leader answers no sync", static context =>
    {
        context.Cast(0, 3, 3, OperationKind.Sync, OperationKind.GetData);
        context.Cast(3, 3, 1, OperationKind.Create, OperationKind.SetData);
        context.Begin();
        for (int i = 0; i < 4; i++)
        {
            context.MakeLead(3);
            context.Commit(5);
            context.Isolate(3);
            context.Until("the other members elect a leader", () => context.Server(1).IsLeading || context.Server(2).IsLeading);
            if (context.Server(3).IsLeading)
                context.Cluster.Probes.Hit("scenario-two-lead");
            context.Commit(5);
            context.Pass(3);
            context.Heal();
        }
    })
    {
        Adapt = static plan => plan with { Clients = 6, Tick = 2000, SyncLimit = 3 },
        CoverageProbes = ["scenario-two-lead", "sync-answered"],
    };

    /// <summary>Fails if a deposed leader reports that a session has expired, although the new leader has just opened it.</summary>
    public static readonly Scenario YoungSession = new("A partitioned leader expires no session that its successor opened", static context =>
    {
        // Server 5 is down, so the clients that connect only to it have no session yet.
        context.Cast(0, 8, 5, OperationKind.GetData);
        context.Cast(8, 4, 4, OperationKind.GetData);
        context.Begin(1, 2, 3, 4);
        context.MakeLead(3);
        context.Isolate(3);
        context.Until("another member leads", () => Array.Exists(context.Cluster.Servers, static server => server.Sid != 3 && server.IsLeading));
        foreach (SimulatedClient client in context.Cluster.Clients.AsSpan(0, 8))
            client.Home = Array.Find(context.Cluster.Servers, static server => server.Sid != 3 && server.IsLeading)!.Sid;
        if (context.Server(3).IsLeading)
            context.Cluster.Probes.Hit("scenario-two-lead");
        foreach (SimulatedClient client in context.Cluster.Clients.AsSpan(0, 8))
        {
            context.Until("the client has a session", () => client.Session != 0);
            client.Home = 3;
            client.LoseConnection();
        }

        context.Pass(3);
    })
    {
        Adapt = static plan => plan with { Voters = 5, Observers = 0, Clients = 12, Tick = 2000, SyncLimit = 3, ThinkTime = 20_000, LocalSessions = false },
        CoverageProbes = ["scenario-two-lead", "session-reattached"],
    };

    /// <summary>Fails if the leader expires the sessions of clients that send only reads and are connected to other servers.</summary>
    public static readonly Scenario ReadersStay = new("Readers on followers keep sessions across leadership transfers", static context =>
    {
        for (int sid = 1; sid <= 3; sid++)
            context.Cast((sid - 1) * 3, 3, sid, OperationKind.Exists, OperationKind.GetData, OperationKind.GetChildren);
        context.Begin();
        context.Until("all clients have sessions", () => Array.TrueForAll(context.Cluster.Clients, static client => client.Session != 0));

        // Check only sessions with long timeouts, because the others may expire if a leadership transfer falls back to an election.
        int min = context.Cluster.Plan.Tick * 8;
        Model model = context.Cluster.Model;
        long[] sessions = [.. context.Cluster.Clients.Select(static client => client.Session).Where(id => model.Session(id)!.Timeout >= min)];
        for (int i = 0; i < 4; i++)
        {
            context.MakeLead(1 + (i % 3));

            // Wait longer than any session timeout.
            context.Pass(25);
            foreach (long id in sessions)
            {
                if (model.Session(id) is { ClosedBy: not 0 } ended)
                    throw new ViolationException("N1", $"{new Zxid(ended.ClosedBy)} closed session 0x{id:x}, although its client kept reading");
            }
        }
    })
    {
        Adapt = static plan => plan with { Clients = 9, ThinkTime = 60_000 },
    };

    /// <summary>Fails if a client reads stale data from a server that was paused, or receives watch events out of order.</summary>
    public static readonly Scenario PausedServer = new("Clients move between servers that pause one at a time", static context =>
    {
        context.Cast(0, 4, 0, OperationKind.GetData, OperationKind.GetChildren, OperationKind.Exists, OperationKind.WatchPersistently, OperationKind.WatchRecursively, OperationKind.Sync, OperationKind.Move);
        context.Cast(4, 2, 0, OperationKind.Create, OperationKind.SetData, OperationKind.Delete);
        context.Begin();
        for (int i = 0; i < 20; i++)
        {
            SimulatedServer server = context.Server(1 + (i % 3));
            server.Pause(context.Cluster.Now + (context.Cluster.Plan.Tick * (200L + (i * 400))));
            context.Pass(1 + (i / 2));
        }
    })
    {
        Adapt = static plan => plan with { Clients = 6 },
        CoverageProbes = ["session-reattached", "watches-set-again", "missed-event-told"],
    };

    /// <summary>
    /// Fails if a lagging follower accepts a client that has seen a later zxid. The clients use local sessions, because opening a global
    /// session would force the follower to catch up.
    /// </summary>
    public static readonly Scenario LaggingFollower = new("Clients open local sessions on a follower that lags", static context =>
    {
        context.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData, OperationKind.GetData, OperationKind.Move);
        context.Begin();
        context.MakeLead(3);
        for (int i = 0; i < 6; i++)
        {
            context.Isolate(1 + (i % 2));
            context.Pass(2);
            context.Heal();
            context.Pass(3);
        }
    })
    {
        Adapt = static plan => plan with { LocalSessions = true },
    };

    /// <summary>Fails if a watch event is lost during a partition or a move to another server.</summary>
    public static readonly Scenario WatchedOverCuts = new("Watches survive a partition of each server", static context =>
    {
        context.Cast(0, 4, 0, OperationKind.GetData, OperationKind.GetChildren, OperationKind.Exists, OperationKind.WatchPersistently, OperationKind.WatchRecursively);
        context.Cast(4, 2, 0, OperationKind.Create, OperationKind.SetData, OperationKind.Delete, OperationKind.CreateEphemeral, OperationKind.CloseSession);
        context.Begin();
        for (int i = 0; i < 9; i++)
        {
            context.Isolate(1 + (i % 3));
            foreach (SimulatedClient client in context.Cluster.Clients)
                client.LoseConnection();
            context.Pass(2 + (i * 2));
            context.Heal();
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { Clients = 6, Workload = plan.Workload with { Names = 2 } },
        CoverageProbes = ["watch-fired", "watches-set-again", "missed-event-told"],
    };

    /// <summary>
    /// Fails if a new leader applies a late request from a client's previous server, because it does not know that the session has moved.
    /// </summary>
    public static readonly Scenario MovedAway = new("Late requests on old connections reach the next leader", static context =>
    {
        context.Cast(0, 8, 0, OperationKind.SetData, OperationKind.Create);
        context.Begin();
        for (int i = 0; i < 12; i++)
        {
            foreach (SimulatedClient client in context.Cluster.Clients)
                client.LoseConnection();

            // Wait longer than any client's read timeout, so that all clients have reconnected by then.
            context.Pass(15);
            context.UntilAllServe();
            long former = context.Leader;
            context.Server(former).RunIteration(static replica => replica.Ensemble!.TransferLeadershipTo(null));
            context.Until("another member leads", () => context.Leader != 0 && context.Leader != former);
            context.Heal();
            context.Pass(3);
        }
    })
    {
        Adapt = static plan => plan with { Clients = 8 },
        CoverageProbes = ["client-heard-late", "session-moved"],
    };

    /// <summary>Fails if a write is applied after its session has closed.</summary>
    public static readonly Scenario LateWrites = new("Formerly local sessions end while their writes are queued", static context =>
    {
        context.Cast(0, 8, 1, OperationKind.CreateEphemeral, OperationKind.SetData);
        context.Begin();
        context.MakeLead(3);
        for (int i = 0; i < 30; i++)
        {
            context.Server(1).Pause(context.Cluster.Now + (context.Cluster.Plan.Tick * 4500L));
            context.Pass(7);
        }
    })
    {
        Adapt = static plan => plan with { Clients = 8, LocalSessions = true, ThinkTime = 60_000 },
        CoverageProbes = ["session-upgraded", "session-expired"],
    };

    /// <summary>
    /// Fails if the leader exceeds the zxid counter limit. A request that upgrades a local session needs two zxids, and the upgrade may
    /// take the last one of the epoch.
    /// </summary>
    public static readonly Scenario LastNumber = new("Local sessions are upgraded at the last zxid of an epoch", static context =>
    {
        context.Cast(0, 8, 0, OperationKind.CreateEphemeral, OperationKind.CloseSession, OperationKind.SetData);
        context.Begin();
        context.Commit(1500);
    })
    {
        Adapt = static plan => plan with { Clients = 8, LocalSessions = true, CounterLimit = 15 },
        CoverageProbes = ["session-upgraded"],
    };

    /// <summary>Fails if a server continues after a failed fsync.</summary>
    public static readonly Scenario FailedSyncs = new("An fsync fails on the leader and on other members", static context =>
    {
        context.Begin();
        for (int i = 0; i < 9; i++)
        {
            long sid = i % 2 == 0 ? context.Leader : 1 + (i % 3);
            context.Cluster.Faults.FailSync(context.Server(sid));
            context.Until("the server stops", () => !context.Server(sid).IsUp);
            context.Start(sid);
            context.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["stopped-by-its-disk"],
    };

    /// <summary>Fails if quota usage counts uncommitted writes or differs between servers.</summary>
    public static readonly Scenario Quotas = new("Quotas change under load, and members start from snapshots", static context =>
    {
        context.Cast(0, 4, 0, OperationKind.ChangeQuota, OperationKind.Create, OperationKind.CreateEphemeral, OperationKind.SetData, OperationKind.Delete, OperationKind.Multi, OperationKind.CloseSession);
        context.Begin();
        for (int i = 0; i < 9; i++)
        {
            long sid = 1 + (i % 3);
            context.Server(sid).BeginSnapshot();
            context.Commit(60);
            context.LosePower(sid, i % 4);
            context.Start(sid);
            context.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { ThinkTime = 10_000, Features = new RareFeatures { HasQuotas = true } },
        CoverageProbes = ["quota-refuses", "snapshot-written"],
    };

    /// <summary>
    /// Fails if a follower does not create the parents of a late queue entry, or if those creates disturb its session's requests. Every other
    /// Apache leader crashes after one more commit, when some of them may be in flight.
    /// </summary>
    public static readonly Scenario LateEntries = new("Queue entries are in flight when an Apache server takes over", static context =>
    {
        context.Cast(0, 4, 1, OperationKind.CreateSequential);
        context.Begin();
        for (int round = 0; round < 7; round++)
        {
            context.Kill(3);
            context.UntilAllServe();
            context.Start(3);
            context.UntilAllServe();
            context.Commit(20);

            // With an Apache voter, a transfer is an election, which the highest id wins.
            context.Cluster.Leader!.RunIteration(static replica => replica.Ensemble!.TransferLeadershipTo(3));
            context.RequireNextLeader();
            context.Until("the clients' server serves", () => context.Server(1).IsServing);
            context.Commit(round % 2 == 0 ? 40 : 1);
        }
    })
    {
        Adapt = static plan => plan with
        {
            ThinkTime = 5_000,
            Kinds = new MemberKinds { Apache = 1 << 3 },
            Workload = plan.Workload with { Names = 26, Depth = 10 },
        },
        CoverageProbes = ["forwarded-parent-created", "forwarded-parent-failed"],
    };

    /// <summary>
    /// Fails if the final checks require progress from servers that are still paused. The seed chooses what is paused: the leader, all
    /// servers or all disks.
    /// </summary>
    public static readonly Scenario PausedDuringFinalChecks = new("Faults heal during a long pause of servers or disks", static context =>
    {
        context.Begin();
        context.Commit(5);
        long duration = context.Cluster.Plan.Tick * 300_000L;
        switch (context.Cluster.Plan.Seed % 3)
        {
            case 0:
                context.Server(context.Leader).Pause(context.Cluster.Now + duration);
                context.Cluster.Probes.Hit("scenario-leader-stands-still");
                break;
            case 1:
                foreach (SimulatedServer server in context.Cluster.Servers)
                    server.Pause(context.Cluster.Now + duration);
                context.Cluster.Probes.Hit("scenario-all-stand-still");
                break;
            default:
                foreach (SimulatedServer server in context.Cluster.Servers)
                    server.DelayDisk(duration);
                context.Cluster.Probes.Hit("scenario-disks-stand-still");
                break;
        }
    })
    {
        CoverageProbes = ["scenario-leader-stands-still", "scenario-all-stand-still", "scenario-disks-stand-still"],
    };
}
