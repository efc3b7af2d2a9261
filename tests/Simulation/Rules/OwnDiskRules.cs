using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>The rules for a member whose tree is ahead of its own log: nothing else may be.</summary>
internal static class OwnDiskRules
{
    public static void SnapshotPublished(SimulatedServer server, Zxid zxid) => RequireDurable(server, zxid, "A1", "publishes a snapshot of");

    public static void Submitted(SimulatedServer server, ZabOutbox outbox)
    {
        if (!server.IsAheadOfDisk)
            return;

        ZabPeer peer = server.Replica!.Ensemble!;
        CommitRecord record = peer.Guard.Record;
        RequireDurable(server, record.Committed, "A2", "records the commit of");
        RequireDurable(server, record.MatchedAt, "A2", "records a matching digest at");
        RequireDurable(server, record.ChosenAt, "A2", "records the identity from");
        if (record.Gaps.FindSkip(Zxid.Create(server.Shadow.Durable.Epoch, uint.MaxValue)) is { } end)
            throw new ViolationException("A2", $"{server} records an epoch after {end}, which is not in its durable log");

        RequireDurable(server, peer.History.Base, "A3", "has evicted");
        foreach (TransferCommand command in outbox.Transfers)
        {
            if (command.Kind is TransferKind.LocateHistory or TransferKind.SendHistory)
                RequireDurable(server, command.UpTo, "A3", "reads its log files up to");
        }
    }

    private static void RequireDurable(SimulatedServer server, Zxid zxid, string rule, string action)
    {
        if (zxid > server.Shadow.Durable)
            throw new ViolationException(rule, $"{server} {action} {zxid}, which is not in its durable log");
    }
}
