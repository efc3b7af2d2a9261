using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Enforces the limits that pause (stall) reading from a client. The pings of a stalled client go unread too, so its session is kept alive
/// if the stall is the server's fault, for example because of a slow disk.
/// </summary>
internal sealed class Backpressure(Replica replica, TrafficLimits limits, TrafficTimer timer, Action<LoopInput> post)
{
    private readonly List<ConnectedClient> _stalled = [];

    /// <summary>Clients that had requests read in this loop iteration and then hit a limit that all clients share.</summary>
    private readonly HashSet<ConnectedClient> _admittedWriters = [];

    /// <summary>The bytes of log entries that were waiting to be written to disk when this event loop iteration began.</summary>
    public int BytesToLog { get; set; }

    /// <summary>Whether the server is shutting down, and therefore reads no more requests.</summary>
    public bool IsStopping { get; set; }

    public bool MayReceive(ConnectedClient client)
    {
        ClientLink link = client.Link;
        return !IsStopping
            && !link.AwaitsSession
            && !link.IsHeld
            && !IsThrottled(link)
            && !MultipliesIdentities(link)
            && client.Unread < limits.PauseReadingAt
            && link.WaitingReads < limits.MaxWaitingReads
            && link.WaitingBytes < limits.MaxWaitingBytes
            && link.WaitingResponseBytes < limits.MaxWaitingResponseBytes
            && client is { AwaitsLargeRead: false, WantedBytes: 0 }
            && (replica.BytesInFlight < limits.MaxBytesInFlight || IsIdleWithSmallRequest(client))
            && HasLogCapacity(client);
    }

    /// <summary>Whether the limit on outstanding requests blocks the connection. One outstanding request is always allowed.</summary>
    public bool IsThrottled(ClientLink link) => link.Outstanding != 0 && replica.Statistics.Outstanding >= limits.MaxOutstanding;

    /// <summary>Records that requests were read from a client before it was stalled, for <see cref="RotateWriters"/>.</summary>
    public void MarkServed(ConnectedClient client)
    {
        // The one request that a throttled connection may always have does not use up its turn.
        bool usedRequestLimit = client.Link.Outstanding > 1 && IsThrottled(client.Link);
        if (usedRequestLimit || replica.BytesInFlight >= limits.MaxBytesInFlight)
            _admittedWriters.Add(client);
    }

    /// <summary>
    /// Moves the clients whose writes were just admitted to the back of the stalled queue. Otherwise one pipelining client would always be
    /// resumed first.
    /// </summary>
    public void RotateWriters()
    {
        if (_admittedWriters.Count == 0)
            return;

        _stalled.RemoveAll(_admittedWriters.Contains);
        _stalled.AddRange(_admittedWriters.Where(static client => client.IsStalled));
        _admittedWriters.Clear();
    }

    public void Stall(ConnectedClient client)
    {
        client.IsStalled = true;
        _stalled.Add(client);
        client.Connection.TrimReceived();
        KeepAlive(client);
    }

    /// <summary>Removes a client from the stalled queue without scheduling a read.</summary>
    public void Remove(ConnectedClient client)
    {
        if (client.IsStalled)
            _stalled.Remove(client);
        client.IsStalled = false;
    }

    /// <summary>Schedules a read from a stalled client, unless a limit still applies to it.</summary>
    public void Resume(ConnectedClient client)
    {
        if (client.IsStalled && TryWake(client))
            _stalled.Remove(client);
    }

    /// <summary>Resumes every stalled client that no limit blocks. It compacts the list in one pass, to avoid quadratic time.</summary>
    public void ResumeAll()
    {
        int kept = 0;
        for (int i = 0; i < _stalled.Count; i++)
        {
            if (!TryWake(_stalled[i]))
                _stalled[kept++] = _stalled[i];
        }

        _stalled.RemoveRange(kept, _stalled.Count - kept);
    }

    public void KeepStalledAlive()
    {
        foreach (ConnectedClient client in _stalled)
            KeepAlive(client);
    }

    public void Clear() => _stalled.Clear();

    /// <summary>Each forwarded write carries a copy of its connection's identities, so a connection with large ones may not pipeline.</summary>
    private static bool MultipliesIdentities(ClientLink link) => link.Outstanding != 0 && link.Identities.ExcessBytes > 0;

    private bool IsIdleWithSmallRequest(ConnectedClient client) => client.Link.Outstanding == 0 && CostOfNext(client) <= TrafficLimits.SmallRequest;

    /// <summary>The length of the next request, or 0 if it is not known yet. A close is short, but deletes all of the session's ephemerals.</summary>
    private long CostOfNext(ConnectedClient client)
    {
        Span<byte> start = stackalloc byte[sizeof(int) + RequestHeader.Size];
        if (client.Connection.TryPeek(start) && (OpCode)BinaryPrimitives.ReadInt32BigEndian(start[^sizeof(int)..]) == OpCode.CloseSession)
            return BinaryPrimitives.ReadInt32BigEndian(start) + CloseSessionOperation.CostOf(client.Link.SessionId, replica.State);
        return client.Connection.TryPeekWord(out int length) ? length : 0;
    }

    /// <summary>
    /// Whether the bytes waiting to be logged are below their limit. For a small request from a client with no unanswered requests, the
    /// limit is 25% higher, so that pings and reconnects still get through.
    /// </summary>
    private bool HasLogCapacity(ConnectedClient client)
    {
        long waiting = BytesToLog + replica.Outbox.Log.Bytes.Length + replica.Statistics.WaitingBytes;
        return waiting < limits.MaxBytesToLog || (waiting < limits.MaxBytesToLog / 4 * 5L && IsIdleWithSmallRequest(client));
    }

    private bool TryWake(ConnectedClient client)
    {
        if (!client.IsClosing && !MayReceive(client))
            return false;

        client.IsStalled = false;
        post(new LoopInput(LoopInputKind.Readable, client.Connection));
        return true;
    }

    /// <summary>Renews a stalled client's session, unless it has too many unread replies (see <see cref="SlowReaderGuard"/>).</summary>
    private void KeepAlive(ConnectedClient client)
    {
        if (client.Unread < limits.PauseReadingAt)
            replica.KeepAlive(client.Link);
        timer.CheckBeforeExpiry(client);
    }
}
