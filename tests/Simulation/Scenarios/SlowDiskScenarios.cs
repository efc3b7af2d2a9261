using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios with slow disks, at the default timeouts. Each starts with two writers on every member, and server 3 leads.</summary>
internal static class SlowDiskScenarios
{
    private const long Second = 1_000_000;
    private const long SlowFsync = 800_000;
    private const string Moved = "client-left-slow-disk";

    public static readonly Scenario[] All =
    [
        Moves("a follower's fsyncs take 800 ms", 1, Degrade),
        Moves("the leader's fsyncs take 800 ms", 3, Degrade),
        Moves("a follower's fsync hangs", 1, static server => server.DelayDisk(20 * Second)),
        Moves("the leader's fsync hangs", 3, static server => server.DelayDisk(20 * Second)),
        Returns("it recovers", static context => context.Server(1).DiskJobs.ExtraLatency = 0),
        Returns("the quorum needs it", static context => context.Kill(2)),
        Create("a client that knows only that follower is still served", static context => ServeOnlyAddress(context, 1)),
        Create("a client that knows only that leader is still served", static context => ServeOnlyAddress(context, 3)),
        Stays("the sessions are local", static context =>
        {
            Degrade(context.Server(1));
            Run(context, 10 * Second);
            Check(context, IsSlow(context.Server(1)), "the disk was not found slow");
        }, localSessions: true),
        Stays("single fsyncs take 2.5 s", static context =>
        {
            for (int i = 0; i < 6; i++)
            {
                context.Server(1 + (i / 2)).DelayDisk(5 * Second / 2);
                Run(context, 3 * Second);
            }
        }),
        Stays("all disks are slow", static context =>
        {
            foreach (long latency in (long[])[100_000, 200_000, SlowFsync])
            {
                foreach (SimulatedServer server in context.Cluster.Servers)
                    server.DiskJobs.ExtraLatency = latency + (latency * server.Sid / 5);
                Run(context, 15 * Second);
            }
        }),
        Stays("shared storage stalls, on one member first", static context =>
        {
            context.Server(1).DelayDisk(5 * Second);
            context.Commit(1);
            context.Server(2).DelayDisk(5 * Second);
            context.Server(3).DelayDisk(5 * Second);
            Run(context, 8 * Second);
        }),
        Stays("a process rarely gets the CPU", static context =>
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

    private static Scenario Moves(string fault, long sid, Action<SimulatedServer> inject) =>
        Create($"{fault}, and clients move within 5 s", context =>
        {
            SimulatedClient[] clients = context.Cluster.Clients;
            long[] sessions = Array.ConvertAll(clients, static client => client.Session);
            SimulatedServer[] others = Array.FindAll(context.Cluster.Servers, server => server.Sid != sid);
            foreach (SimulatedClient client in clients)
                client.Home = 0;
            inject(context.Server(sid));
            Run(context, 5 * Second);
            Check(context, clients.All(client => others.Any(client.IsServedBy)), "a client has not moved");
            context.Until("another member leads", () => context.Leader != sid && context.Leader != 0, ticks: 3);
            Check(context, clients.Select(static client => client.Session).SequenceEqual(sessions), "a session was lost");
        });

    private static Scenario Returns(string cause, Action<ScenarioContext> change) => Create($"clients are accepted again when {cause}", context =>
    {
        SimulatedServer slow = context.Server(1);
        Degrade(slow);
        context.Until("the disk is found slow", () => IsSlow(slow), ticks: 2);
        change(context);
        context.Until("clients are accepted", () => !slow.Replica!.Ensemble!.SlowDisk.IsTrailing, ticks: 1);
        long moves = CountMoves(context);
        SimulatedClient client = context.Cluster.Clients[2];
        client.MoveTo(1);
        context.Until("the member serves and its warning ends", () => client.IsServedBy(slow) && !IsSlow(slow), ticks: 4);
        Check(context, CountMoves(context) == moves, "a client was rejected");
    });

    private static Scenario Stays(string situation, Action<ScenarioContext> play, bool localSessions = false) =>
        Create($"nothing moves when {situation}", context =>
        {
            int leaders = context.Cluster.Rules.Leaders;
            play(context);
            Check(context, CountMoves(context) == 0 && context.Cluster.Rules.Leaders == leaders, "a client or the leadership moved");
        }, localSessions);

    private static void ServeOnlyAddress(ScenarioContext context, long sid)
    {
        SimulatedServer slow = context.Server(sid);
        SimulatedClient client = context.Cluster.Clients[sid - 1];
        long session = client.Session;
        Degrade(slow);
        Run(context, 15 * Second);
        long moves = CountMoves(context);
        client.ExpectProgress();
        Run(context, 40 * Second);
        Check(context, IsSlow(slow) && CountMoves(context) == moves, "a client was disconnected again");
        Check(context, context.Leader == 3, "the leader left its client without service while it rejoined");
        Check(context, client.IsServedBy(slow) && client.Progress > 10 && client.Session == session, $"{client} is not served");
    }

    private static Scenario Create(string name, Action<ScenarioContext> play, bool localSessions = false) => new($"Slow disk: {name}", context =>
    {
        SimulatedClient[] clients = context.Cluster.Clients;
        for (int i = 0; i < clients.Length; i++)
        {
            context.Cast(i, 1, 1 + (i % 3), localSessions ? OperationKind.Delete : OperationKind.Create, OperationKind.SetData);
            clients[i].SessionTimeout = 20_000;
            clients[i].RotatesServers = true;
        }

        context.Begin();
        context.MakeLead(3);
        context.Until("all clients are served", () => clients.All(client => client.IsServedBy(context.Server(client.Home))));
        play(context);
    })
    {
        Adapt = plan => plan with { Clients = 6, Tick = 2000, ThinkTime = 50_000, LocalSessions = localSessions },
    };

    private static void Degrade(SimulatedServer server) => server.DiskJobs.ExtraLatency = SlowFsync;

    private static bool IsSlow(SimulatedServer server) => server.Replica!.Ensemble!.SlowDisk.IsSlow;

    private static long CountMoves(ScenarioContext context) => context.Cluster.Probes.Hits.GetValueOrDefault(Moved);

    private static void Run(ScenarioContext context, long microseconds) => context.Cluster.RunUntil(context.Cluster.Now + microseconds);

    private static void Check(ScenarioContext context, bool holds, string problem)
    {
        if (!holds)
            throw new ViolationException("scenario", $"{problem}: {context.Cluster.Describe()}");
    }
}
