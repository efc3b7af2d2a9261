using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Spreads reads with large responses over event loop iterations, so that writes, heartbeats and small reads are handled in between. Each
/// iteration has a budget (a slice) for large reads. Once it is spent, further large reads wait here in arrival order. Response sizes are
/// estimated only while reads have to wait, so workloads without large reads have no overhead.
/// </summary>
internal sealed class LargeReadQueue(Replica replica, TrafficLimits limits, MonotonicClock clock)
{
    /// <summary>The bytes of large responses per iteration. The last response may exceed this budget.</summary>
    public const int SliceBytes = 1 << 20;

    /// <summary>
    /// While memory for responses is low, the next large read waits up to this many milliseconds for the previous large response to be read
    /// by its client. Clients that read promptly are therefore never disconnected for unread output.
    /// </summary>
    public const int ReaderTimeout = 500;

    private const int LargeResponse = 64 << 10;

    /// <summary>The cost of visiting one znode, in response bytes: a visit takes about as long as writing this many bytes.</summary>
    private const int CostOfVisit = 16;

    /// <summary>How many bytes of a request are examined to classify it. A read whose path does not fit counts as large.</summary>
    private const int Inspected = 1024;

    private readonly Queue<ConnectedClient> _waiting = new();
    private ConnectedClient? _serving;
    private ConnectedClient? _last;
    private Zxid _applied;
    private long _cost;
    private long _now;
    private long _lastAt;
    private long _pausedUntil;
    private bool _isMemoryShort;

    /// <summary>Whether large reads must wait in the queue.</summary>
    private bool IsActive => _waiting.Count > 0 || _cost >= SliceBytes || _isMemoryShort;

    public ConnectedClient? Next => _waiting.TryPeek(out ConnectedClient? next) ? next : null;

    /// <summary>When the waiting large reads may next be served, in monotonic milliseconds.</summary>
    public long DueAt =>
        _isMemoryShort && _last is { IsClosed: false, Unread: > 0 } ? Math.Max(_pausedUntil, _lastAt + ReaderTimeout) : _pausedUntil;

    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="unread">The unread bytes of all clients.</param>
    /// <param name="maxUnread">The current limit for those bytes.</param>
    public void BeginIteration(long now, long unread, long maxUnread)
    {
        _now = now;
        _cost = 0;
        _isMemoryShort = unread > maxUnread / 4;
    }

    /// <summary>Queues the connection if its next request is a large read that has to wait.</summary>
    public bool TryDefer(ConnectedClient client)
    {
        if (!IsActive || (ReferenceEquals(client, _serving) && _cost < SliceBytes) || !IsLarge(client))
            return false;

        client.AwaitsLargeRead = true;
        _waiting.Enqueue(client);
        return true;
    }

    /// <summary>A running total of response bytes and znode visits, in bytes. A request costs what it adds to this total.</summary>
    public long WorkFor(ClientLink link) => link.Output.Length + link.WaitingResponseBytes + (replica.State.Tree.Visited * CostOfVisit);

    /// <summary>If the request just handled was a large read, counts its cost toward this event loop iteration's budget.</summary>
    public void Charge(ConnectedClient client, long workBefore)
    {
        long cost = WorkFor(client.Link) - workBefore;
        if (cost < LargeResponse)
            return;

        _cost += cost;
        (_last, _lastAt) = (client, _now);
    }

    /// <summary>Serves waiting connections until their large reads have cost <see cref="SliceBytes"/>.</summary>
    /// <param name="serve">Reads the requests of one connection.</param>
    public void ServeSlice(Action<ConnectedClient> serve)
    {
        long start = clock.Milliseconds;
        for (_cost = 0; _cost < SliceBytes && _waiting.TryDequeue(out _serving);)
        {
            _serving.AwaitsLargeRead = false;
            if (!_serving.IsClosed)
                serve(_serving);
        }

        _serving = null;

        // A write takes several event loop iterations, and large reads slow down each of them. So while clients are writing, pause large
        // reads for as long as they just ran, which limits them to half of the loop's time.
        long duration = clock.Milliseconds - start;
        if (duration >= limits.MillisecondsPerIteration && replica.LastProcessed != _applied)
            _pausedUntil = _now + (2 * duration);
        _applied = replica.LastProcessed;
    }

    private bool IsLarge(ConnectedClient client)
    {
        if (!client.HasSession || !client.Connection.TryPeekWord(out int length) || length < RequestHeader.Size)
            return false;

        Span<byte> start = stackalloc byte[sizeof(int) + Math.Min(length, Inspected)];
        return client.Connection.TryPeek(start) && replica.EstimateResponseSize(client.Link, start[sizeof(int)..]) is null or >= LargeResponse;
    }
}
