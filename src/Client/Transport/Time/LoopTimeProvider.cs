namespace Coordination.Client;

/// <summary>
/// Timers that the I/O thread fires itself, so that a starved thread pool cannot delay a reconnect. Thread-safe, because an application's
/// retry strategy can create or dispose a timer on any thread.
/// </summary>
internal sealed class LoopTimeProvider(IClientClock clock, Action wake) : TimeProvider
{
    private readonly List<LoopTimer> _timers = [];

    /// <inheritdoc/>
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public TimeSpan? NextDue
    {
        get
        {
            TimeSpan? next = null;
            lock (_timers)
            {
                foreach (LoopTimer timer in _timers)
                {
                    if (next is null || timer.DueAt < next)
                        next = timer.DueAt;
                }
            }

            return next;
        }
    }

    /// <inheritdoc/>
    public override long GetTimestamp() => clock.Now.Ticks;

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new LoopTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    public void RunDue()
    {
        LoopTimer[] due;
        lock (_timers)
        {
            if (_timers.Count == 0)
                return;

            TimeSpan now = clock.Now;
            due = [.. _timers.Where(timer => timer.DueAt <= now)];
            _timers.RemoveAll(timer => timer.DueAt <= now);
        }

        foreach (LoopTimer timer in due)
            timer.Fire();
    }

    private void Wake() => wake();

    private sealed class LoopTimer(LoopTimeProvider owner, TimerCallback callback, object? state) : ITimer
    {
        private TimeSpan _period;

        public TimeSpan DueAt { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (owner._timers)
            {
                owner._timers.Remove(this);
                _period = period;
                if (dueTime < TimeSpan.Zero)
                    return true;

                DueAt = new TimeSpan(owner.GetTimestamp()) + dueTime;
                owner._timers.Add(this);
            }

            owner.Wake();
            return true;
        }

        public void Fire()
        {
            if (_period > TimeSpan.Zero)
                Change(_period, _period);
            callback(state);
        }

        public void Dispose()
        {
            lock (owner._timers)
                owner._timers.Remove(this);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
