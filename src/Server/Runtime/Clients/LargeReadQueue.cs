using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Spreads large reads over iterations, so that writes, heartbeats and small reads are handled between them. Once an iteration has spent
/// its slice on large reads, further ones wait here in order of arrival. Requests are inspected only then, so other workloads pay
/// nothing.
/// </summary>
internal sealed class LargeReadQueue(Replica replica, TrafficLimits limits, MonotonicClock clock)
{
    /// <summary>The bytes of large responses in one slice. The last response may exceed it.</summary>
    public const int SliceBytes = 1 << 20;

    /// <summary>
    /// Milliseconds for which the next slice waits until the last response is read, while memory for responses is short. Clients that
    /// read promptly therefore never reach the limit at which clients are disconnected.
    /// </summary>
    public const int ReaderTimeout = 500;

    private const int LargeResponse = 64 << 10;

    /// <summary>Visiting a znode takes about as long as writing this many bytes.</summary>
    private const int CostOfVisit = 16;

    /// <summary>Bytes of a request that are inspected. A read with a longer path counts as large.</summary>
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

    /// <summary>The connection that is served next; null if none waits.</summary>
    public ConnectedClient? Next => _waiting.TryPeek(out ConnectedClient? next) ? next : null;

    /// <summary>When the next slice may begin, in monotonic milliseconds.</summary>
    public long DueAt =>
        _isMemoryShort && _last is { IsClosed: false, Unread: > 0 } ? Math.Max(_pausedUntil, _lastAt + ReaderTimeout) : _pausedUntil;

    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="unread">The unread bytes of all clients.</param>
    public void BeginIteration(long now, long unread)
    {
        _now = now;
        _cost = 0;
        _isMemoryShort = unread > limits.MaxTotalUnread / 4;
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

    /// <summary>A running total of the work done for a connection, in bytes. Its growth during a request is that request's cost.</summary>
    public long WorkFor(ClientLink link) => link.Output.Length + link.WaitingResponseBytes + (replica.State.Tree.Visited * CostOfVisit);

    /// <summary>Charges the request that the replica has just handled to the slice, if it was a large read.</summary>
    public void Charge(ConnectedClient client, long workBefore)
    {
        long cost = WorkFor(client.Link) - workBefore;
        if (cost < LargeResponse)
            return;

        _cost += cost;
        (_last, _lastAt) = (client, _now);
    }

    /// <summary>Serves waiting connections until the slice is used up.</summary>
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

        // A write needs several iterations. While clients write, large reads therefore get only half of the time.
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
