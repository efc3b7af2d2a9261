using System.Buffers.Binary;
using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>
/// Sends a learner's requests to the leader, and matches committed transactions to them. A follower that is an observer master also relays
/// the requests of its observers.
/// </summary>
/// <remarks>
/// If the observer or the leader is an Apache server, the leader sees an observer's clients as the follower's clients, and cannot detect a
/// session that moves between them. So the follower itself blocks delayed requests from the session's old connection.
/// </remarks>
internal sealed class LearnerWritePath(ReplicaContext context, AppliedState applied, ServingState serving, ConnectionTable connections)
{
    private ForwardedRequests Forwarded => context.InFlight.Forwarded;

    public void Forward(in ClientWrite write, ReadOnlySpan<byte> record)
    {
        Debug.Assert(context.InFlight.Proposals.Count == 0, "A role either proposes or forwards.");
        if (write.Operation is QueueEntryOperation && !serving.OffersEntries)
            ForwardParents(write, record);
        if (write.Operation is CloseSessionOperation)
        {
            write.Link!.Session!.IsClosing = true;
            Forwarded.Add(write with { CloseCost = CloseSessionOperation.CostOf(write.Session, applied.State) }, record);
        }
        else
        {
            Forwarded.Add(write, record);
        }

        ClientLink? caller = write.Operation is CreateSessionOperation ? null : write.Link;
        Send(new ForwardedRequestHeader(write.Session, write.Xid, write.Operation.Code), record, caller);
    }

    /// <summary>Forwards a request with its caller's identities. <c>caller</c> is null for the server's own requests.</summary>
    public void Send(in ForwardedRequestHeader header, ReadOnlySpan<byte> record, ClientLink? caller)
    {
        bool isSent = context.Ensemble.TryForward(
            header, record, caller?.AuthIds, caller is null ? null : SessionOwners.AsOf(caller, applied));
        InvariantException.Require(isSent, "Clients are being served, but there is no leader to forward requests to.");
    }

    /// <summary>Pairs a committed transaction with the forwarded write that caused it, if there is one.</summary>
    public Proposal Match(in Transaction transaction) =>
        Forwarded.TryMatch(transaction, out ClientWrite write) || TrySkipTo(transaction, out write)
            ? new Proposal(transaction, write.Operation, write.Link, write.Xid, write.ReceivedAt, write.Rejection) { Audit = write.Audit }
            : new Proposal(transaction, OperationTable.ForTransaction(transaction.Record.Type), null, 0, context.Now);

    public void Relay(PeerLink observer, in QuorumPacketView packet)
    {
        var reader = new JuteReader(packet.Data);
        ForwardedRequestHeader header = ForwardedRequestHeader.Read(ref reader);
        bool isLate = packet.Zxid == QuorumPacketWriter.NoZxid
            && header.Type is not (OpCode.Sync or OpCode.CreateSession or OpCode.CloseSession)
            && context.InFlight.MovedWithin.TryGetValue(header.SessionId, out long sid) && sid != observer.Sid;

        // Two kinds of request must fail: one from a session's old connection, and one whose auth identities were too large to forward
        // (marked by type Auth). An Apache leader cannot detect the first and never answers the second, so send it a request that fails.
        if (!serving.Status.LeaderIsCoordination && (isLate || header.Type == OpCode.Auth))
            RelayAsFailure(observer, header);
        else
            context.Ensemble.RequireMaster().PassOn(observer, isLate ? SessionOwners.Left : packet.Zxid, packet.Data, packet.AuthInfo);
    }

    public void Relay(PeerLink observer, RevalidateRequest request)
    {
        if (connections.TryGet(request.SessionId, out ClientLink? link))
            connections.CloseMoved(link, Invariant($"observer {observer.Sid}"));
        NoteMove(request.SessionId, observer.Sid);
        context.Ensemble.RequireMaster().PassOn(observer, request);
    }

    public void NoteMove(long session, long sid)
    {
        if (context.Ensemble.ObserverMaster is not null)
            context.InFlight.MovedWithin[session] = sid;
    }

    /// <summary>Creates an entry's parents under a leader that ignores its record, so that no later caller passes it. They get no response.</summary>
    private void ForwardParents(in ClientWrite write, ReadOnlySpan<byte> record)
    {
        foreach (CreateRequest parent in QueueEntryOperation.ParentsOf(context.ReaderOf(record)))
        {
            using FrameBuffer body = new();
            var writer = new JuteWriter(body);
            parent.Write(ref writer);
            writer.Flush();
            Forwarded.Add(new(write.Session, QueueEntry.Xid, OperationTable.ForTransaction(OpCode.CreateContainer), Link: null, context.Now), body.WrittenSpan);
            Send(new ForwardedRequestHeader(write.Session, QueueEntry.Xid, OpCode.CreateContainer), body.WrittenSpan, write.Link);
        }
    }

    /// <summary>
    /// Checks whether a transaction belongs to a forwarded write other than the oldest. If so, the leader has dropped the writes before it.
    /// Their clients would wait forever, so they are disconnected.
    /// </summary>
    private bool TrySkipTo(in Transaction transaction, out ClientWrite write)
    {
        write = default;
        if (Forwarded.Count == 0 || !connections.TryGet(transaction.Header.SessionId, out _)
            || !Forwarded.TrySkipTo(transaction, out write, out IReadOnlyList<ClientWrite>? skipped))
        {
            return false;
        }

        foreach (ClientWrite dropped in skipped)
        {
            dropped.Audit?.Report(AuditResult.Invoked, context.Outbox);
            if (dropped.Link is { Stage: not LinkStage.Closed } link)
                connections.Close(link, CloseReason.OutcomeUnknown, TraceKind.Note, Invariant($"the leader did not answer request {dropped.Xid}"));
        }

        return true;
    }

    /// <summary>
    /// Forwards a delete of the empty path, which always fails, in place of an observer's request. The observer expects a transaction for
    /// each request, and only the leader can create one.
    /// </summary>
    private void RelayAsFailure(PeerLink observer, in ForwardedRequestHeader header)
    {
        Span<byte> request = stackalloc byte[ForwardedRequestHeader.Size + (2 * sizeof(int))];
        BinaryPrimitives.WriteInt64BigEndian(request, header.SessionId);
        BinaryPrimitives.WriteInt32BigEndian(request[8..], header.Cxid);
        BinaryPrimitives.WriteInt32BigEndian(request[12..], (int)OpCode.Delete);
        BinaryPrimitives.WriteInt32BigEndian(request[16..], 0);
        BinaryPrimitives.WriteInt32BigEndian(request[20..], -1);
        context.Ensemble.RequireMaster().PassOn(observer, QuorumPacketWriter.NoZxid, request, [0xFF, 0xFF, 0xFF, 0xFF]);
    }
}
