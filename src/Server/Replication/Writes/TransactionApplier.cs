using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Tree;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>Applies one committed transaction: changes the tree, then notifies watchers, then responds to the client.</summary>
internal sealed class TransactionApplier(
    ReplicaContext context, AppliedState applied, ConnectionTable connections, ReplyWriter replies, LocalSessionTracker local,
    Proposer proposer, HandshakeHandler handshakes, RequestDispatcher dispatcher)
{
    public void Apply(in Proposal proposal)
    {
        Transaction transaction = proposal.Transaction;
        if (transaction.Record is CloseSessionTransaction)
            ReportEnd(proposal.Link, transaction.Header.SessionId);
        replies.BeginEvents(transaction.Record);
        OperationResult result = applied.Apply(transaction);
        replies.EndEvents();
        proposal.Audit?.Report(transaction.Record, result.Error, context.Outbox);
        context.Statistics.Propagation.Add(context.Time.WallMilliseconds - transaction.Header.Time);
        context.Statistics.Namespaces?.AddWrite(transaction.Record);
        if (!context.IsStandalone)
            CheckDigest(transaction);
        proposer.Settle();

        long session = transaction.Header.SessionId;
        if (transaction.Record is CreateSessionTransaction)
        {
            handshakes.SessionOpened(proposal);
            return;
        }

        dispatcher.CompleteWrite(proposal, result);
        if (transaction.Record is CloseSessionTransaction)
            SessionEnded(proposal.Link, session);
        else if (proposal.Link is { } link)
            dispatcher.ProcessQueued(link);
        else
            DetectMove(transaction);
    }

    /// <summary>Reports a session's end. Call it before the close is applied, while the session's ephemerals still exist.</summary>
    private void ReportEnd(ClientLink? closer, long id)
    {
        // A client's close request can arrive after its session has expired. Do not report the session's end a second time.
        if (closer is not null && applied.State.Sessions.TryGet(id, out _))
            context.Outbox.ClosedSessions.Add(ClosedSession.By(closer));
        if (!context.Options.Audits)
            return;

        var deletion = new AuditRecord(AuditOperation.EphemeralDeletion, AuditResult.Success) { Session = id };
        foreach (Znode znode in applied.State.Tree.Indexes.EphemeralsOf(id))
            context.Outbox.Audit.Add(deletion with { Path = znode.Path });
    }

    private void SessionEnded(ClientLink? closer, long id)
    {
        context.InFlight.SessionEnded(id);
        local.GlobalSessionEnded(id);
        context.Trace(TraceKind.SessionClosed, id, closer is null ? "by the server" : "by its client");
        if (connections.TryGet(id, out ClientLink? link))
            connections.Close(link, ReferenceEquals(link, closer) ? CloseReason.SessionClosed : CloseReason.SessionExpired);
    }

    /// <summary>
    /// Marks a connection as stale if its session has a transaction that this connection did not request. The session must then have moved
    /// to another server, because the writes of any earlier connection were applied before this one was admitted. A failed request is
    /// ignored, because it may be a delayed request from an earlier connection.
    /// </summary>
    private void DetectMove(in Transaction transaction)
    {
        if (transaction is { Record: ErrorTransaction, Header.Cxid: not SessionOwners.MoveXid } or { Header.Cxid: QueueEntry.Xid })
            return;
        if (connections.TryGet(transaction.Header.SessionId, out ClientLink? link)
            && link is { Stage: LinkStage.Serving, Session.IsLocal: false })
        {
            link.MarkMoved();
        }
    }

    /// <summary>
    /// Compares the digest recorded in a transaction with the tree's. A mismatch means a damaged tree, and makes the leader compare the
    /// trees of all members. Apache leaders sometimes record wrong digests, so a mismatch is only logged unless the transaction comes from
    /// the current leader and that leader is a Coordination server.
    /// </summary>
    private void CheckDigest(in Transaction transaction)
    {
        if (transaction.Digest is not { } digest)
            return;

        Zxid zxid = transaction.Header.Zxid;
        if (digest == applied.State.Tree.Digest)
        {
            context.Ensemble.Guard.MatchedAt = zxid;
            return;
        }

        context.Statistics.DigestMismatches++;
        string detail = $"after {zxid} the tree's digest is {applied.State.Tree.Digest:x}, but the transaction records {digest:x}";
        context.Trace(TraceKind.DigestMismatch, zxid.Value, detail);
        if (context.Ensemble.Status is not { IsEstablished: true, LeaderIsCoordination: true } status || zxid.Epoch != status.Epoch)
            return;

        if (context.Options.StopOnDigestMismatch)
            throw new InvariantException($"The local tree differs from the leader's: {detail}.");
        context.Ensemble.Digests.Mismatch();
    }
}
