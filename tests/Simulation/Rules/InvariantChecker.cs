using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>
/// Checks the invariants after every step by inspecting disks, trees and the traffic between servers. The invariants are listed in
/// docs/internals/simulation.md.
/// </summary>
internal sealed class InvariantChecker(SimulatedCluster cluster)
{
    private readonly Dictionary<int, long> _leaders = [];

    public Proposals Proposals { get; } = new();

    public PacketRules Packets { get; } = new(cluster);

    public SessionRules Sessions { get; } = new(cluster);

    public RecoveryMeter Recovery { get; } = new(cluster);

    public MemberHistory Members { get; } = new(cluster);

    /// <summary>The rules for a memory limit; null if the run has none.</summary>
    public MemoryRules? Memory { get; } = cluster.Plan.Memory is { } budget ? new MemoryRules(cluster, budget) : null;

    public IntegrityRules Integrity { get; } = new(cluster);

    public int Leaders => _leaders.Count;

    public void Recovered(SimulatedServer server, ShadowLog.Recovered found, RecoveredState state, bool hasAcceptedLoss)
    {
        Integrity.StartedWithFiles(server, hasAcceptedLoss);
        if (hasAcceptedLoss)
        {
            server.Shadow.Truncate(state.LastZxid);
            server.Record.CurrentEpoch = state.LastZxid.Epoch;
        }

        if (server.HasPendingLog)
            throw new ViolationException("Z4", $"server {server.Sid} started on a log that a power loss could still truncate");
        ShadowEntry[] before = server.Shadow.Installing is null ? [] : [.. server.Shadow.Entries];
        if (server.Shadow.Resolve(found) is { } wrong)
            throw new ViolationException("D1", $"server {server.Sid} recovered a different history than it wrote: {wrong}");
        if (state.LastZxid != server.Shadow.Last)
            throw new ViolationException("D2", $"server {server.Sid} has a tree at {state.LastZxid}, but a log up to {server.Shadow.Last}");
        if (state.DigestMismatches > 0 && !cluster.Plan.Features.Diverges)
            throw new ViolationException("Z11", $"server {server.Sid} started with a tree whose digest does not match its log");

        CheckRemoved(server, [.. before.Where(entry => entry.Zxid > server.Shadow.Last)]);
        CheckEpochs(server);
    }

    /// <summary>Checks a server that has ignored its snapshots and logs at startup. It must still keep its epochs.</summary>
    public void StartedWithoutFiles(SimulatedServer server, string reason)
    {
        Integrity.StartedWithoutFiles(server, reason);
        CheckEpochs(server);
    }

    /// <summary>Forgets the epochs that a server has accepted, because its disk was replaced.</summary>
    public void DiskExchanged(SimulatedServer server)
    {
        Packets.ForgetPromises(server.Sid);
        ServerRecord record = server.Record;
        record.Promised = 0;
        record.AcceptedEpoch = Math.Max(0, server.DurableEpoch(EpochFiles.AcceptedName));
        record.CurrentEpoch = Math.Max(0, server.DurableEpoch(EpochFiles.CurrentName));
    }

    /// <summary>Checks what a loop iteration submits to the disk, before its packets are sent.</summary>
    public void Submitted(SimulatedServer server, ZabOutbox outbox)
    {
        Integrity.Submitted(server, outbox);
        OwnDiskRules.Submitted(server, outbox);
        for (int i = 0; i < outbox.Log.Entries.Count; i++)
        {
            Zxid zxid = outbox.Log.Entries[i].Zxid;
            ulong hash = ShadowLog.HashOf(outbox.Log[i]);
            if (!History.IsSuccessor(server.Shadow.Last, zxid))
                throw new ViolationException("Z8", $"{server} logs {zxid} out of order after {server.Shadow.Last}");
            Proposals.Logged(server, zxid, hash, outbox.Log[i]);
            server.Shadow.Add(new ShadowEntry(zxid, hash));
        }

        foreach (DiskCommand command in outbox.Disk)
        {
            if (command.Kind == DiskCommandKind.Truncate)
                server.Shadow.Cutting = command.Zxid;
            else if (command.Kind == DiskCommandKind.InstallSnapshot)
                server.Shadow.BeginInstallation(command.Zxid, FindLogWith(command.Zxid));
        }
    }

