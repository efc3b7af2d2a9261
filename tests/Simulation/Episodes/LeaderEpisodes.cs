using Coordination.Protocol;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation.Episodes;

/// <summary>Episodes in which the ensemble elects a new leader while the old one still acts as leader.</summary>
internal static class LeaderEpisodes
{
    /// <summary>Fails if a leader answers a <c>sync</c> based on follower replies that were sent before the <c>sync</c> arrived.</summary>
    public static readonly Episode Suspended = new("A suspended leader is replaced, and its first input afterwards is a sync", Suspend)
    {
        Fits = static plan => plan.Clients > 1,
        CoverageProbes = ["sync-at-replaced-leader"],
    };

    /// <summary>
    /// Fails if an election ranks candidates by last zxid instead of by epoch first. Each leader logs entries that no other member has, and
    /// only a minimal quorum is running to elect the next leader.
    /// </summary>
    public static readonly Episode Stranded = new("Leaders are partitioned at once, and each logs uncommitted entries", Strand)
    {
        CoverageProbes = ["entry-stranded", "later-epoch-with-shorter-log"],
    };

    private static void Suspend(ScenarioContext context, RandomSource random)
    {
        SimulatedCluster cluster = context.Cluster;
        SimulatedServer leader = cluster.Leader!;
        if (!context.IsQuorumWithout(leader.Sid))
            return;

        SimulatedClient reader = cluster.Clients[0];
        foreach (SimulatedClient client in cluster.Clients)
            client.MoveTo(client == reader ? leader.Sid : 1 + ((leader.Sid + random.Below(cluster.Plan.Voters - 1)) % cluster.Plan.Voters));
        if (context.TryUntil(() => reader.IsServedBy(leader) && reader.IsQuiet, ticks: 20) && leader.IsLeading)
            SuspendWith(context, leader, reader);
        foreach (SimulatedClient client in cluster.Clients)
            client.Home = 0;
    }

    /// <summary>
    /// Suspends the leader together with a client on the same machine. Both resume after another client has seen a newer write.
    /// </summary>
    private static void SuspendWith(ScenarioContext context, SimulatedServer leader, SimulatedClient reader)
    {
        SimulatedCluster cluster = context.Cluster;
        int epoch = leader.Replica!.Status.Epoch;
        bool IsReplaced() => new Zxid(cluster.Model.LastSeenZxid).Epoch > epoch;
        void PassSuspended()
        {
            leader.Pause(cluster.Now + (cluster.Plan.Tick * 1001L), readsClientsFirst: true);
            context.Pass(1);
        }

        reader.IsSuspended = true;
        for (int ticks = 0; ticks < 30 && !IsReplaced(); ticks++)
            PassSuspended();
        if (IsReplaced() && reader.IsServedBy(leader))
        {
            reader.Sync();
            cluster.Probes.Hit("sync-at-replaced-leader");
            PassSuspended();
        }

        context.Pass(1);
        reader.IsSuspended = false;
    }

    private static void Strand(ScenarioContext context, RandomSource random)
    {
        SimulatedCluster cluster = context.Cluster;
        Queue<long> down = [];
        SimulatedServer leader = cluster.Leader!;
        for (int rounds = random.Between(4, 6) + cluster.Plan.Voters - 3; rounds > 0; rounds--)
        {
            int leaders = cluster.Rules.Leaders;
            LogAlone(context, leader, leaders);
            context.Kill(leader.Sid);
            down.Enqueue(leader.Sid);
            context.Heal();
            while (!context.IsQuorumWithout([.. down]))
                context.Start(down.Dequeue());
            if (HasLaterEpochWithShorterLog(cluster))
                cluster.Probes.Hit("later-epoch-with-shorter-log");
            leader = context.RequireLeaderAfter(leaders);
        }

        while (down.TryDequeue(out long sid))
            context.Start(sid);
    }

    private static void LogAlone(ScenarioContext context, SimulatedServer leader, int leaders)
    {
        SimulatedCluster cluster = context.Cluster;
        context.Isolate(leader.Sid);
        foreach (PeerWire wire in cluster.Network.Wires.Where(wire => wire.AtLeader.Server == leader))
            cluster.Network.Break(wire);

        // Move the clients to the isolated leader, which then logs an entry for each session that is opened or moved.
        Zxid shared = leader.Shadow.Last;
        foreach (SimulatedClient client in cluster.Clients)
            client.MoveTo(leader.Sid);
        context.TryUntil(() => leader.Shadow.Durable > shared || cluster.Rules.Leaders > leaders, cluster.Plan.SyncLimit);
        if (leader.Shadow.Durable > shared)
            cluster.Probes.Hit("entry-stranded");
        foreach (SimulatedClient client in cluster.Clients)
            client.Home = 0;
    }

    private static bool HasLaterEpochWithShorterLog(SimulatedCluster cluster)
    {
        SimulatedServer[] up = Array.FindAll(cluster.Servers, static server => server.IsUp);
        return up.Any(one => up.Any(other => one.Record.CurrentEpoch > other.Record.CurrentEpoch && one.Shadow.Last < other.Shadow.Last));
    }
}
