using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// Keeps each connection's requests in order. A request is answered immediately, is started as a write or a sync, or is queued after the
/// connection's requests in flight.
/// </summary>
/// <remarks>
/// Queued reads are answered when the write before them is applied. Reads beyond <see cref="ResponseBudget"/> are deferred to later event
/// loop iterations. The session's next write is not applied until they are answered, because they must not see its effect.
/// </remarks>
internal sealed class RequestDispatcher(
    ReplicaContext context, AppliedState applied, ServingState serving, ConnectionTable connections, ReplyWriter replies,
    SessionTracker sessions, WriteRouter writes, SyncTracker syncs)
{
    private readonly Authenticator _authenticator = new(context, connections, replies);
    private readonly Queue<ClientLink> _deferred = new();

    private enum StartOutcome
    {
        Started,
        MustWait,

        /// <summary>The request is answered like a read, for example because it is malformed.</summary>
        NeedsNoLeader,
    }

    /// <summary>Limits how many of one connection's queued reads are answered per event loop iteration; null for no limit.</summary>
    public IResponseBudget? ResponseBudget { get; set; }

    public bool HasDeferred => _deferred.Count > 0;

    public void Receive(ClientLink link, ReadOnlySpan<byte> frame)
    {
        if (frame.Length < RequestHeader.Size)
        {
            connections.CloseMalformed(link, $"a frame of {frame.Length} bytes is too short");
            return;
        }

        Debug.Assert(link.Stage == LinkStage.Serving, "Only an admitted connection sends requests.");

        // A closing session's requests are dropped. Its connection is closed when the close is committed.
        Session session = link.Session!;
        if (session.IsClosing)
            return;

        sessions.Touch(session);
        JuteReader reader = context.ReaderOf(frame);
        RequestHeader header = RequestHeader.Read(ref reader);
        if (!link.Identities.IsAdmitted && header.Type is not (OpCode.Auth or OpCode.Sasl))
        {
            _authenticator.RejectUnauthenticated(link, header.Xid);
            return;
        }

        switch (OperationTable.Find(header.Type))
        {
            case AuthOperation:
                _authenticator.AddCredentials(link, header.Xid, ref reader);
                break;
            case SaslOperation:
                _authenticator.ContinueSasl(link, header.Xid, ref reader);
                break;
            case WriteOperation or SyncOperation when serving.IsReadOnly && NeedsLeader(header.Type):
                RejectWrite(link, header, frame);
                break;
            case CloseSessionOperation when session.IsLocal:
                RespondInOrder(link, frame, isChange: true);
                break;
            case WriteOperation { SupportLevel: SupportLevel.Served } write:
                Write(link, header, write, ref reader, frame);
                break;
            case SyncOperation when !context.IsStandalone:
                Sync(link, header, frame);
                break;
            default:
                RespondInOrder(link, frame);
                break;
        }
    }

    /// <summary>Responds to an applied write, if its client is still connected.</summary>
    public void CompleteWrite(in Proposal proposal, in OperationResult result)
    {
        if (proposal.Link is not { Stage: LinkStage.Serving } link)
            return;

        link.Queue.CompleteWrite();
        ErrorCode error = result.Error == ErrorCode.Ok || proposal.Rejection == ErrorCode.Ok ? result.Error : proposal.Rejection;

        // As in Apache, close the connection instead of returning SessionMoved to the client.
        if (error == ErrorCode.SessionMoved)
            connections.CloseMoved(link);
        else
            replies.SendWrite(link, proposal, result, error);
    }

    public void CompleteSync(ClientLink link, in PendingSync sync)
    {
        link.Queue.CompleteSync();
        replies.SendSync(link, sync);
        ProcessQueued(link);
    }

    /// <summary>Answers the reads that earlier event loop iterations deferred, as far as <see cref="ResponseBudget"/> allows.</summary>
    public void ProcessDeferred()
    {
        for (int count = _deferred.Count; count > 0; count--)
        {
            ClientLink link = _deferred.Dequeue();
            link.HasDeferredReads = false;
            ProcessQueued(link);
        }
    }

    /// <summary>Answers a connection's queued requests, up to the next one that is in flight or has to keep waiting.</summary>
    public void ProcessQueued(ClientLink link)
    {
        while (link.Stage == LinkStage.Serving
            && link.Queue.TryPeekWaiting(out ReadOnlySpan<byte> frame, out long receivedAt, out ErrorCode rejection))
        {
            if (link.Queue.IsChangeNext && StartQueued(link, frame))
                return;
            if (link.Output.Length > context.Options.MaxQueuedOutputBytes)
            {
                connections.Close(link, CloseReason.RepliesPiledUp, TraceKind.ProtocolViolation,
                    $"{link.Output.Length} bytes of responses are unread, and more reads are queued after a write");
                return;
            }

            if (ResponseBudget is { } share && !share.TryTake(link, frame.Length))
            {
                if (!link.HasDeferredReads)
                    _deferred.Enqueue(link);
                link.HasDeferredReads = true;
                return;
            }

            // The request leaves the queue first, because its response can close the connection and clear the queue.
            byte[] buffer = link.Queue.RemoveWaiting();
            Respond(link, frame, receivedAt, rejection);
            BufferPool.Return(buffer);
        }
    }

    /// <summary>Whether a request needs a leader. A <c>check</c> request outside a multi does not, because it is always rejected.</summary>
    private static bool NeedsLeader(OpCode type) => type is OpCode.Sync or OpCode.Create or OpCode.Create2 or OpCode.CreateTtl
        or OpCode.CreateContainer or OpCode.Delete or OpCode.DeleteContainer or OpCode.SetData or OpCode.Reconfig or OpCode.SetAcl
        or OpCode.Multi;

    private void Write(ClientLink link, RequestHeader header, WriteOperation write, ref JuteReader reader, ReadOnlySpan<byte> frame)
    {
        if (serving.RefusesWrites && !TryAdmitDespiteFullDisk(link, write, reader))
            RejectWrite(link, header, frame);
        else if (!serving.CanAcceptWrites || link.Queue.HoldsWrites || writes.UpgradeEndsEpoch(link, header.Type, reader))
            Enqueue(link, frame, isChange: true);
        else if (writes.TryStart(link, header, write, ref reader, frame))
            link.Queue.AddWrite(frame.Length);
        else
            RespondInOrder(link, frame);
    }

    private bool TryAdmitDespiteFullDisk(ClientLink link, WriteOperation write, JuteReader reader) =>
        write is CloseSessionOperation || (serving.HasSpaceForSessions && QuorumProbe.TryAccept(link, write, reader, context.Now));

    private void Sync(ClientLink link, RequestHeader header, ReadOnlySpan<byte> frame)
    {
        if (!serving.CanAcceptWrites || link.Queue.HoldsSyncs)
            Enqueue(link, frame, isChange: true);
        else if (syncs.TryStart(link, header.Xid, frame[RequestHeader.Size..]))
            link.Queue.AddSync();
        else
            RespondInOrder(link, frame);
    }

    /// <summary>Starts the write or sync at the head of the queue and those after it, so that the writes share an fsync.</summary>
    /// <returns>True if the first request has started or must keep waiting. False if the caller must answer it like a read.</returns>
    private bool StartQueued(ClientLink link, ReadOnlySpan<byte> first)
    {
        StartOutcome outcome = Start(link, position: 0, first);
        if (outcome != StartOutcome.Started)
            return outcome == StartOutcome.MustWait;

        for (int position = 1; link.Queue.TryFindChange(ref position, out ReadOnlySpan<byte> frame); position++)
        {
            // The first request goes through the leader after this sync has arrived, so its completion proves all that the sync would.
            JuteReader reader = context.ReaderOf(frame);
            if (RequestHeader.Read(ref reader).Type == OpCode.Sync)
                link.Queue.TreatAsRead(position);
            else if (link.Queue.HasPendingSync || Start(link, position, frame) != StartOutcome.Started)
                break;
        }

        return true;
    }

    private StartOutcome Start(ClientLink link, int position, ReadOnlySpan<byte> frame)
    {
        if (!serving.CanAcceptWrites || link.Session!.IsClosing)
            return StartOutcome.MustWait;

        JuteReader reader = context.ReaderOf(frame);
        RequestHeader header = RequestHeader.Read(ref reader);
        switch (OperationTable.Find(header.Type))
        {
            case CloseSessionOperation when link.Session.IsLocal:
                return StartOutcome.NeedsNoLeader;
            case WriteOperation when writes.UpgradeEndsEpoch(link, header.Type, reader):
                return StartOutcome.MustWait;
            case WriteOperation write when writes.TryStart(link, header, write, ref reader, frame):
            case SyncOperation when syncs.TryStart(link, header.Xid, frame[RequestHeader.Size..]):
                link.Queue.BeginWaiting(position, isSync: header.Type == OpCode.Sync);
                return StartOutcome.Started;
            default:
                return StartOutcome.NeedsNoLeader;
        }
    }

    private void RejectWrite(ClientLink link, RequestHeader header, ReadOnlySpan<byte> frame)
    {
        context.Statistics.WritesRefused++;
        context.Audit(link, header.Type, frame)?.Report(AuditResult.Failure, context.Outbox);
        if (link.Queue.IsEmpty)
            replies.SendHeader(link, header, ErrorCode.NotReadOnly, context.Now);
        else
            Enqueue(link, frame[..RequestHeader.Size], isChange: false, ErrorCode.NotReadOnly);
    }

    private void RespondInOrder(ClientLink link, ReadOnlySpan<byte> frame, bool isChange = false)
    {
        if (link.Queue.IsEmpty)
            Respond(link, frame, context.Now, ErrorCode.Ok);
        else
            Enqueue(link, frame, isChange);
    }

    private void Enqueue(ClientLink link, ReadOnlySpan<byte> frame, bool isChange, ErrorCode rejection = ErrorCode.Ok)
    {
        long responseBytes = isChange ? 0 : ReplySize.Estimate(link, context.ReaderOf(frame), applied.State, link.Queue.RequestBytes) ?? 0;
        link.Queue.AddWaiting(frame, context.Now, rejection, isChange, responseBytes);
    }

    /// <summary>Answers a request that takes no zxid: a read, or a write that was rejected or is malformed.</summary>
    private void Respond(ClientLink link, ReadOnlySpan<byte> frame, long receivedAt, ErrorCode rejection)
    {
        JuteReader reader = context.ReaderOf(frame);
        RequestHeader header = RequestHeader.Read(ref reader);
        switch (OperationTable.Find(header.Type))
        {
            case not null when rejection != ErrorCode.Ok:
                replies.SendHeader(link, header, rejection, receivedAt);
                break;
            case CloseSessionOperation when link.Session!.IsLocal:
                replies.SendHeader(link, header, ErrorCode.Ok, receivedAt);
                sessions.Local.Close(link);
                break;
            case ReadOperation read:
                replies.SendRead(link, header, read, frame[RequestHeader.Size..], receivedAt);
                break;
            case { SupportLevel: SupportLevel.Served }:
                context.Audit(link, header.Type, frame)?.Report(AuditResult.Failure, context.Outbox);
                ErrorCode error = writes.IsTooLargeToForward(frame) ? ErrorCode.BadArguments : ErrorCode.MarshallingError;
                replies.SendHeader(link, header, error, receivedAt);
                break;
            case { SupportLevel: SupportLevel.Refused }:
                replies.SendHeader(link, header, ErrorCode.Unimplemented, receivedAt);
                break;
            default:
                replies.SendOutOfBand(link, new ReplyHeader(header.Xid, -1, ErrorCode.Unimplemented));
                connections.Close(
                    link, CloseReason.UnknownOperation, TraceKind.ProtocolViolation, Invariant($"unknown operation code {(int)header.Type}"));
                break;
        }
    }
}
