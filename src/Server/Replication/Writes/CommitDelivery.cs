using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>Applies committed transactions in zxid order, within each loop iteration's budget, and answers the waiting syncs.</summary>
internal sealed class CommitDelivery(
    ReplicaContext context, AppliedState applied, Proposer proposer, LearnerWritePath learnerWrites, SyncResponder syncs,
    UnfinishedRequests unfinished, TransactionApplier applier)
{
    /// <summary>
    /// How many znodes one event loop iteration may visit to compute the usage of newly set quotas. The limit is checked only between
    /// transactions, so one large subtree can exceed it.
    /// </summary>
    private const int MaxWalk = 10_000;

    private readonly ZabPeer? _ensemble = context.Peer as ZabPeer;

    /// <summary>
    /// Whether committed transactions were left for the next loop iteration. The work is limited because each transaction can traverse a
    /// subtree and notify every client, and the runtime checks unread output only between iterations.
    /// </summary>
    public bool IsOverBudget { get; private set; }

    public void Deliver()
    {
        applied.State.Quotas.Walked = 0;
        IsOverBudget = false;
        long outputLimit = context.Options.MaxIterationOutputBytes;
        long outputAtStart = context.Statistics.OutputBytes;
        Zxid first = applied.LastProcessed;
        while (!IsOverBudget && !context.InFlight.IsBlockedByReads && context.Peer.TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> entry))
        {
            if (zxid > unfinished.CommittedUpTo)
                unfinished.Abandon();
            if (!proposer.TryTake(zxid, out Proposal proposal))
                proposal = learnerWrites.Match(TransactionCodec.Read(entry));
            InvariantException.Require(proposal.Transaction.Header.Zxid == zxid,
                "A history entry contains a transaction with a different zxid.");
            Debug.Assert(zxid <= context.Peer.LastCommitted, "Only committed transactions are applied.");
            _ensemble?.Guard.Delivered(applied.LastProcessed, zxid, proposal.Transaction.Header.Time);
            applier.Apply(proposal);
            if (context.Options.WriteDigests)
                _ensemble?.Digests.Applied(zxid, applied.State.Tree.Digest);
            syncs.RespondToReady();
            IsOverBudget = applied.State.Quotas.Walked > MaxWalk || context.Statistics.OutputBytes - outputAtStart > outputLimit;
        }

        if (applied.LastProcessed != first)
            DescribeTree();
        syncs.RespondToReady();
        if (applied.LastProcessed >= unfinished.CommittedUpTo)
            unfinished.Abandon();
    }

    /// <summary>Passes the ensemble's unique id, which is stored in the tree, and the tree's digest to the consensus protocol.</summary>
    public void DescribeTree()
    {
        _ensemble?.Guard.See(EnsembleIdentity.Recall(applied.State, applied.LastProcessed));
        if (context.Options.WriteDigests)
            _ensemble?.Digests.Applied(applied.LastProcessed, applied.State.Tree.Digest);
    }
}
