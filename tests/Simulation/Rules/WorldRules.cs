using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>
/// What may never be otherwise, checked after every step from outside: on disks, in trees and on the wires between servers. The names of the
/// rules are those of the list of invariants in docs/simulation.md.
/// </summary>
internal sealed partial class WorldRules(SimulatedWorld world)
{
    private readonly Dictionary<int, long> _leaders = [];
    private readonly HashSet<(long Sid, int Epoch)> _promises = [];

    /// <summary>What was proposed.</summary>
    public Proposals Proposals { get; } = new();

    /// <summary>Who belongs to the ensemble.</summary>
    public MemberHistory Members { get; } = new(world);

    /// <summary>The rules for a memory limit; null if the run has none.</summary>
    public MemoryRules? Memory { get; } = world.Plan.Memory is { } budget ? new MemoryRules(world, budget) : null;

    /// <summary>The rules for members with bad data.</summary>
    public IntegrityRules Integrity { get; } = new(world);

    /// <summary>Leaders that were established.</summary>
    public int Leaders => _leaders.Count;

    /// <summary>A server has started with this.</summary>
    public void Recovered(SimulatedServer server, ShadowLog.Recovered found, RecoveredState state, bool hasAcceptedLoss)
    {
        Integrity.StartedWithFiles(server, hasAcceptedLoss);
        if (hasAcceptedLoss)
        {
            server.Shadow.Truncate(state.LastZxid);
            server.Record.CurrentEpoch = state.LastZxid.Epoch;
        }

        if (server.HasPendingLog)
            throw new ViolationException("Z4", $"server {server.Sid} has started on a log that a loss of power may still cut");
        ShadowEntry[] before = server.Shadow.Installing is null ? [] : [.. server.Shadow.Entries];
        if (server.Shadow.Resolve(found) is { } wrong)
            throw new ViolationException("D1", $"server {server.Sid} has started with another history than it wrote: {wrong}");
        if (state.LastZxid != server.Shadow.Last)
            throw new ViolationException("D2", $"server {server.Sid} has a tree of {state.LastZxid} and a log up to {server.Shadow.Last}");
        if (state.DigestMismatches > 0 && !world.Plan.Besides.Diverges)
            throw new ViolationException("Z11", $"server {server.Sid} has started with a tree whose digest is not that of its log");

        CheckRemoved(server, [.. before.Where(entry => entry.Zxid > server.Shadow.Last)]);
        CheckEpochs(server);
    }

    /// <summary>A server has started without using its snapshots and logs. It keeps its epochs.</summary>
    public void StartedWithoutFiles(SimulatedServer server, string reason)
    {
        Integrity.StartedWithoutFiles(server, reason);
        CheckEpochs(server);
    }

    /// <summary>A server has another disk from now on: what it has promised is forgotten with the old one.</summary>
    public void DiskExchanged(SimulatedServer server)
    {
        _promises.RemoveWhere(promise => promise.Sid == server.Sid);
        ServerRecord record = server.Record;
        record.Promised = 0;
        record.AcceptedEpoch = Math.Max(0, server.DurableEpoch(EpochFiles.AcceptedName));
        record.CurrentEpoch = Math.Max(0, server.DurableEpoch(EpochFiles.CurrentName));
    }

    /// <summary>A turn hands this to the disk, before anything of it goes to a link.</summary>
    public void Submitted(SimulatedServer server, ZabOutbox outbox)
    {
        Integrity.Submitted(server, outbox);
        for (int i = 0; i < outbox.Log.Entries.Count; i++)
        {
            Zxid zxid = outbox.Log.Entries[i].Zxid;
            ulong hash = ShadowLog.HashOf(outbox.Log[i]);
            if (!History.IsSuccessor(server.Shadow.Last, zxid))
                throw new ViolationException("Z8", $"{server} logs {zxid} behind {server.Shadow.Last}");
            Proposals.Logged(server, zxid, hash, outbox.Log[i]);
            server.Shadow.Add(new ShadowEntry(zxid, hash));
        }

        foreach (DiskOrder order in outbox.Disk)
        {
            if (order.Kind == DiskOrderKind.Truncate)
                server.Shadow.Cutting = order.Zxid;
            else if (order.Kind == DiskOrderKind.InstallSnapshot)
                server.Shadow.BeginInstallation(order.Zxid, FindLogWith(order.Zxid));
        }
    }

