using Coordination.Server.Diagnostics;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Finds the clients to disconnect because they do not read their output. A client with <see cref="TrafficLimits.PauseReadingAt"/> unread
/// bytes must read that many within <see cref="TrafficLimits.UnreadTime"/>, so a reply of any size can be read at all but the slowest
/// speed. The total is bounded too, at the cost of the clients with the most unread bytes.
/// </summary>
internal sealed class SlowReaderGuard(Replica replica, TrafficLimits limits, TrafficTimer timer, ServerLog log, ServerMetrics metrics)
{
    /// <summary>Clients with a reading deadline. All get the same time, so the queue is ordered by deadline.</summary>
    private readonly Queue<ConnectedClient> _timed = new();

    /// <summary>The unread bytes of all clients, as last counted.</summary>
    public long UnreadBytes { get; private set; }

    /// <summary>Updates the client's share of the total, and starts its deadline if it has many unread bytes.</summary>
    public void Count(ConnectedClient client)
    {
        if (client.IsClosed)
            return;

        long unread = client.Unread;
        UnreadBytes += unread - client.CountedUnread;
        client.CountedUnread = unread;
        if (unread < limits.PauseReadingAt || client.ReadBy != 0)
            return;

        client.SentBeforeDeadline = client.Connection.SentBytes;
        client.LastActivity = ActivityOf(client);
        client.ReadBy = timer.Now + (long)limits.UnreadTime.TotalMilliseconds;
        _timed.Enqueue(client);
        timer.CheckBy(client.ReadBy);
        timer.CheckBeforeExpiry(client);
    }

    /// <summary>Removes a closed connection from the total.</summary>
    public void Remove(ConnectedClient client)
    {
        UnreadBytes -= client.CountedUnread;
        client.CountedUnread = 0;
    }

    /// <summary>For a client whose socket is full: whether it must be disconnected because too many watch events wait for it.</summary>
    public bool HasTooManyEvents(ConnectedClient client)
    {
        if (client.Backlog <= limits.MaxBacklog)
        {
            client.Backlog = client.Link.EventBytes;
            return false;
        }

        log.SlowReader(client.Connection.RemoteAddress, client.Backlog, limits.MaxBacklog);
        metrics.SlowReaderDisconnected();
        return true;
    }

    /// <summary>A client that is still reading a large reply keeps its session, although its pings are not being processed.</summary>
    public void KeepReadersAlive()
    {
        foreach (ConnectedClient client in _timed)
        {
            if (client.IsClosed)
                continue;

            long activity = ActivityOf(client);
            if (activity != client.LastActivity)
                replica.KeepAlive(client.Link);
            client.LastActivity = activity;
            timer.CheckBeforeExpiry(client);
        }
    }

    /// <summary>The next client that read too little before its deadline, or null. The caller disconnects it.</summary>
    public ConnectedClient? TakeOverdue()
    {
        while (_timed.TryPeek(out ConnectedClient? client))
        {
            if (!client.IsClosed && client.ReadBy > timer.Now)
            {
                timer.CheckBy(client.ReadBy);
                break;
            }

            _timed.Dequeue();
            client.ReadBy = 0;
            long read = client.Connection.SentBytes - client.SentBeforeDeadline;
            if (client.IsClosed || read >= limits.PauseReadingAt || client.Unread < limits.PauseReadingAt)
            {
                Count(client);
                continue;
            }

            log.UnreadTooLong(client.Connection.RemoteAddress, client.Unread, read, limits.UnreadTime);
            metrics.SlowReaderDisconnected();
            return client;
        }

        return null;
    }

    /// <summary>
    /// The clients to disconnect because the total exceeds its limit. It frees an extra eighth, so that the next reply does not exceed
    /// the limit again.
    /// </summary>
    public List<ConnectedClient> SelectLargest(IReadOnlyCollection<ConnectedClient> clients)
    {
        foreach (ConnectedClient client in clients)
            Count(client);
        List<ConnectedClient> largest = [];
        if (UnreadBytes <= limits.MaxTotalUnread)
            return largest;

        ConnectedClient[] all = [.. clients];
        Array.Sort(all, static (one, other) => other.CountedUnread.CompareTo(one.CountedUnread) is var order and not 0
            ? order
            : one.Link.Id.CompareTo(other.Link.Id));
        for (long excess = UnreadBytes - limits.MaxTotalUnread + (limits.MaxTotalUnread / 8); excess > 0; excess -= largest[^1].CountedUnread)
        {
            ConnectedClient client = all[largest.Count];
            log.TotalUnreadExceeded(client.Connection.RemoteAddress, client.CountedUnread, limits.MaxTotalUnread);
            metrics.SlowReaderDisconnected();
            largest.Add(client);
        }

        return largest;
    }

    /// <summary>
    /// A socket reports sent bytes in large steps, which for a slow client can be further apart than its session timeout. Received data
    /// therefore counts as activity too.
    /// </summary>
    private static long ActivityOf(ConnectedClient client) => client.Connection.SentBytes + client.Connection.Arrivals;
}
