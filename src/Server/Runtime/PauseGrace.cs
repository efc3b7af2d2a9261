namespace Coordination.Server.Runtime;

/// <summary>
/// Delays the next timeout check (tick) after the process was paused, so that heartbeats waiting in the sockets are read before a session
/// or a peer is declared dead. Expiring a session late is always safe.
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

    /// <summary>Returns when the event loop should wake up for its next tick. Call it at the end of each iteration.</summary>
    public long Plan(long dueAt) => _plannedAt = Math.Max(dueAt, _until);

    /// <summary>
    /// Whether timeouts may be checked now: the tick is due, and there was no recent pause. Call it after the event loop has handled its
    /// inputs. Times are monotonic milliseconds.
    /// </summary>
    public bool MayTick(long now, long dueAt)
    {
        if (now < dueAt)
        {
            _tolerated = LateTick;
            return false;
        }

        if (now < _until)
            return false;

        // Measure lateness from the planned wake-up, so that a long iteration (a slow fsync, for example) is not mistaken for a pause.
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
