using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Keeps writes in the client while a sync is in flight. Servers up to 0.4.0 commit the writes that they receive behind a sync one at a time,
/// and a busy session never catches up. So that alternating syncs and writes do not each wait for the other, a sync also covers all syncs
/// that were queued when it was sent. Requires the I/O lock.
/// </summary>
internal sealed class SyncOrder
{
    /// <summary>For each sync in flight, the number of the last sync that it covers.</summary>
    private readonly Queue<long> _inFlight = new();

    private long _lastQueued;

    /// <summary>The number of the last sync that a successful sync on this connection covers.</summary>
    public long LastCovered { get; private set; }

    public bool Holds(PendingRequest request) => _inFlight.Count > 0 && request.NeedsQuorum;

    public void Queued(PendingRequest request) => (request as SyncCall)?.Join(this, ++_lastQueued);

    public void Sent(PendingRequest request)
    {
        if (request.Type == OpCode.Sync)
            _inFlight.Enqueue(_lastQueued);
    }

    public void Answered(PendingRequest request)
    {
        if (request.Type != OpCode.Sync)
            return;

        long covered = _inFlight.Dequeue();
        if (request is SyncCall { HasSucceeded: true })
            LastCovered = covered;
    }

    public void Disconnected()
    {
        _inFlight.Clear();
        LastCovered = 0;
    }
}
