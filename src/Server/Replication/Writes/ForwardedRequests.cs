using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>A write from one of this server's own clients.</summary>
/// <param name="Session">The session id. For a createSession, it is the new session's id.</param>
/// <param name="Operation">The requested operation, which determines the form of the response.</param>
/// <param name="Link">The connection that waits for the response; null for the upgrade of a local session, and for the parents of a queue entry.</param>
/// <param name="ReceivedAt">When the request arrived, in monotonic milliseconds.</param>
/// <param name="Rejection">A more precise error to return to the client if the leader rejects the write.</param>
internal readonly record struct ClientWrite(
    long Session, int Xid, WriteOperation Operation, ClientLink? Link, long ReceivedAt, ErrorCode Rejection = ErrorCode.Ok)
{
    /// <summary>The size of the request body, set when the write is forwarded.</summary>
    public int Length { get; init; }

    /// <summary>For a forwarded close, <see cref="CloseSessionOperation.CostOf"/>.</summary>
    public long CloseCost { get; init; }

    public AuditedWrite? Audit { get; init; }
}

/// <summary>
/// The writes that were forwarded to the leader and are not applied yet, in the order in which they were sent. The leader creates exactly
/// one transaction for each, in that order, so a transaction is matched to the oldest write by session and xid. A closeSession transaction
/// matches only a close request: an expiry has xid 0, which some clients also use for their first write.
/// </summary>
internal sealed class ForwardedRequests
{
    private readonly Queue<ClientWrite> _requests = new();
    private readonly List<ClientWrite> _skipped = [];

    /// <summary>The request bodies in the same order, kept in case they must be resent to the next leader.</summary>
    private readonly ByteQueue _records = new();
    private long _closeCost;

    /// <summary>The number of writes forwarded to this leader.</summary>
    public long Sent { get; private set; }

    /// <summary>The number of forwarded writes that were applied, or dropped by the leader.</summary>
    public long Settled => Sent - _requests.Count;

    public int Count => _requests.Count;

    public long Bytes => _records.Content.Length + _closeCost;

    /// <summary>Whether the oldest write cannot be applied yet, because earlier reads on its connection must be answered first.</summary>
    public bool IsBlockedByReads => _requests.TryPeek(out ClientWrite request) && request.Link is { HasDeferredReads: true, Stage: LinkStage.Serving };

    public long[] Sessions => [.. _requests.Select(static request => request.Session).Distinct()];

    /// <summary>Records a write. Call this before the write is sent to the leader.</summary>
    public void Add(in ClientWrite request, ReadOnlySpan<byte> record)
    {
        Sent++;
        _requests.Enqueue(request with { Length = record.Length });
        _records.Add(record);
        _closeCost += request.CloseCost;
    }

    /// <summary>Removes the oldest write if it is the one that caused the transaction.</summary>
    public bool TryMatch(in Transaction transaction, out ClientWrite request)
    {
        if (!_requests.TryPeek(out request) || !IsOutcome(transaction, request))
            return false;

        Dequeue();
        return true;
    }

    /// <summary>Removes the write that caused the transaction, and all earlier writes, which the leader must have dropped.</summary>
    public bool TrySkipTo(in Transaction transaction, out ClientWrite request, [NotNullWhen(true)] out IReadOnlyList<ClientWrite>? skipped)
    {
        request = default;
        skipped = null;
        if (!Contains(transaction))
            return false;

        _skipped.Clear();
        while (!TryMatch(transaction, out request))
            _skipped.Add(Dequeue());
        skipped = _skipped;
        return true;
    }

    public void AuditAbandoned(ReplicaOutbox outbox)
    {
        foreach (ClientWrite request in _requests)
            request.Audit?.Report(AuditResult.Invoked, outbox);
    }

    public void MoveTo(ParkedRequests parked)
    {
        while (_requests.TryPeek(out ClientWrite request))
        {
            parked.Add(request, ByteArrays.Copy(_records.Content[..request.Length]));
            Dequeue();
        }
    }

    private ClientWrite Dequeue()
    {
        ClientWrite request = _requests.Dequeue();
        _records.Remove(request.Length);
        _closeCost -= request.CloseCost;
        return request;
    }

    private bool Contains(in Transaction transaction)
    {
        foreach (ClientWrite request in _requests)
        {
            if (IsOutcome(transaction, request))
                return true;
        }

        return false;
    }

    private static bool IsOutcome(in Transaction transaction, in ClientWrite request) =>
        request.Session == transaction.Header.SessionId && request.Xid == transaction.Header.Cxid
        && (transaction.Record is not CloseSessionTransaction || request.Operation is CloseSessionOperation);
}
