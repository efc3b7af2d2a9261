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

            // A stop waits for every transaction, and with many containers to delete each tick would propose more.
            if (lifetime.IsStopping || IsPaused)
                return long.MaxValue;
            return clock.IsManual ? replica.NextTickAt : Math.Min(replica.NextTickAt, _tickedAt + MaxInterval);
        }
    }

    public void Start() => _tickedAt = clock.Milliseconds;

    /// <summary>
    /// Before an iteration's inputs: lets a member tick when its manual clock has moved. A follower may be reporting activity from before
    /// the jump, which would otherwise renew a session that the jump has expired.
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
        // A jump of a manual clock is not a pause of the process.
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
