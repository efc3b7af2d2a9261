using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios about what clients see.</summary>
internal static class ServiceScenarios
{
    /// <summary>Fails if a deposed leader answers a sync without confirming its quorum.</summary>
    public static readonly Scenario DeposedLeader = new("A partitioned leader answers no sync", static stage =>
    {
        stage.Cast(0, 3, 3, OperationKind.Sync, OperationKind.GetData);
        stage.Cast(3, 3, 1, OperationKind.Create, OperationKind.SetData);
        stage.Begin();
        for (int i = 0; i < 4; i++)
        {
            stage.MakeLead(3);
            stage.Commit(5);
            stage.Isolate(3);
            stage.Until("the other members elect a leader", () => stage.Server(1).IsLeading || stage.Server(2).IsLeading);
            if (stage.Server(3).IsLeading)
                stage.World.Probes.Hit("scenario-two-lead");
            stage.Commit(5);
            stage.Pass(3);
            stage.Heal();
        }
    })
    {
        Adapt = static plan => plan with { Clients = 6, Tick = 2000, SyncLimit = 3 },
        CoverageProbes = ["scenario-two-lead", "sync-answered"],
    };

    /// <summary>Fails if a deposed leader reports a session as expired that the new leader has opened.</summary>
    public static readonly Scenario YoungSession = new("A partitioned leader expires no session that its successor opened", static stage =>
    {
        // Server 5 is down, so the clients that connect only to it have no session yet.
        stage.Cast(0, 8, 5, OperationKind.GetData);
        stage.Cast(8, 4, 4, OperationKind.GetData);
        stage.Begin(1, 2, 3, 4);
        stage.MakeLead(3);
        stage.Isolate(3);
        stage.Until("another member leads", () => Array.Exists(stage.World.Servers, static server => server.Sid != 3 && server.IsLeading));
        foreach (SimulatedClient client in stage.World.Clients.AsSpan(0, 8))
            client.Home = Array.Find(stage.World.Servers, static server => server.Sid != 3 && server.IsLeading)!.Sid;
        if (stage.Server(3).IsLeading)
            stage.World.Probes.Hit("scenario-two-lead");
        foreach (SimulatedClient client in stage.World.Clients.AsSpan(0, 8))
        {
            stage.Until("the client has a session", () => client.Session != 0);
            client.Home = 3;
            client.LoseConnection();
        }

        stage.Pass(3);
    })
    {
        Adapt = static plan => plan with { Voters = 5, Observers = 0, Clients = 12, Tick = 2000, SyncLimit = 3, ThinkTime = 20_000, LocalSessions = false },
        CoverageProbes = ["scenario-two-lead", "session-reattached"],
    };