    private ShadowLog? FindLogWith(Zxid zxid) =>
        Array.Find(world.Servers, other => !other.Condition.IsStranger && other.Shadow.Knows(zxid))?.Shadow;

    /// <summary>The disk says that everything up to an entry is durable.</summary>
    public void Persisted(SimulatedServer server, Zxid zxid)
    {
        if (server.Disk.HasFailedSync)
            throw new ViolationException("Z4", $"{server} goes on, though a sync of its disk has failed");
        server.Shadow.Persist(zxid);
    }

    /// <summary>The disk says that epochs are durable.</summary>
    public void EpochsSaved(SimulatedServer server) => CheckEpochs(server);

    /// <summary>
    /// The log was cut. What is committed may go only where it is not needed: a leader that does not know yet that its last proposals are
    /// committed has a member cut them, and sends them again.
    /// </summary>
    public void Truncated(SimulatedServer server, Zxid last)
    {
        ShadowLog shadow = server.Shadow;
        if (shadow.Base > last)
            throw new ViolationException("Z10", $"{server} cuts behind {last}, below the snapshot that it has");
        ShadowEntry[] removed = [.. shadow.Entries.Skip(shadow.CountUpTo(last))];
        shadow.Truncate(last);
        shadow.Cutting = null;
        CheckRemoved(server, removed);
    }

    /// <summary>A snapshot took the place of everything.</summary>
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
            if (world.Committed.Contains(entry) && !Members.IsOnQuorum(Members.Present, entry, 0))
                throw new ViolationException("Z10", $"{server} has lost {entry.Zxid}, which is committed and on no quorum of disks any more");
        }
    }

    /// <summary>A turn is over.</summary>
    public void AfterTurn(SimulatedServer server)
    {
        // Whoever has served goes on with what is committed, whatever it is at present.
        if (server.Replica!.IsServing || server.Record.Applied >= 0)
            world.Committed.Served(server);
        Memory?.AfterTurn(server);
    }

    /// <summary>
    /// A leader was established: what it began with is committed from now on. It may hand over in the same turn, if a change of members in that
    /// history wants it; then nobody sees it lead, and no later quorum needs old members.
    /// </summary>
    public void Established(SimulatedServer server)
    {
        int epoch = server.Replica!.Ensemble!.Epochs.Accepted;
        if (server.Condition.IsStranger || server.HasLostData)
            throw new ViolationException(server.HasLostData ? "I4" : "I2", $"{server} leads with data that must not be used");
        server.Record.LedEpoch = epoch;
        server.Record.LeadsSince = world.Now;
        world.Trace.Add(world.Now, server.Sid, "established", epoch);
        EndOutage();
        if (!_leaders.TryAdd(epoch, server.Sid))
            throw new ViolationException("Z1", $"{server}: epoch {epoch} had leader {_leaders[epoch]}");
        if (server.DurableEpoch(EpochFiles.CurrentName) != epoch)
            throw new ViolationException("Z4", $"{server} leads epoch {epoch}, which is not durable on its own disk");
        world.Committed.Established(server, epoch);
    }

    private static void CheckEpochs(SimulatedServer server)
    {
        int accepted = server.DurableEpoch(EpochFiles.AcceptedName);
        int current = server.DurableEpoch(EpochFiles.CurrentName);
        ServerRecord record = server.Record;
        if (accepted < record.AcceptedEpoch || current < record.CurrentEpoch || current > accepted)
        {
            throw new ViolationException(
                "Z2", $"server {server.Sid} had epochs {record.AcceptedEpoch} and {record.CurrentEpoch}, its disk has {accepted} and {current}");
        }

        record.AcceptedEpoch = accepted;
        record.CurrentEpoch = current;
    }
}
