using Coordination.Server.Replication;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime;

/// <summary>Decides when <see cref="Replica.Tick"/> runs. Times are monotonic milliseconds.</summary>
internal sealed class TickScheduler(Replica replica, MonotonicClock clock, LoopLifetime lifetime)
{
    /// <summary>A standalone server ticks at least this often, because only a late tick reveals that the process was paused.</summary>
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
    /// Ticks a member before it handles inputs, if its manual clock has advanced. Otherwise a follower's report of activity from before the
    /// clock jump could renew a session that should have expired.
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
        // A manual clock gets no grace period, because its jumps do not mean that the process was paused.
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

    /// <summary>At the end of an iteration: when the loop must wake up for the next tick.</summary>
    public long PlanNext() => _grace.Plan(DueAt);
}
