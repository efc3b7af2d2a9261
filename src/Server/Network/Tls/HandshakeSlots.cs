namespace Coordination.Server.Network;

/// <summary>
/// Limits the connections that are not authenticated yet. A handshake costs memory and a private-key operation. When all slots are taken, a
/// new connection evicts the oldest one, so peers that stall during the handshake cannot block others.
/// </summary>
internal sealed class HandshakeSlots(int limit, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Slot> _taken = [];
    private long _exceeded;

    /// <summary>How long a new handshake is protected from eviction.</summary>
    public TimeSpan GracePeriod { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The number of handshakes that were rejected or evicted.</summary>
    public long Exceeded => Interlocked.Read(ref _exceeded);

    public int Count
    {
        get
        {
            lock (_gate)
                return _taken.Count;
        }
    }

    /// <summary>Takes a slot. Returns null if all slots are held by handshakes that are still within the grace period.</summary>
    /// <param name="abandon">Closes the connection if it is evicted. It runs on any thread.</param>
    public IDisposable? TryTake(Action abandon)
    {
        Slot? evicted = null;
        Slot slot = new(this, abandon, time.GetTimestamp());
        lock (_gate)
        {
            if (_taken.Count >= limit)
            {
                Interlocked.Increment(ref _exceeded);
                evicted = _taken.First!.Value;
                if (time.GetElapsedTime(evicted.Since) < GracePeriod)
                    return null;
                _taken.RemoveFirst();
            }

            _taken.AddLast(slot.Node);
        }

        evicted?.Abandon();
        return slot;
    }

    private void Release(Slot slot)
    {
        lock (_gate)
        {
            if (slot.Node.List is not null)
                _taken.Remove(slot.Node);
        }
    }

    private sealed class Slot : IDisposable
    {
        private readonly HandshakeSlots _owner;

        public Slot(HandshakeSlots owner, Action abandon, long since)
        {
            _owner = owner;
            Abandon = abandon;
            Since = since;
            Node = new LinkedListNode<Slot>(this);
        }

        public Action Abandon { get; }

        public long Since { get; }

        public LinkedListNode<Slot> Node { get; }

        public void Dispose() => _owner.Release(this);
    }
}
