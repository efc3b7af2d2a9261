using Coordination.Protocol;

namespace Coordination.Server.Network.Ensemble;

/// <summary>A notification from a peer, or a change in its reachability.</summary>
/// <param name="Notification">The notification, or null for a change in reachability.</param>
/// <param name="IsReachable">Whether the peer accepts connections.</param>
/// <param name="Sender">The connection that carried the notification.</param>
internal readonly record struct ElectionArrival(
    long Server, ElectionNotification? Notification, bool IsReachable = true, ElectionConnection? Sender = null);

/// <summary>
/// Queues election input for the event loop. Like Apache, it keeps only the latest 100 notifications, because an election can tolerate the
/// loss of any of them. It also keeps the latest reachability of each peer.
/// </summary>
internal sealed class ElectionInbox
{
    private const int Capacity = 100;

    private readonly Lock _lock = new();
    private readonly Queue<ElectionArrival> _notifications = [];
    private readonly SortedList<long, bool> _reachable = [];

    /// <returns>Whether the inbox was empty before the call.</returns>
    public bool Put(long server, in ElectionNotification notification, ElectionConnection? sender = null)
    {
        lock (_lock)
        {
            bool wasEmpty = IsEmpty;
            if (_notifications.Count == Capacity)
                _notifications.Dequeue();
            _notifications.Enqueue(new ElectionArrival(server, notification, Sender: sender));
            return wasEmpty;
        }
    }

    /// <returns>Whether the inbox was empty before the call.</returns>
    public bool Put(long server, bool isReachable)
    {
        lock (_lock)
        {
            bool wasEmpty = IsEmpty;
            _reachable[server] = isReachable;
            return wasEmpty;
        }
    }

    public bool TryTake(out ElectionArrival arrival)
    {
        lock (_lock)
        {
            if (_notifications.TryDequeue(out arrival))
                return true;
            if (_reachable.Count == 0)
                return false;

            arrival = new ElectionArrival(_reachable.GetKeyAtIndex(0), null, _reachable.GetValueAtIndex(0));
            _reachable.RemoveAt(0);
            return true;
        }
    }

    private bool IsEmpty => _notifications.Count == 0 && _reachable.Count == 0;
}
