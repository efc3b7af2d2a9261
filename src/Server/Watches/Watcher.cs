using Coordination.Protocol;

namespace Coordination.Server.Watches;

/// <summary>A connection that can hold watches. Its watches are removed when it closes.</summary>
internal abstract class Watcher
{
    /// <summary>
    /// The sequence number of the last event sent to this watcher. It ensures that the watcher receives an event only once, however many of
    /// its watches match.
    /// </summary>
    internal long LastStep { get; set; }

    /// <summary>The watcher's total cost toward the limits: its number of data and child watches, plus extra for long paths.</summary>
    internal long WatchCost => (long)DataWatches.Count + DataWatches.Surplus + ChildWatches.Count + ChildWatches.Surplus;

    /// <summary>The highest <see cref="WatchCost"/> that this watcher was granted.</summary>
    internal long GrantedCost { get; set; }

    /// <summary>Whether the connection has opted in to <see cref="SiblingEvents"/>.</summary>
    internal bool WantsSiblings { get; set; }

    /// <summary>Whether the connection has opted in to <see cref="RejectedWatches"/>. Every SDK that asks for siblings also recovers.</summary>
    internal bool RecoversWatches { get => field || WantsSiblings; set; }

    /// <summary>Whether the connection has opted in to <see cref="MemberHeartbeats"/>.</summary>
    internal bool WantsHeartbeats { get; set; }

    /// <summary>Whether the connection has been sent its first heartbeat.</summary>
    internal bool KnowsHeartbeatTimeout { get; set; }

    /// <summary>Whether the connection has opted in to the <see cref="StopNotice"/>.</summary>
    internal bool WantsStopNotice { get; set; }

    /// <summary>What the connection was last told about <see cref="QueueEntry"/>, or null if it has not opted in.</summary>
    internal bool? IsOfferedEntries { get; set; }

    /// <summary>The number by which watch entries refer to this watcher, or 0 if none is assigned.</summary>
    internal int Number { get; set; }

    internal WatchList DataWatches;

    internal WatchList ChildWatches;

    /// <summary>Sends a watch event to the connection.</summary>
    /// <param name="zxid">The zxid of the change, or -1 for an event that fires when a reconnecting client re-registers a watch.</param>
    public abstract void Notify(WatchEventType type, string path, long zxid);

    /// <summary>Whether this connection may read a znode with the given ACL.</summary>
    public abstract bool MayRead(Acl[] acl);
}

/// <summary>The watches of one watcher in one table.</summary>
internal struct WatchList
{
    public int Count;

    /// <summary>The slot of the newest watch, or 0 if the list is empty.</summary>
    internal int First;

    /// <summary>The number of extra watches that this list's long paths count as toward the <see cref="WatchLimits"/>.</summary>
    internal long Surplus;
}

/// <summary>How a watch behaves; one connection may hold several on one path.</summary>
[Flags]
internal enum WatchModes
{
    None = 0,

    /// <summary>Fires once.</summary>
    Standard = 1,

    /// <summary>Fires until removed, for the exact path.</summary>
    Persistent = 2,

    /// <summary>Fires until removed, for the path and all of its descendants.</summary>
    PersistentRecursive = 4,
}