    /// <summary>Fails if the leader expires the sessions of clients that only read from other servers.</summary>
    public static readonly Scenario ReadersStay = new("Readers on followers keep sessions across leadership transfers", static stage =>
    {
        for (int sid = 1; sid <= 3; sid++)
            stage.Cast((sid - 1) * 3, 3, sid, OperationKind.Exists, OperationKind.GetData, OperationKind.GetChildren);
        stage.Begin();
        stage.Until("all clients have sessions", () => Array.TrueForAll(stage.World.Clients, static client => client.Session != 0));

        // Sessions with shorter timeouts may expire if a leadership transfer falls back to an election.
        int least = stage.World.Plan.Tick * 8;
        Model model = stage.World.Model;
        long[] sessions = [.. stage.World.Clients.Select(static client => client.Session).Where(id => model.Session(id)!.Timeout >= least)];
        for (int i = 0; i < 4; i++)
        {
            stage.MakeLead(1 + (i % 3));

            // Wait longer than any session timeout.
            stage.Pass(25);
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
    public static readonly Scenario PausedServer = new("Clients move between servers that pause one at a time", static stage =>
    {
        stage.Cast(0, 4, 0, OperationKind.GetData, OperationKind.GetChildren, OperationKind.Exists, OperationKind.WatchPersistently, OperationKind.WatchRecursively, OperationKind.Sync, OperationKind.Move);
        stage.Cast(4, 2, 0, OperationKind.Create, OperationKind.SetData, OperationKind.Delete);
        stage.Begin();
        for (int i = 0; i < 20; i++)
        {
            SimulatedServer server = stage.Server(1 + (i % 3));
            server.Pause(stage.World.Now + (stage.World.Plan.Tick * (200L + (i * 400))));
            stage.Pass(1 + (i / 2));
        }
    })
    {
        Adapt = static plan => plan with { Clients = 6 },
        CoverageProbes = ["session-reattached", "watches-set-again", "missed-event-told"],
    };

    /// <summary>
    /// Fails if a follower that lags accepts a client that has seen a later zxid. Opening a local session needs no transaction, so it does
    /// not make the follower catch up.
    /// </summary>
    public static readonly Scenario LaggingFollower = new("Clients open local sessions on a follower whose disk lags", static stage =>
    {
        stage.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData, OperationKind.GetData, OperationKind.Move);
        stage.Begin();
        stage.MakeLead(3);
        for (int i = 0; i < 6; i++)
        {
            stage.Server(1 + (i % 2)).DelayDisk(stage.World.Plan.Tick * 4000L);
            stage.Pass(5);
        }
    })
    {
        Adapt = static plan => plan with { LocalSessions = true },
    };

    /// <summary>Fails if a watch event is lost during a partition or a move to another server.</summary>
    public static readonly Scenario WatchedOverCuts = new("Watches survive a partition of each server", static stage =>
    {
        stage.Cast(0, 4, 0, OperationKind.GetData, OperationKind.GetChildren, OperationKind.Exists, OperationKind.WatchPersistently, OperationKind.WatchRecursively);
        stage.Cast(4, 2, 0, OperationKind.Create, OperationKind.SetData, OperationKind.Delete, OperationKind.CreateEphemeral, OperationKind.CloseSession);
        stage.Begin();
        for (int i = 0; i < 9; i++)
        {
            stage.Isolate(1 + (i % 3));
            foreach (SimulatedClient client in stage.World.Clients)
                client.LoseConnection();
            stage.Pass(2 + (i * 2));
            stage.Heal();
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { Clients = 6, Workload = plan.Workload with { Names = 2 } },
        CoverageProbes = ["watch-fired", "watches-set-again", "missed-event-told"],
    };

    /// <summary>
    /// Fails if a new leader applies a late request from a client's previous server, because it does not know that the session has moved.
    /// </summary>
    public static readonly Scenario MovedAway = new("Late requests on old connections reach the next leader", static stage =>
    {
        stage.Cast(0, 8, 0, OperationKind.SetData, OperationKind.Create);
        stage.Begin();
        for (int i = 0; i < 12; i++)
        {
            foreach (SimulatedClient client in stage.World.Clients)
                client.LoseConnection();

            // Wait longer than any client's read timeout, so that all clients have reconnected by then.
            stage.Pass(15);
            stage.UntilAllServe();
            long former = stage.Leader;
            stage.Server(former).RunIteration(static replica => replica.Ensemble!.HandOverTo(null));
            stage.Until("another member leads", () => stage.Leader != 0 && stage.Leader != former);
            stage.Heal();
            stage.Pass(3);
        }
    })
    {
        Adapt = static plan => plan with { Clients = 8 },
        CoverageProbes = ["client-heard-late", "session-moved"],
    };

    /// <summary>Fails if a write is applied after its session has closed.</summary>
    public static readonly Scenario LateWrites = new("Formerly local sessions end while their writes are queued", static stage =>
    {
        stage.Cast(0, 8, 1, OperationKind.CreateEphemeral, OperationKind.SetData);
        stage.Begin();
        stage.MakeLead(3);
        for (int i = 0; i < 30; i++)
        {
            stage.Server(1).Pause(stage.World.Now + (stage.World.Plan.Tick * 4500L));
            stage.Pass(7);
        }
    })
    {
        Adapt = static plan => plan with { Clients = 8, LocalSessions = true, ThinkTime = 60_000 },
        CoverageProbes = ["session-upgraded", "session-expired"],
    };

    /// <summary>Fails if a request is proposed after its session's upgrade has used the last zxid of the epoch.</summary>
    public static readonly Scenario LastNumber = new("Local sessions are upgraded at the last zxid of an epoch", static stage =>
    {
        stage.Cast(0, 8, 0, OperationKind.CreateEphemeral, OperationKind.CloseSession, OperationKind.SetData);
        stage.Begin();
        stage.Commit(1500);
    })
    {
        Adapt = static plan => plan with { Clients = 8, LocalSessions = true, CounterLimit = 15 },
        CoverageProbes = ["session-upgraded"],
    };

    /// <summary>Fails if a server continues after a failed fsync.</summary>
    public static readonly Scenario FailedSyncs = new("An fsync fails on the leader and on other members", static stage =>
    {
        stage.Begin();
        for (int i = 0; i < 9; i++)
        {
            long sid = i % 2 == 0 ? stage.Leader : 1 + (i % 3);
            stage.World.Faults.FailSync(stage.Server(sid));
            stage.Until("the server stops", () => !stage.Server(sid).IsUp);
            stage.Start(sid);
            stage.UntilAllServe();
        }
    })
    {
        CoverageProbes = ["stopped-by-its-disk"],
    };

    /// <summary>Fails if quota usage counts uncommitted writes or differs between servers.</summary>
    public static readonly Scenario Quotas = new("Quotas change under load, and members start from snapshots", static stage =>
    {
        stage.Cast(0, 4, 0, OperationKind.ChangeQuota, OperationKind.Create, OperationKind.CreateEphemeral, OperationKind.SetData, OperationKind.Delete, OperationKind.Multi, OperationKind.CloseSession);
        stage.Begin();
        for (int i = 0; i < 9; i++)
        {
            long sid = 1 + (i % 3);
            stage.Server(sid).BeginSnapshot();
            stage.Commit(60);
            stage.LosePower(sid, i % 4);
            stage.Start(sid);
            stage.UntilAllServe();
        }
    })
    {
        Adapt = static plan => plan with { ThinkTime = 10_000, Features = new RareFeatures { HasQuotas = true } },
        CoverageProbes = ["quota-refuses", "snapshot-written"],
    };

    /// <summary>
    /// Fails if the final checks require progress from servers that are still paused. The seed chooses whether the leader, all servers or
    /// all disks pause.
    /// </summary>
    public static readonly Scenario PausedDuringFinalChecks = new("Faults heal during a long pause of servers or disks", static stage =>
    {
        stage.Begin();
        stage.Commit(5);
        long duration = stage.World.Plan.Tick * 300_000L;
        switch (stage.World.Plan.Seed % 3)
        {
            case 0:
                stage.Server(stage.Leader).Pause(stage.World.Now + duration);
                stage.World.Probes.Hit("scenario-leader-stands-still");
                break;
            case 1:
                foreach (SimulatedServer server in stage.World.Servers)
                    server.Pause(stage.World.Now + duration);
                stage.World.Probes.Hit("scenario-all-stand-still");
                break;
            default:
                foreach (SimulatedServer server in stage.World.Servers)
                    server.DelayDisk(duration);
                stage.World.Probes.Hit("scenario-disks-stand-still");
                break;
        }
    })
    {
        CoverageProbes = ["scenario-leader-stands-still", "scenario-all-stand-still", "scenario-disks-stand-still"],
    };
}
