using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Enforces the limits that pause reading from a client. A stalled client's pings stay in its socket too, so its session is kept alive
/// if the server caused the stall, for example with a slow disk.
/// </summary>
internal sealed class Backpressure(Replica replica, TrafficLimits limits, TrafficTimer timer, Action<LoopInput> post)
{
    private readonly List<ConnectedClient> _stalled = [];

    /// <summary>Clients that had requests admitted in this iteration and then reached the limit on writes in flight.</summary>
    private readonly List<ConnectedClient> _admittedWriters = [];

    /// <summary>The bytes that were waiting for the disk when the iteration began.</summary>
    public int BytesToLog { get; set; }

    /// <summary>Whether the server is shutting down, and therefore reads no more requests.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether the client's next request may be read.</summary>
    public bool MayReceive(ConnectedClient client)
    {
        ClientLink link = client.Link;
        return !IsStopping
            && !link.AwaitsSession
            && !link.IsHeld
            && !IsThrottled(link)
            && client.Unread < limits.PauseReadingAt
            && link.WaitingReads < limits.MaxWaitingReads
            && link.WaitingBytes < limits.MaxWaitingBytes
            && link.WaitingResponseBytes < limits.MaxWaitingResponseBytes
            && client is { AwaitsLargeRead: false, WantedBytes: 0 }
            && (replica.BytesInFlight < limits.MaxBytesInFlight || IsIdleWithSmallRequest(client))
            && HasLogCapacity(client);
    }

    /// <summary>Whether the limit on outstanding requests applies to the connection. Each connection may always have one.</summary>
    public bool IsThrottled(ClientLink link) => link.Outstanding != 0 && replica.Statistics.Outstanding >= limits.MaxOutstanding;

    /// <summary>Notes that a client is being stalled after it had requests admitted in this iteration.</summary>
    public void MarkServed(ConnectedClient client)
    {
        if (replica.BytesInFlight >= limits.MaxBytesInFlight)
            _admittedWriters.Add(client);
    }

    /// <summary>Moves the served writers to the end of the queue. Otherwise one pipelining writer would always be resumed first.</summary>
    public void RotateWriters()
    {
        foreach (ConnectedClient client in _admittedWriters)
        {
            if (_stalled.Remove(client))
                _stalled.Add(client);
        }

        _admittedWriters.Clear();
    }

    /// <summary>Pauses reading from a client that is not stalled yet.</summary>
    public void Stall(ConnectedClient client)
    {
        client.IsStalled = true;
        _stalled.Add(client);
        client.Connection.TrimReceived();
        KeepAlive(client);
    }

    /// <summary>Takes a client out of the queue without scheduling a read.</summary>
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

    /// <summary>
    /// Resumes every stalled client that no limit blocks. One pass compacts the list, because removing each would take quadratic time.
    /// </summary>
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

    /// <summary>Keeps the sessions of stalled clients from expiring.</summary>
    public void KeepStalledAlive()
    {
        foreach (ConnectedClient client in _stalled)
            KeepAlive(client);
    }

    public void Clear() => _stalled.Clear();

    private static bool IsIdleWithSmallRequest(ConnectedClient client) =>
        client.Link.Outstanding == 0 && (!client.Connection.TryPeekWord(out int length) || length <= TrafficLimits.SmallRequest);

    /// <summary>Small requests of idle clients may exceed the limit by a quarter, so that pings and reconnects still get through.</summary>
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

    /// <summary>A client that leaves its replies unread caused its own stall. <see cref="SlowReaderGuard"/> decides whether it is alive.</summary>
    private void KeepAlive(ConnectedClient client)
    {
        if (client.Unread < limits.PauseReadingAt)
            replica.KeepAlive(client.Link);
        timer.CheckBeforeExpiry(client);
    }
}
