using Coordination.Protocol;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Standalone;

namespace Coordination.Simulation.Scenarios;

/// <summary>
/// Scenarios for code that runs only in a standalone server. They use only the clock and event queue of the simulated cluster. The
/// cluster's ensemble starts only at the end of the scenario.
/// </summary>
internal static class StandaloneScenarios
{
    /// <summary>
    /// Fails if <c>CommitDelay</c>, which holds back a lock waiter's create so that it can share an fsync with the next write, reorders the
    /// log, waits too long or loses a write.
    /// </summary>
    public static readonly Scenario BusyLock = new("A standalone server delays the creates of a busy lock, and stops during a delay", static context =>
    {
        RandomSource random = new(context.Cluster.Plan.Seed);
        SimulatedDisk disk = new();
        Zxid required = Zxid.Zero;
        int lastClient = 0;
        for (int start = 0; start < 6; start++)
        {
            using (StandaloneServer server = new(context.Cluster, disk, random.Fork()))
            {
                if (server.Durable < required)
                    throw new ViolationException("Z6", $"the server recovered {server.Durable}, but had written {required}");

                Queue<LockClient> queue = [];
                LockClient[] clients =
                    [.. Enumerable.Range(0, random.Between(2, LockClient.MaxCount)).Select(_ => new LockClient(server, ++lastClient, queue, random.Fork()))];
                context.Cluster.RunUntil(context.Cluster.Now + random.Between(10_000, 60_000));
                if (context.TryUntil(() => server.IsDelaying, ticks: 1))
                    context.Cluster.Probes.Hit("scenario-ended-during-delay");

                bool isGraceful = start % 2 == 0;
                if (isGraceful)
                    server.Stop();
                required = isGraceful ? server.Proposed : clients.Max(static client => client.Seen);
            }

            disk = disk.AfterCrash(random.ToRandom(), random.Of(0, 0.5));
        }

        context.Begin();
    })
    {
        CoverageProbes = ["scenario-fsync-shared", "scenario-delay-expired", "scenario-ended-during-delay"],
    };
}
