using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios with slow disks, at the default timeouts. Each starts with two writers on every member, and server 3 leads.</summary>
internal static class SlowDiskScenarios
{
    private const long Second = 1_000_000;
    private const long SlowFsync = 800_000;

    public static readonly Scenario HangingFollower = Hangs("a follower's", 1);

    public static readonly Scenario[] All =
    [
        HangingFollower,
        Hangs("the leader's", 3),
        WithFullBacklog(HangingFollower),
        WithFullBacklog(Hangs("the leader's", 3)),
        Create("clients leave a member that rejoins with fsyncs of 2 s", static context =>
        {
            SimulatedClient[] clients = context.Cluster.Clients;
            foreach (SimulatedClient client in clients)
                client.Home = 0;
            ChangeLeaderBesideSlowDisk(context, 2 * Second);
            Check(context, clients.All(client => client.IsServedBy(context.Server(2)) || client.IsServedBy(context.Server(3))), "a client still waits");
        }),
        Create("clients stay on a member that rejoins with fsyncs of 200 ms", static context =>
        {
            ChangeLeaderBesideSlowDisk(context, 200_000);
            Check(context, Count(context, "client-left-slow-disk") == 0, "a client was disconnected");
        }),
        Stays("an observer reports an fsync of 5 s", static context =>
        {
            context.Server(4).DelayDisk(5 * Second);
            Run(context, 2 * Second);
            Check(context, !IsSlow(context.Server(4)), "the warning came early");
            Run(context, 2 * Second);
            Check(context, IsSlow(context.Server(4)), "the disk was not found slow");
            Run(context, 8 * Second);
            Check(context, !IsSlow(context.Server(4)), "the warning has not ended");
        }) with { Adapt = static plan => Defaults(plan) with { Observers = 1 } },
        Stays("a follower's fsyncs take 200 ms", static context => KeepRate(context, 1, 200_000)),
        Stays("the leader's fsyncs take 800 ms", static context => KeepRate(context, 3, SlowFsync)),
        Stays("the leader's backlog is often full", static context =>
        {
            context.Server(3).DiskJobs.ExtraLatency = SlowFsync;
            context.Until("the backlog is full", () => context.Server(3).Replica!.Ensemble!.IsDiskBacklogFull, ticks: 2);
            Run(context, 8 * Second);
        }) with { Adapt = SmallBacklog },
        Stays("the sessions are local, and an fsync takes 14 s", static context =>
        {
            // Its clients only read, because a write in flight closes the connection when the member loses its leader.
            context.Cast(0, 1, 1, OperationKind.GetData);
            context.Cast(3, 1, 1, OperationKind.GetData);
            context.Server(1).DelayDisk(14 * Second);
            Run(context, 16 * Second);
        }, localSessions: true),
        Stays("single fsyncs take 4 s", static context =>
        {
            foreach (SimulatedServer server in context.Cluster.Servers)
            {
                server.DelayDisk(4 * Second);
                Run(context, 5 * Second);
            }
        }),
        IsQuiet("all disks are slow", static context =>
        {
            foreach (long latency in (long[])[100_000, 200_000, SlowFsync])
            {
                foreach (SimulatedServer server in context.Cluster.Servers)
                    server.DiskJobs.ExtraLatency = latency + (latency * server.Sid / 5);
                Run(context, 15 * Second);
            }
        }),
        IsQuiet("shared storage stalls, on one member first", static context =>
        {
            context.Server(1).DelayDisk(5 * Second);
            context.Commit(1);
            context.Server(2).DelayDisk(5 * Second);
            context.Server(3).DelayDisk(5 * Second);
            Run(context, 8 * Second);
        }),
        IsQuiet("a process rarely gets the CPU", static context =>
        {
            for (int i = 0; i < 40; i++)
            {
                SimulatedServer starved = context.Server(i < 20 ? 1 : 3);
                starved.DiskJobs.ExtraLatency = SlowFsync;
                starved.Pause(context.Cluster.Now + 300_000);
                Run(context, 305_000);
                starved.DiskJobs.ExtraLatency = 0;
            }
        }),
    ];

