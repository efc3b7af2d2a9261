using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Episodes;

/// <summary>Episodes in which the ensemble elects a new leader before the old one notices.</summary>
internal static class LeaderEpisodes
{
    /// <summary>Fails if a leader confirms a <c>sync</c> with replies that the quorum sent before the <c>sync</c> arrived.</summary>
    public static readonly Episode Suspended = new("A suspended leader is replaced, and its first input afterwards is a sync", Suspend)
    {
        Fits = static plan => plan.Clients > 1,
        CoverageProbes = ["sync-at-replaced-leader"],
    };

    /// <summary>
    /// Fails if an election prefers a higher last zxid to a later epoch. Each leader logs entries that no other member has, and only a
    /// minimal quorum is running to elect the next leader.
    /// </summary>
    public static readonly Episode Stranded = new("Leaders are partitioned at once, and each logs uncommitted entries", Strand)
    {
        CoverageProbes = ["entry-stranded", "later-epoch-with-shorter-log"],
    };

    private static void Suspend(ScenarioContext stage, RandomSource random)
    {
        SimulatedCluster world = stage.World;
        SimulatedServer leader = world.Leader!;
        if (!stage.IsQuorumWithout(leader.Sid))
            return;

        SimulatedClient reader = world.Clients[0];
        foreach (SimulatedClient client in world.Clients)
            client.MoveTo(client == reader ? leader.Sid : 1 + ((leader.Sid + random.Below(world.Plan.Voters - 1)) % world.Plan.Voters));
        if (stage.TryUntil(() => reader.IsServedBy(leader) && reader.IsQuiet, ticks: 20) && leader.IsLeading)
            SuspendWith(stage, leader, reader);
        foreach (SimulatedClient client in world.Clients)
            client.Home = 0;
    }

    /// <summary>
    /// Suspends the leader together with a client on the same machine. Both resume after another client has seen a newer write.
    /// </summary>
    private static void SuspendWith(ScenarioContext stage, SimulatedServer leader, SimulatedClient reader)
    {
        SimulatedCluster world = stage.World;
        int epoch = leader.Replica!.Status.Epoch;
        bool IsReplaced() => new Zxid(world.Model.LastSeenZxid).Epoch > epoch;
        void PassSuspended()
        {
            leader.Pause(world.Now + (world.Plan.Tick * 1001L), readsClientsFirst: true);
            stage.Pass(1);
        }

        reader.IsSuspended = true;
        for (int ticks = 0; ticks < 30 && !IsReplaced(); ticks++)
            PassSuspended();
        if (IsReplaced() && reader.IsServedBy(leader))
        {
            reader.Sync();
            world.Probes.Hit("sync-at-replaced-leader");
            PassSuspended();
        }

        stage.Pass(1);
        reader.IsSuspended = false;
    }

    private static void Strand(ScenarioContext stage, RandomSource random)
    {
        SimulatedCluster world = stage.World;
        Queue<long> down = [];
        SimulatedServer leader = world.Leader!;
        for (int rounds = random.Between(4, 6) + world.Plan.Voters - 3; rounds > 0; rounds--)
        {
            int leaders = world.Rules.Leaders;
            LogAlone(stage, leader, leaders);
            stage.Kill(leader.Sid);
            down.Enqueue(leader.Sid);
            stage.Heal();
            while (!stage.IsQuorumWithout([.. down]))
                stage.Start(down.Dequeue());
            if (HasLaterEpochWithShorterLog(world))
                world.Probes.Hit("later-epoch-with-shorter-log");
            leader = stage.RequireLeaderAfter(leaders);
        }

        while (down.TryDequeue(out long sid))
            stage.Start(sid);
    }

    private static void LogAlone(ScenarioContext stage, SimulatedServer leader, int leaders)
    {
        SimulatedCluster world = stage.World;
        stage.Isolate(leader.Sid);
        foreach (PeerWire wire in world.Network.Wires.Where(wire => wire.AtLeader.Server == leader))
            world.Network.Break(wire);

        // Opening a session and moving a session both write a log entry.
        Zxid shared = leader.Shadow.Last;
        foreach (SimulatedClient client in world.Clients)
            client.MoveTo(leader.Sid);
        stage.TryUntil(() => leader.Shadow.Durable > shared || world.Rules.Leaders > leaders, world.Plan.SyncLimit);
        if (leader.Shadow.Durable > shared)
            world.Probes.Hit("entry-stranded");
        foreach (SimulatedClient client in world.Clients)
            client.Home = 0;
    }

    private static bool HasLaterEpochWithShorterLog(SimulatedCluster world)
    {
        SimulatedServer[] up = Array.FindAll(world.Servers, static server => server.IsUp);
        return up.Any(one => up.Any(other => one.Record.CurrentEpoch > other.Record.CurrentEpoch && one.Shadow.Last < other.Shadow.Last));
    }
}
