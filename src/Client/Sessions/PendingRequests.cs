using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// The requests in flight. A server responds in request order, so each response must have the xid of the oldest request. A mismatch means
/// that the stream is corrupt, and the connection must be dropped. Only two rejections can arrive out of order: that of an unknown
/// operation, and that of a write by a read-only server.
/// </summary>
internal sealed class PendingRequests
{
    private readonly Queue<PendingRequest> _inFlight = new();
    private readonly Queue<TimeSpan> _pings = new();
    private int _lastXid;

    public int Count => _inFlight.Count;

    public bool HasPings => _pings.Count > 0;

    /// <summary>The zxid of the last ping response on this connection, or 0.</summary>
    public long LastPingZxid { get; set; }

    public IEnumerable<PendingRequest> InFlight => _inFlight;

    public bool IsSingleRead => _inFlight.Count == 1 && !_inFlight.Peek().NeedsQuorum;

    public int NextXid()
    {
        // As in Apache's client, xids wrap to 1 after 2^31-2. Zero and negative values are reserved.
        _lastXid = _lastXid == int.MaxValue - 1 ? 1 : _lastXid + 1;
        return _lastXid;
    }

    public void Add(PendingRequest request, TimeSpan now)
    {
        request.SentAt = now;
        request.TimesSent++;
        _inFlight.Enqueue(request);
    }

    /// <summary>Gets the oldest request in flight. Returns false if there is none or its xid is not <paramref name="xid"/>.</summary>
    public bool TryPeek(int xid, [NotNullWhen(true)] out PendingRequest? request) =>
        _inFlight.TryPeek(out request) && request.Xid == xid;

    /// <summary>Moves the request with this xid to the front and returns it, or returns null if there is none.</summary>
    public PendingRequest? MoveToFront(int xid)
    {
        PendingRequest[] waiting = _inFlight.ToArray();
        if (Array.Find(waiting, request => request.Xid == xid) is not { } first)
            return null;

        _inFlight.Clear();
        _inFlight.Enqueue(first);
        foreach (PendingRequest request in waiting)
        {
            if (request != first)
                _inFlight.Enqueue(request);
        }

        return first;
    }

    /// <summary>Removes the oldest request after its response has been parsed.</summary>
    public void Remove() => _inFlight.Dequeue();

    public void AddPing(TimeSpan now) => _pings.Enqueue(now);

    /// <summary>Removes the oldest ping in flight and returns its send time, or returns false if there is none.</summary>
    public bool TryTakePing(out TimeSpan sentAt) => _pings.TryDequeue(out sentAt);

    /// <summary>Clears all requests and pings after a lost connection, and returns the requests, oldest first.</summary>
    public PendingRequest[] Break()
    {
        PendingRequest[] requests = _inFlight.ToArray();
        _inFlight.Clear();
        _pings.Clear();
        LastPingZxid = 0;
        foreach (PendingRequest request in requests)
            request.Interrupted();
        return requests;
    }
}