    private static Scenario Hangs(string owner, long sid) => Create($"{owner} disk hangs for good, and no session of 6 s is lost", context =>
    {
        SimulatedClient[] clients = context.Cluster.Clients;
        long[] sessions = Array.ConvertAll(clients, static client => client.Session);
        SimulatedServer[] others = Array.FindAll(context.Cluster.Servers, server => server.Sid != sid);
        foreach (SimulatedClient client in clients)
            client.Home = 0;
        context.Server(sid).DiskJobs.IsHeld = true;
        Run(context, 14 * Second);
        Check(context, clients.All(client => others.Any(client.IsServedBy)), "a client has not moved");
        Check(context, Count(context, "client-gave-up") == 0, "a client waited until it timed out");
        Check(context, clients.Select(static client => client.Session).SequenceEqual(sessions), "a session was lost");
        context.LosePower(sid);
        context.Server(sid).DiskJobs.IsHeld = false;
    }, sessionTimeout: 6000);

    private static Scenario WithFullBacklog(Scenario scenario) =>
        scenario with { Name = $"{scenario.Name} at a full backlog", Adapt = SmallBacklog };

    private static Scenario Stays(string situation, Action<ScenarioContext> play, bool localSessions = false) =>
        Create($"nothing moves when {situation}", context =>
        {
            (int leaders, long moves) = (context.Cluster.Rules.Leaders, Count(context, "session-reattached"));
            play(context);
            Check(context, Count(context, "client-left-slow-disk") == 0, "a client was disconnected");
            Check(context, Count(context, "session-reattached") == moves, "a client has reconnected");
            Check(context, context.Cluster.Rules.Leaders == leaders, "the leadership has moved");
        }, localSessions);

    private static Scenario IsQuiet(string situation, Action<ScenarioContext> play) => Stays(situation, context =>
    {
        play(context);
        Check(context, Count(context, "DiskSlow") == 0, "a member has reported a slow disk");
    });

    private static void ChangeLeaderBesideSlowDisk(ScenarioContext context, long latency)
    {
        SimulatedServer slow = context.Server(1);
        slow.DiskJobs.ExtraLatency = latency;
        context.Until("the disk is found slow", () => IsSlow(slow), ticks: 4);
        context.Server(3).RunIteration(static replica => replica.Ensemble!.TransferLeadershipTo(2));
        Run(context, 5 * Second);
        slow.DiskJobs.ExtraLatency = 0;
    }

    private static void KeepRate(ScenarioContext context, long sid, long latency)
    {
        SimulatedServer slow = context.Server(sid);
        SimulatedClient client = context.Cluster.Clients[sid - 1];
        slow.DiskJobs.ExtraLatency = latency;
        for (long end = context.Cluster.Now + (5 * Second); context.Cluster.Now < end;)
        {
            context.Until("the client writes", () => !client.IsQuiet);
            long sentAt = context.Cluster.Now;
            context.Until("the client is answered", () => client.IsQuiet);
            Check(context, context.Cluster.Now - sentAt < latency / 4, "a write has waited for the slow disk");
        }

        Check(context, IsSlow(slow), "the disk was not found slow");
        slow.DiskJobs.ExtraLatency = 0;
        context.Until("the warning ends", () => !IsSlow(slow), ticks: 4);
    }

    private static Scenario Create(
        string name, Action<ScenarioContext> play, bool localSessions = false, int sessionTimeout = 20_000) => new($"Slow disk: {name}", context =>
    {
        SimulatedClient[] clients = context.Cluster.Clients;
        for (int i = 0; i < clients.Length; i++)
        {
            context.Cast(i, 1, 1 + (i % 3), localSessions ? OperationKind.Delete : OperationKind.Create, OperationKind.SetData);
            clients[i].SessionTimeout = sessionTimeout;
            clients[i].RotatesServers = true;
        }

        context.Begin();
        context.MakeLead(3);
        context.Until("all clients are served", () => clients.All(client => client.IsServedBy(context.Server(client.Home))));
        play(context);
    })
        {
            Adapt = plan => Defaults(plan) with { LocalSessions = localSessions },
        };

    private static RunPlan Defaults(RunPlan plan) => plan with { Clients = 6, Tick = 2000, ThinkTime = 50_000 };

    private static RunPlan SmallBacklog(RunPlan plan) => AheadOfDiskScenarios.SmallBacklog(Defaults(plan));

    private static bool IsSlow(SimulatedServer server) => server.Replica!.Ensemble!.SlowDisk.IsSlow;

    private static long Count(ScenarioContext context, string probe) => context.Cluster.Probes.Hits.GetValueOrDefault(probe);

    private static void Run(ScenarioContext context, long microseconds) => context.Cluster.RunUntil(context.Cluster.Now + microseconds);

    private static void Check(ScenarioContext context, bool holds, string problem)
    {
        if (!holds)
            throw new ViolationException("scenario", $"{problem}: {context.Cluster.Describe()}");
    }
}
