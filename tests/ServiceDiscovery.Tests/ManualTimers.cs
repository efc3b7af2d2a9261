using System.Collections.Concurrent;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>The system's time, except that timers of one duration fire only when the test says so.</summary>
internal sealed class ManualTimers(TimeSpan duration) : TimeProvider
{
    private readonly ConcurrentDictionary<ManualTimer, bool> _armed = new();

    public int Armed => _armed.Count;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ManualTimer timer = new(this, duration, System.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan))
        {
            Callback = () => callback(state),
        };
        timer.Change(dueTime, period);
        return timer;
    }

    public void Fire()
    {
        foreach ((ManualTimer timer, bool isPeriodic) in _armed.ToArray())
        {
            if (isPeriodic || _armed.TryRemove(timer, out _))
                timer.Callback();
        }
    }

    private sealed class ManualTimer(ManualTimers owner, TimeSpan manual, ITimer real) : ITimer
    {
        public required Action Callback { get; init; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime != manual)
            {
                owner._armed.TryRemove(this, out _);
                return real.Change(dueTime, period);
            }

            owner._armed[this] = period > TimeSpan.Zero;
            return real.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public void Dispose()
        {
            owner._armed.TryRemove(this, out _);
            real.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
