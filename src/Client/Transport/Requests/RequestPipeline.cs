using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>The effect of a response on the connection and the session.</summary>
internal enum ReplyOutcome
{
    /// <summary>The response affects neither the connection nor the session.</summary>
    Handled,

    /// <summary>The response does not match the oldest request, so the connection cannot be trusted.</summary>
    Unexpected,

    SessionExpired,

    /// <summary>The server requires an identity that this client does not have.</summary>
    AuthenticationRequired,

    /// <summary>The server confirmed the client's request to close the session.</summary>
    SessionClosed,
}

/// <summary>
/// Queues requests, sends them and matches their responses. Requests keep the order of their calls, even across reconnects. Requires the
/// I/O lock.
/// </summary>
internal sealed class RequestPipeline(
    CoordinationOptions options, ClientSession session, SessionPublisher publisher, CompletionDispatcher completions, ILogger log)
{
    private readonly PendingRequests _pending = new();
    private readonly OperationSupport _support = new();
    private Queue<PendingRequest> _queued = new();
    private StatRequest? _firstRead;

    /// <summary>Whether the server of the latest connection offers <see cref="QueueEntry"/>. Any thread may read it.</summary>
    public bool IsOfferedEntries { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public WatchRegistry Watches { get; } = new();

    public int InFlight => _pending.Count;

    /// <inheritdoc cref="PendingRequests.IsSingleRead"/>
    public bool IsSingleRead => _pending.IsSingleRead;

    public bool AwaitsResponse => _pending.Count > 0 || _pending.HasPings;

    public bool HasQueued => _queued.Count > 0;

    /// <summary>The time at which the oldest queued request fails if there is still no connection.</summary>
    public TimeSpan? FirstTimeout => _queued.TryPeek(out PendingRequest? first) ? first.SendDeadline : null;

    /// <summary>A zxid that is lower than that of any write that the client sends from now on.</summary>
    private long KnownZxid => Math.Max(session.Seen.LastZxid, _pending.LastPingZxid);

    public void Enqueue(PendingRequest request) => _queued.Enqueue(request);

    /// <summary>Writes queued requests until the connection's output buffer is full, and a heartbeat if one is due.</summary>
    public void WriteDue(ServerConnection connection, TimeSpan now)
    {
        while (connection is { HasSpace: true, IsRetiring: false, IsServerStopping: false } && _queued.TryPeek(out PendingRequest? request))
        {
            if (AwaitsFirstZxid(request, connection, now))
                break;

            // Later calls wait for the verdict too, so that they keep their order.
            ResendVerdict verdict = VerdictOn(request, connection, now);
            if (verdict == ResendVerdict.Checking)
                break;

            _queued.Dequeue();
            if (request.IsAbandoned)
                continue;

            try
            {
                foreach (PendingRequest create in !IsOfferedEntries && request is QueueEntryCall entry ? entry.ParentCreates() : [])
                    Write(connection, create, now);
                if (verdict == ResendVerdict.NotApplied)
                    Write(connection, request, now);
                else
                    FailUnsent(request, "It was not resent, because it could have taken effect twice or after a later write.");
            }
            catch (Exception e)
            {
                // The request is neither queued nor in flight, so nothing else would complete it.
                FailUnsent(request, $"The request could not be sent: {e.Message}");
                throw;
            }
        }

        switch (session.DueHeartbeat(now))
        {
            case Heartbeat.Quorum:
                Write(connection, InternalRequests.QuorumProbe(), now);
                session.ProbeSent(now);
                break;
            case Heartbeat.Ping:
                WritePing(connection, now);
                break;
        }
    }

    public ConnectResponse ReadHandshake(ref JuteReader reader)
    {
        ConnectResponse response = ConnectResponse.Read(ref reader);
        IsOfferedEntries = reader.Remaining > 0 && reader.ReadBoolean();
        return response;
    }

    public bool TryTakeEntryNotice(ReadOnlySpan<byte> frame)
    {
        if (QueueEntry.ReadNotice(frame) is not { } isOffered)
            return false;

        IsOfferedEntries = isOffered;
        return true;
    }

    public void WritePing(ServerConnection connection, TimeSpan now)
    {
        connection.Write(new RequestHeader(WellKnownXid.Ping, OpCode.Ping), default(EmptyRecord));
        _pending.AddPing(now);
        session.Sent(needsQuorum: false, now);
    }

    public void RestoreWatches(ServerConnection connection, TimeSpan now)
    {
        if (Watches.WantsSiblings)
            Write(connection, InternalRequests.AskForSiblings(), now);
        if (Watches.Count > RejectedWatches.Guaranteed)
            Write(connection, InternalRequests.AcceptRejectedWatches(), now);
        foreach (SetWatches2 batch in Watches.Batches(session.Seen.LastZxid))
            Write(connection, InternalRequests.SetWatches(batch), now);
    }

    /// <summary>Writes a request immediately, ahead of the queue.</summary>
    public void Write(ServerConnection connection, PendingRequest request, TimeSpan now)
    {
        request.BeforeSend(Watches);
        if (_support.IsMissing(request.Requires, now))
        {
            RejectUnsupported(request);
            return;
        }

        request.Xid = _pending.NextXid();
        int mark = connection.Output.BeginFrame();
        var writer = new JuteWriter(connection.Output);
        new RequestHeader(request.Xid, request.Type).Write(ref writer);
        request.WriteBody(ref writer);
        writer.Flush();
        int length = connection.Output.Length - mark - sizeof(int);
        if (length > options.MaxRequestSize && request is IAwaited)
        {
            // An oversized request would make the server close the connection and fail all other calls. Internal requests are always short.
            connection.Output.Truncate(mark);
            completions.Fail(
                request, RequestFailure.TooLarge, Invariant($"Its size of {length} bytes exceeds MaxRequestSize ({options.MaxRequestSize}). ")
                + "Send less data, or increase both MaxRequestSize and the servers' jute.maxbuffer.");
            return;
        }

        connection.Output.EndFrame(mark);
        request.SessionId = session.Id;
        if (request.NeedsQuorum && request is IVersionedWrite write)
            (write.SeenAtSend, write.Verdict) = ((publisher.HistoryResets, KnownZxid), ResendVerdict.Unchecked);
        _pending.Add(request, now);
        session.Sent(request.NeedsQuorum, now);
    }

    /// <summary>Handles a watch event, a member's heartbeat, or the response to a ping or a request.</summary>
    /// <exception cref="JuteFormatException">The body is malformed.</exception>
    public ReplyOutcome HandleReply(ServerConnection connection, in ReplyHeader header, ref JuteReader reader, TimeSpan now)
    {
        switch (header.Xid)
        {
            case WellKnownXid.Notification:
                HandleEvent(header.Zxid, ref reader);
                return ReplyOutcome.Handled;
            case MemberHeartbeats.Xid:
                connection.Heartbeat = MemberHeartbeat.Read(ref reader, now);
                return ReplyOutcome.Handled;
            case WellKnownXid.Ping:
                if (!_pending.TryTakePing(out TimeSpan sentAt))
                    return ReplyOutcome.Unexpected;
                _pending.LastPingZxid = header.Zxid;
                session.PingAnswered(sentAt, now);
                return ReplyOutcome.Handled;
        }

        // Apache rejects an unknown operation immediately, ahead of earlier responses, and closes the connection. A waiting caller gets the
        // error. A watch removal has no caller to report to, so the client logs why it lost the connection.
        if (header.Error == ErrorCode.Unimplemented
            && _pending.MoveToFront(header.Xid) is { Type: OpCode.Create2 or OpCode.RemoveWatches } unknown)
        {
            log.ServerTooOld(connection.EndPoint.ToString(), unknown.Type, ServerErrors.OldestServer);
        }

        // A read-only Apache server also rejects a write ahead of earlier responses, but keeps the connection.
        if (header.Error == ErrorCode.NotReadOnly && session.IsReadOnly && !_pending.TryPeek(header.Xid, out _))
            _pending.MoveToFront(header.Xid);

        return _pending.TryPeek(header.Xid, out PendingRequest? request) ? Complete(request, header, ref reader, now) : ReplyOutcome.Unexpected;
    }

    /// <summary>Returns why the server closed an established connection. Some servers do that in response to an unknown operation.</summary>
    public string ExplainClose(ServerConnection connection, TimeSpan now)
    {
        if (_support.Closed(_pending.InFlight, now) is not { } suspicion)
            return connection.Failure;

        if (suspicion.IsNewlyMissing)
            log.OperationMissing(connection.EndPoint.ToString(), suspicion.Operation, suspicion.Closes);
        return $"{connection.Failure.TrimEnd('.')} (the server may not support {suspicion.Operation}, which it has never answered)";
    }

    /// <summary>Handles a lost connection. Requests that may be resent return to the front of the queue, and the others fail.</summary>
    public void Suspend(string reason)
    {
        var kept = new Queue<PendingRequest>();

        // A caller can cancel at any moment, so this is decided once. A write that is canceled after that stays in the queue, and is checked.
        (PendingRequest Request, bool MayResend)[] interrupted = Array.ConvertAll(_pending.Break(), request => (request, MayResend(request)));

        // A write is not resent if a later one may have been applied. ResendCheck can rule that out only for a versioned write.
        int lastWrite = Array.FindLastIndex(interrupted, static entry => entry.Request.IsCallersWrite);
        int lastUncheckable = Array.FindLastIndex(interrupted, static entry => entry.Request.IsCallersWrite && entry is not (IVersionedWrite, true));
        foreach ((int index, (PendingRequest request, bool mayResend)) in interrupted.Index())
        {
            if (request is IVersionedWrite write)
                write.MayBeOvertaken = index < lastUncheckable;
            bool isOutOfOrder = request is { NeedsQuorum: true } and not IVersionedWrite && index < lastWrite;
            if (mayResend && !isOutOfOrder)
                kept.Enqueue(request);
            else if (!request.IsAbandoned)
                FailInterrupted(request, reason);
        }

        foreach (PendingRequest request in _queued)
            kept.Enqueue(request);
        _queued = kept;
        _firstRead = null;
        Watches.Suspended();
    }

    /// <summary>Fails the requests on a connection that will not be used again.</summary>
    public void FailInFlight(string reason)
    {
        foreach (PendingRequest request in _pending.Break())
            FailInterrupted(request, reason);
    }

    /// <summary>Forgets the requests in flight. No caller may be awaiting them.</summary>
    public void DiscardInFlight() => _pending.Break();

    /// <summary>Fails the requests that have waited too long for a connection. The queue is in call order, so they are at its front.</summary>
    public void FailOverdue(ConnectFailures failures, TimeSpan now)
    {
        while (_queued.TryPeek(out PendingRequest? request) && (request.IsAbandoned || now >= request.SendDeadline))
        {
            _queued.Dequeue();

            // Skip an abandoned request, because its cancellation callback completes it.
            if (!request.IsAbandoned)
                FailUnsent(request, failures.Describe());
        }
    }

    public void FailAll(string? authenticationFailure)
    {
        RequestFailure failure = authenticationFailure is null ? RequestFailure.Closed : RequestFailure.AuthenticationFailed;
        foreach (PendingRequest request in _pending.Break().Concat(_queued))
            completions.Fail(request, failure, authenticationFailure ?? "");
        _queued.Clear();
    }

    private bool MayResend(PendingRequest request) =>
        request is { IsAbandoned: false, DisconnectRule: DisconnectRule.Resend } && request.TimesSent < options.MaxSendAttempts;

    /// <summary>
    /// Returns whether a versioned write must wait for a read, and sends that read. Without the zxid of an earlier response,
    /// <see cref="ResendCheck"/> could not prove that a znode is older than the write.
    /// </summary>
    private bool AwaitsFirstZxid(PendingRequest request, ServerConnection connection, TimeSpan now)
    {
        if (KnownZxid > 0 || request is not IVersionedWrite write || request.TimesSent > 0 || !MayResend(request))
            return false;

        if (_firstRead is null)
            Write(connection, _firstRead = new(write.ServerPath), now);
        return _firstRead.Error is null;
    }

    /// <summary>Returns whether an earlier attempt of the request, or a later write, may have had an effect. Starts to find out if necessary.</summary>
    private ResendVerdict VerdictOn(PendingRequest request, ServerConnection connection, TimeSpan now)
    {
        if (request.TimesSent == 0 || request is not IVersionedWrite write)
            return ResendVerdict.NotApplied;

        // Servers order only the requests of one session, so a barrier in a new session says nothing about the old one's.
        if (request.SessionId != session.Id)
            return ResendVerdict.MayBeApplied;
        if (write.Verdict == ResendVerdict.Unchecked)
            CheckInterruptedWrites(connection, now);
        return write.Verdict;
    }

    /// <summary>Checks all interrupted writes in one round trip, before any of them is resent and changes a version.</summary>
    private void CheckInterruptedWrites(ServerConnection connection, TimeSpan now)
    {
        QuorumCheckRequest barrier = new();
        List<ResendCheck> round = [];
        Write(connection, barrier, now);
        foreach (PendingRequest request in _queued)
        {
            if (request.TimesSent > 0 && request is IVersionedWrite { Verdict: ResendVerdict.Unchecked } write)
            {
                round.Add(new(write, request.Type, barrier, round, publisher));
                Write(connection, round[^1], now);
                write.Verdict = ResendVerdict.Checking;
            }
        }
    }

    private void HandleEvent(long zxid, ref JuteReader reader)
    {
        WatcherEvent watchEvent = WatcherEvent.Read(ref reader);
        if (Watches.WantsSiblings && watchEvent.Type == WatchEventType.NodeDeleted && reader.Remaining > 0)
        {
            // This delete event includes the list of remaining siblings, which a lock waiter uses instead of a read. Record the event's
            // zxid as seen, so that the waiter still sees the previous lock holder's writes after reconnecting to another server.
            Watches.DispatchSiblings(watchEvent.Path, GetChildren2Response.Read(ref reader));
            session.Seen.OnResponse(zxid);
        }

        Watches.Dispatch(watchEvent);
    }

    private ReplyOutcome Complete(PendingRequest request, in ReplyHeader header, ref JuteReader reader, TimeSpan now)
    {
        _support.OnResponse(request.Requires, header.Error);
        if (header.Error is ErrorCode.SessionExpired && request.Type != OpCode.CloseSession)
        {
            _pending.Remove();
            bool hadNoEffect = request.DisconnectRule == DisconnectRule.Resend && (request.TimesSent == 1 || !request.NeedsQuorum);
            completions.Fail(request, hadNoEffect ? RequestFailure.Unavailable : RequestFailure.OutcomeUnknown, "The session has expired.");
            return ReplyOutcome.SessionExpired;
        }

        if (header.Error is ErrorCode.SessionClosedRequireAuth or ErrorCode.AuthFailed)
        {
            _pending.Remove();
            completions.Fail(
                request, RequestFailure.AuthenticationFailed, "The server requires authentication. Set the Credentials or Sasl options.");
            return ReplyOutcome.AuthenticationRequired;
        }

        // Publish the new session deadline before completing the request, so that the caller sees it.
        session.OnResponse(request, header, now);
        publisher.Deadline(session.Deadline);

        // Dequeue the request only after parsing: if a malformed body closes the connection, the request must still count as in flight.
        request.Complete(header, ref reader, Watches);
        _pending.Remove();
        completions.AddRequest(request);
        return request.Type == OpCode.CloseSession ? ReplyOutcome.SessionClosed : ReplyOutcome.Handled;
    }

    /// <summary>
    /// Completes a request locally as if the server had returned Unimplemented, so the usual fallbacks and exceptions apply.
    /// </summary>
    private void RejectUnsupported(PendingRequest request)
    {
        var noBody = new JuteReader([]);
        request.Complete(new(0, 0, ErrorCode.Unimplemented), ref noBody, Watches);
        completions.AddRequest(request);
    }

    private void FailUnsent(PendingRequest request, string detail)
    {
        bool mayHaveHappened = request.TimesSent > 0 && request.NeedsQuorum;
        completions.Fail(request, mayHaveHappened ? RequestFailure.OutcomeUnknown : RequestFailure.Unavailable, detail);
    }

    private void FailInterrupted(PendingRequest request, string reason) => completions.Fail(
        request,
        request.NeedsQuorum ? RequestFailure.OutcomeUnknown : RequestFailure.Unavailable,
        Invariant($"The connection was lost {request.TimesSent} time(s): {reason}."));
}
