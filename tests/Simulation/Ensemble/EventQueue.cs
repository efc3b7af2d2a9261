namespace Coordination.Simulation.Ensemble;

internal enum EventKind
{
    /// <summary>A server's timer fires.</summary>
    Timer,

    /// <summary>A server's disk completes a batch.</summary>
    DiskDone,

    /// <summary>Data arrives on a quorum connection.</summary>
    PeerArrival,

    /// <summary>A notification arrives on an election connection.</summary>
    Notification,

    /// <summary>Data from a client arrives at a server.</summary>
    ServerArrival,

    /// <summary>Data from a server arrives at a client.</summary>
    ClientArrival,

    /// <summary>A client's timer fires.</summary>
    ClientActs,

    /// <summary>The next round of random faults is injected.</summary>
    Fault,

    /// <summary>An arbitrary callback runs.</summary>
    Call,
}

/// <summary>A scheduled event. If its server is paused, the event is deferred and <c>HasWaited</c> is set.</summary>
internal readonly record struct SimulatedEvent(
    EventKind Kind, SimulatedServer? Server, object? Target = null, long Number = 0, bool HasWaited = false);

/// <summary>Scheduled events, ordered by time and then by insertion.</summary>
internal sealed class EventQueue
{
    private readonly PriorityQueue<SimulatedEvent, (long Time, long Number)> _queue = new();
    private long _last;

    public int Count => _queue.Count;

    /// <summary>The time of the next event, or <see cref="long.MaxValue"/>.</summary>
    public long NextTime => _queue.TryPeek(out _, out (long Time, long Number) at) ? at.Time : long.MaxValue;

    public void Add(long time, in SimulatedEvent what) => _queue.Enqueue(what, (time, ++_last));

    public SimulatedEvent Take(out long time)
    {
        if (!_queue.TryDequeue(out SimulatedEvent what, out (long Time, long Number) at))
            throw new InvalidOperationException("The event queue is empty.");
        time = at.Time;
        return what;
    }
}