    private ShadowLog? FindLogWith(Zxid zxid) =>
        Array.Find(cluster.Servers, other => !other.Condition.IsForeign && other.Shadow.Knows(zxid))?.Shadow;

    /// <summary>Records that the log is durable up to a zxid.</summary>
    public void Persisted(SimulatedServer server, Zxid zxid)
    {
        if (server.Disk.HasFailedSync)
            throw new ViolationException("Z4", $"{server} keeps running after a failed fsync");
        server.Shadow.Persist(zxid);
    }

    public void EpochsSaved(SimulatedServer server) => CheckEpochs(server);

    /// <summary>
    /// Checks that a log truncation removes a committed entry only if a quorum still has that entry. A leader that does not know yet that
    /// its last proposals are committed can make a member truncate them, and then resends them.
    /// </summary>
    public void Truncated(SimulatedServer server, Zxid last)
    {
        ShadowLog shadow = server.Shadow;
        if (shadow.Base > last)
            throw new ViolationException("Z10", $"{server} truncates its log to {last}, which is older than its snapshot");
        ShadowEntry[] removed = [.. shadow.Entries.Skip(shadow.CountUpTo(last))];
        shadow.Truncate(last);
        shadow.Cutting = null;
        CheckRemoved(server, removed);
    }

    /// <summary>Checks the installation of a snapshot, which replaces the whole log.</summary>
    public void Installed(SimulatedServer server, Zxid last)
    {
        ShadowLog shadow = server.Shadow;
        ShadowEntry[] removed = [.. shadow.Entries.Skip(shadow.CountUpTo(last))];
        shadow.Install();
        Integrity.Replaced(server);
        CheckRemoved(server, removed);
    }

    private void CheckRemoved(SimulatedServer server, ShadowEntry[] removed)
    {
        foreach (ShadowEntry entry in removed)
        {
            if (cluster.Committed.Contains(entry) && !Members.IsOnQuorum(Members.Present, entry, 0))
                throw new ViolationException("Z10", $"{server} has lost {entry.Zxid}, which is committed and no longer durable on a quorum");
        }
    }

    public void AfterIteration(SimulatedServer server)
    {
        // Once a server has served clients from a tree, it may apply only committed entries to it, even after it stops serving.
        if (server.Replica!.IsServing || server.Record.Applied >= 0)
            cluster.Committed.Served(server);
        Memory?.AfterIteration(server);
        if (cluster.Plan.LocalSessions)
            SessionRules.CheckTables(server);
    }

    /// <summary>
    /// Checks a newly established leader, and records its history as committed. This cannot wait until the leader serves: if its history
    /// contains a reconfiguration, it may transfer leadership in the same event loop iteration. The checks must still know that the
    /// reconfiguration is committed, because later quorums no longer need the old members.
    /// </summary>
    public void Established(SimulatedServer server)
    {
        int epoch = server.Replica!.Ensemble!.Epochs.Accepted;
        if (server.Condition.IsForeign || server.HasLostData)
            throw new ViolationException(server.HasLostData ? "I4" : "I2", $"{server} leads with data that must not be used");
        server.Record.LedEpoch = epoch;
        server.Record.LeadsSince = cluster.Now;
        cluster.Trace.Add(cluster.Now, server.Sid, "established", epoch);
        Recovery.EndOutage();
        if (!_leaders.TryAdd(epoch, server.Sid))
            throw new ViolationException("Z1", $"{server}: epoch {epoch} already had leader {_leaders[epoch]}");
        if (server.DurableEpoch(EpochFiles.CurrentName) != epoch)
            throw new ViolationException("Z4", $"{server} leads epoch {epoch}, which is not durable on its own disk");
        cluster.Committed.Established(server, epoch);
    }

    private static void CheckEpochs(SimulatedServer server)
    {
        int accepted = server.DurableEpoch(EpochFiles.AcceptedName);
        int current = server.DurableEpoch(EpochFiles.CurrentName);
        ServerRecord record = server.Record;
        if (accepted < record.AcceptedEpoch || current < record.CurrentEpoch || current > accepted)
        {
            throw new ViolationException(
                "Z2", $"server {server.Sid} had epochs {record.AcceptedEpoch} and {record.CurrentEpoch}, but its disk has {accepted} and {current}");
        }

        record.AcceptedEpoch = accepted;
        record.CurrentEpoch = current;
    }
}
