using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios in which members must distinguish their own ensemble's history from a similar one.</summary>
internal static class IdentityScenarios
{
    /// <summary>
    /// Fails if members adopt an ensemble ID before it is committed. Members would then have different IDs, and would treat the first
    /// leader as a member of another ensemble.
    /// </summary>
    public static readonly Scenario UncommittedIdentity = new("The first leader's ensemble identity is never committed", static context =>
    {
        SimulatedCluster cluster = context.Cluster;
        foreach (SimulatedServer server in cluster.Servers)
            server.Start();
        SimulatedServer first = context.RequireNextLeader();
        context.Isolate(first.Sid);
        foreach (PeerWire wire in cluster.Network.Wires.Where(wire => wire.AtLeader.Server == first))
            cluster.Network.Break(wire);
        context.Until("the leader has logged its identity", () => first.Shadow.Durable.Counter > 0);
        if (Array.TrueForAll(cluster.Servers, server => server == first || server.Shadow.Last.Counter == 0))
            cluster.Probes.Hit("scenario-identity-stranded");

        context.Kill(first.Sid);
        context.Heal();
        foreach (SimulatedClient client in cluster.Clients)
            client.Start();
        context.Commit(10);
        context.Start(first.Sid);
        context.RequireAllToServe();
    })
    {
        CoverageProbes = ["scenario-identity-stranded"],
    };

    /// <summary>
    /// Fails if a member joins although its history differs from the ensemble's within an epoch of the same number. The member's disk comes
    /// from a second run with the same seed, which shares the first epoch but starts the second epoch at a different time. That run commits
    /// fewer entries, so its zxids look like a prefix of the ensemble's.
    /// </summary>
    public static readonly Scenario ReusedEpoch = new("A restored majority uses an epoch number again", static context =>
    {
        ScenarioContext twin = new(new SimulatedCluster(context.Cluster.Plan));
        foreach ((ScenarioContext each, int downTicks) in ((ScenarioContext, int)[])[(context, 3), (twin, 1)])
        {
            each.Begin();
            each.Commit(20);
            for (long sid = 1; sid <= 3; sid++)
                each.Kill(sid);
            each.Pass(downTicks);
            each.Start(2);
            each.Start(3);
            each.UntilAllServe();
        }

        twin.Start(1);
        twin.UntilAllServe();
        twin.Commit(10);
        twin.Pass(1);
        DiskCopy disk = twin.CopyDisk(1);
        Zxid last = disk.Shadow.Last;
        context.Until("the ensemble is ahead of the second run", () => context.Cluster.Committed.Last > last);
        if (context.Cluster.Committed.Last.Epoch == last.Epoch)
            context.Cluster.Probes.Hit("scenario-epoch-reused");

        context.Server(1).UseForeignDisk(disk);
        context.Start(1);
        context.Pass(20);
        context.Commit(5);
    })
    {
        CoverageProbes = ["scenario-epoch-reused", "LeaderRefused"],
    };
}
