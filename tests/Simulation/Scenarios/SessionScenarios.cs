using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios about a session's ephemerals, watches and password.</summary>
internal static class SessionScenarios
{
    /// <summary>
    /// Fails if a session can own more ephemerals than its close transaction can list. That transaction would be too large for the
    /// followers to read, so the leader would lose them all (ZOOKEEPER-4306).
    /// </summary>
    public static readonly Scenario FullSessions = new("Sessions close with the maximum size of ephemerals", static context =>
    {
        context.Begin();
        for (int i = 0; i < 6; i++)
        {
            context.Cast(0, 4, 0, OperationKind.CreateEphemeral, OperationKind.CreateSequential, OperationKind.Multi);
            context.Commit(60);
            context.MakeLead(1 + (i % 3));
            context.Commit(20);
            context.Cast(0, 4, 0, OperationKind.CloseSession);
            context.Commit(8);
        }

        context.Cast(0, 4, 0, OperationKind.Create, OperationKind.SetData);
    })
    {
        Adapt = static plan => plan with { Features = new RareFeatures { MaxEphemeralBytes = 60 } },
        CoverageProbes = ["scenario-session-full", "ephemerals-went"],
    };

    /// <summary>
    /// Fails if a slow watcher loses events when it is disconnected, or receives an event after a response that shows the change.
    /// </summary>
    public static readonly Scenario SlowWatchers = new("Watchers stop reading, and some are disconnected", static context =>
    {
        context.Cast(0, 2, 0, OperationKind.GetData, OperationKind.GetChildren, OperationKind.Exists);
        context.Cast(2, 2, 0, OperationKind.GetData, OperationKind.WatchPersistently, OperationKind.WatchRecursively);
        context.Cast(4, 4, 0, OperationKind.Create, OperationKind.SetData, OperationKind.Delete);
        context.Begin();
        for (int i = 0; i < 12; i++)
        {
            context.Pass(2);
            long until = context.Cluster.Now + (context.Cluster.Plan.Tick * (2500L - (i * 200)));
            foreach (SimulatedClient watcher in context.Cluster.Clients.AsSpan(0, 4))
                watcher.ReadsFrom = until;
            context.Cluster.RunUntil(until - 1);

            // The watchers' unsent output is lost with their connections.
            foreach (SimulatedClient watcher in context.Cluster.Clients.AsSpan(0, i % 3 == 0 ? 4 : 0))
                watcher.LoseConnection();
        }
    })
    {
        Adapt = static plan => plan with { Clients = 8, ThinkTime = 10_000, Workload = plan.Workload with { Names = 2 } },
        CoverageProbes = ["scenario-slow-reader-served", "scenario-slow-reader-cut", "watches-set-again", "missed-event-told"],
    };

    /// <summary>Fails if a client that has only the session id, and not the password, can take over or close the session.</summary>
    public static readonly Scenario WrongSessionPasswords = new("Clients try to resume sessions with wrong passwords", static context =>
    {
        context.Begin();
        for (int i = 0; i < 20; i++)
        {
            foreach (SimulatedClient client in context.Cluster.Clients)
                client.LoseConnection();
            context.Pass(2);
        }
    })
    {
        Adapt = static plan => plan with { Features = new RareFeatures { WrongPasswords = 500 } },
        CoverageProbes = ["wrong-password-refused", "session-reattached"],
    };

    /// <summary>Fails if a server treats a session as moved because its client has reconnected to the same server several times.</summary>
    public static readonly Scenario RepeatedReconnects = new("Clients keep reconnecting to one server while all disks hang", static context =>
    {
        context.Cast(0, 4, 1, OperationKind.SetData, OperationKind.GetData);
        context.Cast(4, 4, 2, OperationKind.SetData, OperationKind.GetData);
        context.Begin();
        context.Until("all clients have sessions", () => Array.TrueForAll(context.Cluster.Clients, static client => client.Session != 0));
        for (int i = 0; i < 8; i++)
        {
            // Stall the disks for longer than a client's handshake timeout, so that its retried handshake is logged in a later batch.
            HangDisks(context, 5);
            foreach (SimulatedClient client in context.Cluster.Clients)
                client.LoseConnection();
            context.Pass(4);
            HangDisks(context, 6);
            context.Pass(21);
        }
    })
    {
        Adapt = static plan => plan with { Clients = 8, SyncLimit = 20, ObserverMasters = false },
        CoverageProbes = ["client-gave-up", "session-moved", "session-reattached"],
    };

    /// <summary>
    /// Fails if the leader revalidates a local session before it processes the session's upgrade. An Apache server forwards the upgrade
    /// first, but the leader queues the upgrade behind a sync.
    /// </summary>
    public static readonly Scenario BehindSyncs = new("Clients reconnect while their session upgrades wait for syncs", static context =>
    {
        context.Cast(0, 12, 1, OperationKind.CreateEphemeral, OperationKind.Sync, OperationKind.Sync, OperationKind.CloseSession);
        context.Begin();
        context.MakeLead(3);
        for (int i = 0; i < 200; i++)
        {
            context.Pass(1);
            foreach (SimulatedClient client in context.Cluster.Clients)
                client.LoseConnection();
        }
    })
    {
        Adapt = static plan => plan with
        {
            Clients = 12,
            LocalSessions = true,
            LinkLatency = 10_000,
            ThinkTime = 10_000,
            Kinds = new MemberKinds { Apache = 1 << 1 },
            Workload = plan.Workload with { Depth = 3 },
        },
        CoverageProbes = ["session-upgraded", "session-reattached"],
    };

    /// <summary>
    /// Fails if a local session continues through an observer master while the leader can still read its older writes. The leader does not
    /// see that the member has reconnected, so it keeps the member's old connection open.
    /// </summary>
    public static readonly Scenario DemotedFollower = new("A follower becomes an observer while its writes are delayed", static context =>
    {
        context.Cast(0, 2, 1, OperationKind.SetData);
        context.Cast(2, 6, 2, OperationKind.SetData, OperationKind.Create);
        context.Begin();
        for (int i = 0; i < 4; i++)
        {
            context.MakeLead(3);
            context.Commit(20);
            PeerWire wire = context.Cluster.Network.Wires.Last(static wire => wire.AtLearner is { Server.Sid: 2, HasEnded: false });
            context.Cluster.Network.PauseReading(wire.AtLeader, context.Cluster.Plan.Tick * 1000L * 12);
            context.Pass(1);
            context.AskForMembers([(2, QuorumRole.Observer)], []);
            context.Until("the follower is an observer", () => context.Cluster.Rules.Members.Present.RoleOf(2) == QuorumRole.Observer);
            context.AskForNothing();
            context.Pass(15);
            context.ChangeMembers(joining: 2);
        }
    })
    {
        Adapt = static plan => plan with
        {
            Voters = 4,
            Clients = 8,
            SyncLimit = 20,
            ThinkTime = 10_000,
            LocalSessions = true,
            ObserverMasters = true,
            Reconfigures = true,
        },
        CoverageProbes = ["SessionExpired"],
    };

    private static void HangDisks(ScenarioContext context, int ticks)
    {
        foreach (SimulatedServer server in context.Cluster.Servers)
            server.DelayDisk(context.Cluster.Plan.Tick * 1000L * ticks);
    }
}
