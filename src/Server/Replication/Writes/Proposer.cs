using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>A transaction that is not applied yet, and the request that caused it.</summary>
/// <param name="Operation">The requested operation, which determines the form of the response.</param>
/// <param name="Link">The connection that waits for the response; null if the request did not come from a client of this server.</param>
/// <param name="ReceivedAt">When the request arrived, in monotonic milliseconds.</param>
/// <param name="Rejection">Replaces the transaction's error in the response, unless it is <see cref="ErrorCode.Ok"/>.</param>
internal readonly record struct Proposal(
    Transaction Transaction, WriteOperation Operation, ClientLink? Link, int Xid, long ReceivedAt, ErrorCode Rejection = ErrorCode.Ok)
{
    /// <summary>The size of the log entry and the cost of a close, if this server proposed it for one of its own clients; otherwise 0.</summary>
    public long ClientBytes { get; init; }

    public AuditedWrite? Audit { get; init; }
}

/// <summary>Gives a validated change its zxid, appends it to the log, and remembers it until it is applied.</summary>
internal sealed class Proposer(ReplicaContext context, AppliedState applied)
{
    private readonly HandoverDetector? _handovers = context.IsStandalone ? new() : null;
    private PendingChanges _pending = NewPendingChanges(context, applied.State);

    public IdleParents IdleParents => _pending.Quotas.IdleParents;

    /// <summary>Begins the next transaction.</summary>
    /// <returns>The tree plus all proposed changes, to validate against.</returns>
    public PendingChanges Begin()
    {
        _pending.Begin(context.Peer.LastProposed.Next, context.Time.WallMilliseconds);
        return _pending;
    }

    /// <summary>Proposes a record that was prepared after <see cref="Begin"/> and did not come from a client of this server.</summary>
    public Zxid Propose(TransactionRecord record, long session = 0, int xid = 0) =>
        Propose(record, new ClientWrite(session, xid, OperationTable.ForTransaction(record.Type), Link: null, context.Now));

    /// <summary>Proposes a record that was prepared after <see cref="Begin"/>.</summary>
    public Zxid Propose(TransactionRecord record, in ClientWrite write)
    {
        if (_pending.Notices.Count > 0)
            TraceNotices();
        Zxid zxid = context.Peer.LastProposed.Next;
        Debug.Assert(_pending.Zxid == zxid, "A record is prepared for the zxid with which it is proposed.");
        var header = new TransactionHeader(write.Session, write.Xid, zxid, _pending.Time);

        // Apache records no digest with a failed request.
        ulong? digest = context.Options.WriteDigests && record is not ErrorTransaction ? _pending.Digest : null;
        var transaction = new Transaction(header, record, digest);

        LogBatch log = context.Outbox.Log;
        int offset = log.Bytes.Length;
        var writer = new JuteWriter(log.Bytes);
        TransactionCodec.Write(transaction, ref writer);
        writer.Flush();
        log.Entries.Add(new LogEntrySpan(zxid, offset, log.Bytes.Length - offset));
        context.Peer.Propose(zxid, log.Bytes.WrittenSpan[offset..]);
        context.Outbox.JoinsQueue = _handovers?.JoinsQueue(record, applied.State.Tree, context.Now) == true;
        long closeCost = record is CloseSessionTransaction ? CloseSessionOperation.CostOf(write.Session, applied.State) : 0;
        long clientBytes = write.Link is null ? 0 : log.Bytes.Length - offset + closeCost;
        context.InFlight.ProposedBytes += clientBytes;
        context.InFlight.Proposals.Enqueue(
            new Proposal(transaction, write.Operation, write.Link, write.Xid, write.ReceivedAt)
            {
                ClientBytes = clientBytes,
                Audit = write.Audit,
            });
        return zxid;
    }

    /// <summary>Takes the oldest proposal if it has this zxid. Returns false for an entry that another leader proposed.</summary>
    public bool TryTake(Zxid zxid, out Proposal proposal)
    {
        RequestsInFlight inFlight = context.InFlight;
        if (!inFlight.Proposals.TryPeek(out proposal) || proposal.Transaction.Header.Zxid != zxid)
            return false;

        inFlight.Proposals.Dequeue();
        inFlight.ProposedBytes -= proposal.ClientBytes;
        Debug.Assert(inFlight.Proposals.Count > 0 || inFlight.ProposedBytes == 0, "Only proposals count as proposed bytes.");
        _handovers?.Committed(proposal.Transaction.Record, context.Now);
        return true;
    }

    /// <summary>Discards the pending changes of the transactions that have now been applied to the tree.</summary>
    public void Settle() => _pending.Settle(applied.LastProcessed);

    /// <summary>Drops all pending changes, so that writes are validated against the current tree alone.</summary>
    public void Restart()
    {
        Debug.Assert(!context.InFlight.HasWrites, "The previous role's writes are abandoned first.");
        _pending = NewPendingChanges(context, applied.State);
    }

    private static PendingChanges NewPendingChanges(ReplicaContext context, CommittedState state) =>
        new(state.Tree, state.Quotas, context.Options.Rules)
        {
            MaxEphemeralBytes = context.Options.MaxEphemeralBytes,
            Budget = new EntryBudget(context.Options.MaxBufferBytes, (context.Peer as ZabPeer)?.SizeLimit),
            Growth = new GrowthGuard(state.Tree, context.Statistics.TreeLimit)
            {
                Rejected = () => context.Statistics.GrowthRejected++,
            },
            Ensemble = context.Peer is ZabPeer ensemble ? new LedEnsemble(ensemble) : null,
        };

    private void TraceNotices()
    {
        foreach (Notice notice in _pending.Notices)
        {
            TraceKind kind = notice.Kind switch
            {
                NoticeKind.QuotaExceeded => TraceKind.QuotaExceeded,
                NoticeKind.SequenceNearlyExhausted => TraceKind.SequenceNearlyExhausted,
                _ => TraceKind.SequenceExhausted,
            };
            context.Trace(kind, 0, notice.Text);
        }

        _pending.Notices.Clear();
    }

    /// <summary>The view of the ensemble against which a reconfig is validated.</summary>
    private sealed class LedEnsemble(ZabPeer peer) : ILedEnsemble
    {
        public QuorumConfiguration Committed => peer.Membership.Committed;

        public bool IsChanging => peer.Membership.Proposed is not null;

        public bool HasQuorumOf(QuorumConfiguration configuration) => peer.HasQuorumOf(configuration);

        public bool CanAllRead(QuorumConfiguration configuration) => peer.CanAllRead(configuration);
    }
}
