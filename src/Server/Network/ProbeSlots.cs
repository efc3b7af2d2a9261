namespace Coordination.Server.Network;

/// <summary>
/// Limits connections that have not sent a request yet: those that wait for a TLS handshake, or the extra ones for four-letter commands.
/// When all slots are taken, a new connection evicts the oldest one, so silent peers cannot block others.
/// </summary>
internal sealed class ProbeSlots(int limit)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Slot> _taken = [];

    /// <summary>Takes a slot.</summary>
    /// <param name="abandon">Closes the connection if it is evicted. It runs on any thread.</param>
    public IDisposable Take(Action abandon)
    {
        Slot? evicted = null;
        Slot slot = new(this, abandon);
        lock (_gate)
        {
            if (_taken.Count >= limit)
            {
                evicted = _taken.First!.Value;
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
        private readonly ProbeSlots _owner;

        public Slot(ProbeSlots owner, Action abandon)
        {
            _owner = owner;
            Abandon = abandon;
            Node = new LinkedListNode<Slot>(this);
        }

        public Action Abandon { get; }

        public LinkedListNode<Slot> Node { get; }

        public void Dispose() => _owner.Release(this);
    }
}
