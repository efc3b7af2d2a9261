namespace Coordination.Server.Runtime;

/// <summary>
/// Delays the next tick after the process was paused, so that heartbeats waiting in the sockets are read before a session or a peer is
/// declared dead. Expiring a session late is always safe.
/// </summary>
internal sealed class PauseGrace
{
    /// <summary>A tick that is more than this many milliseconds late indicates that the process was paused.</summary>
    private const long LateTick = 250;

    /// <summary>Milliseconds for reading the data that arrived during a pause.</summary>
    private const long Grace = 500;

    private long _tolerated = LateTick;
    private long _until;
    private long _plannedAt;

    /// <summary>At the end of an iteration: returns when to wake up for the tick that is due at <paramref name="dueAt"/>.</summary>
    public long Plan(long dueAt) => _plannedAt = Math.Max(dueAt, _until);

    /// <summary>Whether the tick is due and not in a grace period. Call it after the inputs, with monotonic milliseconds.</summary>
    public bool MayTick(long now, long dueAt)
    {
        if (now < dueAt)
        {
            _tolerated = LateTick;
            return false;
        }

        if (now < _until)
            return false;

        // A tick is not late if it became due during the previous iteration, for example during an fsync.
        if (now - Math.Max(dueAt, _plannedAt) <= _tolerated)
        {
            _tolerated = LateTick;
            return true;
        }

        // Start a grace period. Also double the tolerated lateness, so that a server that is always late still ticks eventually.
        _tolerated *= 2;
        _until = now + Grace;
        return false;
    }
}
