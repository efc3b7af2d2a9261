using Coordination.Server.Diagnostics;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Finds the clients to disconnect because they do not read their output. A client with <see cref="TrafficLimits.PauseReadingAt"/> unread
/// bytes must read that many within <see cref="TrafficLimits.UnreadTime"/>. This sets a minimum speed but allows replies of any size. If
/// all clients together have too many unread bytes, those with the most are disconnected.
/// </summary>
internal sealed class SlowReaderGuard(Replica replica, TrafficLimits limits, TrafficTimer timer, ServerLog log, ServerMetrics metrics)
{
    /// <summary>Clients with a reading deadline. The timeout is the same for all, so the queue is ordered by deadline.</summary>
    private readonly Queue<ConnectedClient> _timed = new();
    private long _limit = limits.MaxTotalUnread;

    /// <summary>The unread bytes of all clients, as last counted.</summary>
    public long UnreadBytes { get; private set; }

    /// <summary>The current limit for <see cref="UnreadBytes"/>.</summary>
    public long MaxUnreadBytes => _limit == long.MaxValue ? _limit : _limit + (Lister?.CountedUnread ?? 0);

    /// <inheritdoc cref="ResponseMemory.Lister"/>
    private ConnectedClient? Lister => (ConnectedClient?)replica.ResponseMemory.Lister?.Owner;

    /// <summary>Fits <see cref="MaxUnreadBytes"/> into the memory that the tree, the watches and the connections leave free.</summary>
    public void AdjustLimit(long connectionBytes)
    {
        if (limits.UnreadBudget is not { } budget)
            return;

        long allowed = budget.UnreadBytesBeside(replica.Statistics.TreeBytes, replica.State.Watches!.Bytes + connectionBytes);
        _limit = Math.Min(limits.MaxTotalUnread, allowed);
        replica.ResponseMemory.FreeBytes = allowed;
    }

    /// <summary>Updates <see cref="UnreadBytes"/> for a client, and starts its reading deadline if it has too many unread bytes.</summary>
    public void Count(ConnectedClient client)
    {
        if (client.IsClosed)
            return;

        long unread = client.Unread;
        UnreadBytes += unread - client.CountedUnread;
        client.CountedUnread = unread;
        client.Link.Statistics.Unsent = client.Connection.Unsent;
        if (unread < limits.PauseReadingAt)
            EndListing(client);
        if (unread < limits.PauseReadingAt || client.ReadBy != 0)
            return;

        client.SentBeforeDeadline = client.Connection.SentBytes;
        client.LastActivity = ActivityOf(client);
        client.ReadBy = timer.Now + (long)limits.UnreadTime.TotalMilliseconds;
        _timed.Enqueue(client);
        timer.CheckBy(client.ReadBy);
        timer.CheckBeforeExpiry(client);
    }

    public void Remove(ConnectedClient client)
    {
        UnreadBytes -= client.CountedUnread;
        client.CountedUnread = 0;
        EndListing(client);
    }

    /// <summary>Whether a client with a full socket has so many unsent watch events that it must be disconnected.</summary>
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

    /// <summary>Renews the sessions of clients that are still reading a large reply, as their pings are not processed.</summary>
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
    /// Selects the clients to disconnect when <see cref="UnreadBytes"/> exceeds its limit. It selects enough to get an eighth below the
    /// limit, so that the next reply does not exceed it again.
    /// </summary>
    public List<ConnectedClient> SelectLargest(IReadOnlyCollection<ConnectedClient> clients)
    {
        foreach (ConnectedClient client in clients)
            Count(client);
        List<ConnectedClient> largest = [];
        if (UnreadBytes <= MaxUnreadBytes)
            return largest;

        ConnectedClient[] all = [.. clients.Where(client => client != Lister)];
        Array.Sort(all, static (one, other) => other.CountedUnread.CompareTo(one.CountedUnread) is var order and not 0
            ? order
            : one.Link.Id.CompareTo(other.Link.Id));
        for (long excess = UnreadBytes - MaxUnreadBytes + (_limit / 8); excess > 0; excess -= largest[^1].CountedUnread)
        {
            ConnectedClient client = all[largest.Count];
            log.TotalUnreadExceeded(client.Connection.RemoteAddress, client.CountedUnread, MaxUnreadBytes);
            metrics.SlowReaderDisconnected();
            largest.Add(client);
        }

        return largest;
    }

    private void EndListing(ConnectedClient client)
    {
        if (replica.ResponseMemory.Lister == client.Link)
            replica.ResponseMemory.Lister = null;
    }

    /// <summary>
    /// Returns a value that changes while the client is active. Sent bytes alone are not enough: the socket accepts them in large chunks,
    /// and a slow reader can need more than its session timeout for one chunk. So incoming data counts too.
    /// </summary>
    private static long ActivityOf(ConnectedClient client) => client.Connection.SentBytes + client.Connection.Arrivals;
}
