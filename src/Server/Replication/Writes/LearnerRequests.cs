using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>Handles the client requests that learners forward to the leader: writes, syncs and session validations.</summary>
internal sealed class LearnerRequests(
    ReplicaContext context, AppliedState applied, ServingState serving, SessionTracker sessions, SessionOwners owners, Proposer proposer,
    SyncTracker syncs)
{
    /// <summary>Pending session validations, ordered by the zxid that must be applied before each is answered.</summary>
    private readonly PriorityQueue<(PeerLink Learner, RevalidateRequest Request), Zxid> _revalidations = new();

    /// <summary>Requests that arrived while the leader could not propose, as during a leadership transfer.</summary>
    private readonly Queue<HeldBack> _heldBack = new();

    private long _heldBackBytes;

    /// <summary>The number of sessions, over all learners, whose auth identities the leader has cached.</summary>
    public int KnownCallers => context.InFlight.Relays.Sum(static relay => relay.Count);

    private bool MayTakeNow => serving.MayPropose && _heldBack.Count == 0;

    public void Receive(PeerLink learner, in QuorumPacketView packet)
    {
        if (MayTakeNow)
            Take(learner, packet.Zxid, packet.Data, packet.AuthInfo);
        else
            HoldBack(new HeldBack(learner, packet.Zxid, ByteArrays.Copy(packet.Data), packet.AuthInfo.ToArray()), packet.Length);
    }

    /// <summary>Handles a learner's query whether a reconnecting client may resume its session.</summary>
    public void Revalidate(PeerLink learner, RevalidateRequest request)
    {
        if (MayTakeNow)
        {
            Take(learner, request);
            return;
        }

        // The session must not expire while the query waits.
        if (serving.IsLeading)
            sessions.TouchRemote(request.SessionId, request.TimeoutMilliseconds);
        HoldBack(new HeldBack(learner, default, [], [], request), RevalidateRequest.Size);
    }

    public void RespondToRevalidations()
    {
        while (serving.IsLeading && _revalidations.TryPeek(out (PeerLink Learner, RevalidateRequest Request) next, out Zxid until)
            && (until <= applied.LastProcessed || context.InFlight.Proposals.Count == 0))
        {
            _revalidations.Dequeue();
            if (applied.TryGetLiveSession(next.Request.SessionId, out _))
                context.Ensemble.Outbox.RespondToRevalidation(next.Learner, new RevalidateResponse(next.Request.SessionId, IsValid: true));
            else
                syncs.ConfirmLeader(new SessionQuery(next.Request, Link: null, Password: null, next.Learner));
        }
    }

    /// <summary>Answers a learner's query about an unknown session, now that a quorum has confirmed that this server still leads.</summary>
    public void LeaderConfirmed(PeerLink learner, RevalidateRequest request)
    {
        if (!serving.IsLeading)
            return;

        if (applied.TryGetLiveSession(request.SessionId, out _))
            Revalidate(learner, request);
        else
            context.Ensemble.Outbox.RespondToRevalidation(learner, new RevalidateResponse(request.SessionId, IsValid: false));
    }

    public void TakeHeldBack()
    {
        while (_heldBack.Count > 0 && serving.MayPropose)
        {
            HeldBack held = _heldBack.Dequeue();
            if (held.Learner.Close != LinkCloseReason.None)
                continue;

            // An Apache learner needs its replies in request order, so queue the request again if that learner has a pending sync.
            if (held.Revalidation is { } request)
            {
                if (held.Learner.Learner?.TryHold(request) != true)
                    Take(held.Learner, request);
            }
            else if (held.Learner.Learner?.TryHold(held.Data, held.Identities) != true)
            {
                Take(held.Learner, held.AsOf, held.Data, held.Identities);
            }
        }

        if (_heldBack.Count == 0)
            _heldBackBytes = 0;
    }

    /// <summary>
    /// Drops all waiting requests. Call it as soon as this server stops leading. If it is elected again, learners can send new requests
    /// while it is still applying the previous epoch's transactions.
    /// </summary>
    public void DropWaiting()
    {
        _revalidations.Clear();
        _heldBack.Clear();
        _heldBackBytes = 0;
    }

    public void LearnerLost(PeerLink learner)
    {
        if (learner.Relay is LearnerRelay relay)
            context.InFlight.Relays.Remove(relay);
    }

    private void HoldBack(in HeldBack request, int length)
    {
        _heldBackBytes += length;
        if (_heldBackBytes <= context.Ensemble.Options.MaxHeldBytes)
        {
            _heldBack.Enqueue(request);
            return;
        }

        context.Ensemble.DisconnectLearner(
            request.Learner, Invariant($"{_heldBackBytes} bytes of requests are queued during a leadership transfer, which exceeds the limit"));
    }

    /// <summary>
    /// Records that a session has moved to the learner. The answer is delayed until the session's earlier writes are applied. Otherwise the
    /// client could conclude that they failed and repeat them.
    /// </summary>
    private void Take(PeerLink learner, RevalidateRequest request)
    {
        sessions.TouchRemote(request.SessionId, request.TimeoutMilliseconds);
        _revalidations.Enqueue((learner, request), owners.Move(request.SessionId, learner.Sid));
    }

    private void Take(PeerLink learner, Zxid asOf, ReadOnlySpan<byte> data, ReadOnlySpan<byte> identities)
    {
        JuteReader reader = context.ReaderOf(data);
        ForwardedRequestHeader header = ForwardedRequestHeader.Read(ref reader);
        if (applied.State.Sessions.TryGet(header.SessionId, out Session? session) && !session.IsClosing)
            sessions.Touch(session);
        if (header.Type == OpCode.Sync)
        {
            syncs.StartFor(learner);
            return;
        }

        TransactionRecord record = Prepare(learner, asOf, header, data, ref reader, identities);
        if (record is CreateSessionTransaction)
            owners.OpeningProposed(header.SessionId, learner.Sid);
        if (record is CloseSessionTransaction && session is not null)
            sessions.MarkClosing(session);
        proposer.Propose(record, header.SessionId, header.Cxid);
    }

    /// <summary>Builds the transaction for a forwarded write. Even an invalid write gets one, because the learner waits for it.</summary>
    private TransactionRecord Prepare(
        PeerLink learner, Zxid asOf, in ForwardedRequestHeader header, ReadOnlySpan<byte> data, ref JuteReader reader, ReadOnlySpan<byte> identities)
    {
        PendingChanges pending = proposer.Begin();

        // A request whose auth identities were too large to forward arrives with its type replaced by Auth.
        if (header.Type == OpCode.Auth)
            return new ErrorTransaction(ErrorCode.AuthFailed);

        // A check outside a multi is rejected here too, because Apache servers could not read its transaction.
        if (OperationTable.Find(header.Type) is not WriteOperation operation
            || (operation.SupportLevel != SupportLevel.Served && operation is not CreateSessionOperation))
        {
            return new ErrorTransaction(ErrorCode.Unimplemented);
        }

        if (owners.Check(header.SessionId, learner.Sid, asOf, operation) is not ErrorCode.Ok and var error)
            return new ErrorTransaction(error);
        if (serving.RefusesWrites && operation is not (CreateSessionOperation or CloseSessionOperation)
            && !QuorumProbe.Matches(operation, reader))
        {
            return new ErrorTransaction(ErrorCode.NotReadOnly);
        }

        // An older learner could not answer a create from a multi.
        if (learner.Learner?.SharedVersion >= LearnerInfo.QueueEntryVersion)
            operation = QueueEntryOperation.Choose(operation, data);
        try
        {
            return operation.Prepare(ref reader, pending, CallerOf(learner, header.SessionId, identities));
        }
        catch (JuteFormatException)
        {
            return new ErrorTransaction(ErrorCode.MarshallingError);
        }
    }

    private LearnerCaller CallerOf(PeerLink learner, long session, ReadOnlySpan<byte> identities)
    {
        if (learner.Relay is not LearnerRelay relay)
        {
            learner.Relay = relay = new LearnerRelay();
            context.InFlight.Relays.Add(relay);
        }

        bool isGlobal = owners.IsGlobal(session);
        LearnerCaller caller = relay.CallerOf(session, identities, context.Options.Access, isKept: isGlobal);
        caller.OwnershipError = isGlobal ? ErrorCode.Ok : ErrorCode.SessionExpired;
        return caller;
    }

    private readonly record struct HeldBack(
        PeerLink Learner, Zxid AsOf, byte[] Data, byte[] Identities, RevalidateRequest? Revalidation = null);
}
