using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Scenarios;

/// <summary>Scenarios in which members must distinguish two similar histories.</summary>
internal static class IdentityScenarios
{
    /// <summary>
    /// Fails if members use an ensemble identity before it is committed. They would then refuse the first leader as foreign.
    /// </summary>
    public static readonly Scenario UncommittedIdentity = new("The first leader's ensemble identity is never committed", static stage =>
    {
        SimulatedCluster world = stage.World;
        foreach (SimulatedServer server in world.Servers)
            server.Start();
        SimulatedServer first = stage.RequireNextLeader();
        stage.Isolate(first.Sid);
        foreach (PeerWire wire in world.Network.Wires.Where(wire => wire.AtLeader.Server == first))
            world.Network.Break(wire);
        stage.Until("the leader has logged its identity", () => first.Shadow.Durable.Counter > 0);
        if (Array.TrueForAll(world.Servers, server => server == first || server.Shadow.Last.Counter == 0))
            world.Probes.Hit("scenario-identity-stranded");

        stage.Kill(first.Sid);
        stage.Heal();
        foreach (SimulatedClient client in world.Clients)
            client.Start();
        stage.Commit(10);
        stage.Start(first.Sid);
        stage.RequireAllToServe();
    })
    {
        CoverageProbes = ["scenario-identity-stranded"],
    };

    /// <summary>
    /// Fails if members confuse two epochs that have the same number. Two runs with the same seed end the first epoch at the same
    /// transaction, and begin the second epoch at different times. The second run commits fewer entries, so its zxids look like a prefix of
    /// the first run's.
    /// </summary>
    public static readonly Scenario ReusedEpoch = new("A restored majority uses an epoch number again", static stage =>
    {
        ScenarioContext twin = new(new SimulatedCluster(stage.World.Plan));
        foreach ((ScenarioContext each, int downTicks) in ((ScenarioContext, int)[])[(stage, 3), (twin, 1)])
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
        stage.Until("the ensemble is ahead of the second run", () => stage.World.Committed.Last > last);
        if (stage.World.Committed.Last.Epoch == last.Epoch)
            stage.World.Probes.Hit("scenario-epoch-reused");

        stage.Server(1).UseForeignDisk(disk);
        stage.Start(1);
        stage.Pass(20);
        stage.Commit(5);
    })
    {
        CoverageProbes = ["scenario-epoch-reused", "LeaderRefused"],
    };
}
