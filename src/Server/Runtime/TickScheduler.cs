using Coordination.Server.Replication;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime;

/// <summary>Decides when <see cref="Replica.Tick"/> runs. Times are monotonic milliseconds.</summary>
internal sealed class TickScheduler(Replica replica, MonotonicClock clock, LoopLifetime lifetime)
{
    /// <summary>The longest time between a standalone server's ticks. Only a late tick reveals that the process was paused.</summary>
    private const int MaxInterval = 1000;

    private readonly PauseGrace _grace = new();
    private readonly bool _ticksBeforeInputs = clock.IsManual && replica.Ensemble is not null;
    private long _tickedAt;
    private long _advancedTo;

    /// <summary>Whether a standalone server's ticks are suspended.</summary>
    public bool IsPaused { get; set; }

    private long DueAt
    {
        get
        {
            if (replica.Ensemble is not null)
                return replica.NextTickAt;

            // Do not tick while stopping. A stop waits for all proposals, and each tick could propose more container deletions.
            if (lifetime.IsStopping || IsPaused)
                return long.MaxValue;
            return clock.IsManual ? replica.NextTickAt : Math.Min(replica.NextTickAt, _tickedAt + MaxInterval);
        }
    }

    public void Start() => _tickedAt = clock.Milliseconds;

    /// <summary>
    /// On a member with a manual clock, runs a due tick before the inputs are handled if that clock has advanced. Otherwise a follower's
    /// report of session activity from before the clock jump could renew a session that should have expired.
    /// </summary>
    public void TickIfAdvanced(long now)
    {
        if (!_ticksBeforeInputs || now == _advancedTo)
            return;

        _advancedTo = now;
        TickIfDue(now);
    }

    public void TickIfDue(long now)
    {
        // After a process pause, PauseGrace delays the tick. Skip that for a manual clock, whose jumps are not pauses.
        long dueAt = DueAt;
        if (clock.IsManual ? now >= dueAt : _grace.MayTick(now, dueAt))
        {
            _tickedAt = now;
            replica.Tick();
        }
        else if (now >= dueAt)
        {
            replica.Ensemble?.ResumeAfterPause();
        }
    }

    /// <summary>Returns when the event loop must wake up for the next tick. Call it at the end of each iteration.</summary>
    public long PlanNext() => _grace.Plan(DueAt);
}
