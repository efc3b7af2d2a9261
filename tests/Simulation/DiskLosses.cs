using Coordination.Server.Consensus;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation;

/// <summary>
/// Injects faults that lose durable data, such as a restart with an empty disk or an old backup. No ensemble survives arbitrary data loss,
/// so a fault affects one server at a time, and only if the other servers do not need its data. That is the case if they form a quorum
/// under one leader, have every committed entry and every entry of the affected server, and have reached its accepted epoch.
/// </summary>
internal sealed class DiskLosses(SimulatedCluster cluster)
{
    private readonly Dictionary<long, DiskCopy> _copies = [];
    private bool _hasUsedForeignDisk;

    public bool HasCopyOf(SimulatedServer server) => _copies.ContainsKey(server.Sid);

    /// <summary>Copies a server's disk for a later restore.</summary>
    /// <returns>False if the server is not serving, has unreliable data or has a write in flight.</returns>
    public bool TryCopy(SimulatedServer server)
    {
        if (!server.IsServing || server.IsDiskBusy || !server.Condition.IsReliable)
            return false;
        _copies[server.Sid] = server.CopyDisk();
        return true;
    }

    /// <summary>Stops a machine and gives it an empty disk, unless the other servers need its data.</summary>
    public bool TryLose(SimulatedServer server)
    {
        if (!IsSpare(server))
            return false;
        Wipe(server);
        return true;
    }

    public void Wipe(SimulatedServer server)
    {
        Stop(server);
        server.LoseDisk();
    }

    /// <summary>
    /// Stops a machine and flips a bit in one of its files. This is safe even if the other servers lack its entries, because a damaged
    /// server must not vote.
    /// </summary>
    /// <returns>False if the undamaged voters would not be a quorum, or if the server's version cannot start with damaged files.</returns>
    public bool TryDamage(SimulatedServer server, RandomSource random)
    {
        // Before the first leader is established, the other servers are empty and would wait for the damaged member.
        if (cluster.Rules.Leaders == 0 || !cluster.Plan.Kinds.IsCurrent(server.Sid) || server.HasLostData || server.Condition.IsForeign
            || !AreReliableQuorum(except: [server.Sid]) || !server.HasQuarantineSlot)
        {
            return false;
        }

        Stop(server);
        BitRot.FlipAny(server, random);
        return true;
    }

    /// <summary>
    /// Stops a machine and gives it the disk of another ensemble. This happens at most once per run, because that ensemble must be
    /// simulated too.
    /// </summary>
    /// <returns>False if the fault is not safe, for example because another voter has not stored the ensemble identity yet.</returns>
    public bool TryUseForeignDisk(SimulatedServer server, RandomSource random)
    {
        if (_hasUsedForeignDisk || !cluster.Plan.Kinds.AreAllCurrent || !IsSpare(server)
            || cluster.Rules.Members.Present.Voters.Any(sid => sid != server.Sid && !cluster.Server(sid).KnowsIdentity))
        {
            return false;
        }

        _hasUsedForeignDisk = true;
        DiskCopy foreign = ForeignDisk.Create(random, cluster.Leader!.Record.LedEpoch);
        Stop(server);
        server.UseForeignDisk(foreign);
        return true;
    }

    /// <summary>Whether the voters with healthy data form a quorum without the given servers.</summary>
    public bool AreReliableQuorum(HashSet<long> except)
    {
        Quorum quorum = cluster.Rules.Members.Present.Quorum;
        VoterSet left = default;
        foreach (long sid in quorum.Voters)
        {
            if (!except.Contains(sid) && cluster.Server(sid) is { Condition.IsReliable: true, AwaitsHistories: false })
                left = left.Union(quorum.Only(sid));
        }

        return quorum.IsHeldBy(left);
    }

    /// <summary>Stops a machine and restores its disk from the copy, unless there is no copy or the other servers need its data.</summary>
    public bool TrySetBack(SimulatedServer server)
    {
        if (!IsSpare(server) || !_copies.Remove(server.Sid, out DiskCopy? copy))
            return false;
        Stop(server);
        server.SetBack(copy);
        return true;
    }

    private void Stop(SimulatedServer server)
    {
        if (server.IsUp)
            cluster.Faults.Stop(server, isPower: true);
    }

    private bool IsSpare(SimulatedServer server)
    {
        if (cluster.Leader is not { } leader || server.Shadow.Last > cluster.Committed.Last)
            return false;
        int epoch = leader.Replica!.Status.Epoch;
        if (server.Record.AcceptedEpoch > epoch)
            return false;

        foreach (long sid in cluster.Rules.Members.Present.Voters)
        {
            if (sid == server.Sid)
                continue;
            SimulatedServer other = cluster.Server(sid);
            if (!other.IsServing || other.Replica!.Status.Epoch != epoch || !other.Shadow.IsDurableUpTo(cluster.Committed.Last))
                return false;
        }

        return AreReliableQuorum(except: [server.Sid]);
    }
}
