using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Testing;

/// <summary>
/// A <see cref="FakeTimeProvider"/> that shows which timers are set. Code often sets a timer on another thread, and a test that advances
/// the clock before that would leave the timer waiting forever.
/// </summary>
public sealed class ObservedTimeProvider : FakeTimeProvider
{
    private readonly ConcurrentDictionary<ObservedTimer, DateTimeOffset> _deadlines = new();

    /// <summary>Waits until a number of timers are set to fire for the first time exactly this long from now.</summary>
    public Task WaitForTimerAsync(TimeSpan dueTime, int timers = 1) => Eventually.HoldsAsync(
        () => _deadlines.Values.Count(deadline => deadline == GetUtcNow() + dueTime) >= timers, () => $"no timer is due in {dueTime}.");

    /// <summary>Waits as <see cref="WaitForTimerAsync"/> does, then advances the clock to that timer.</summary>
    public async Task AdvanceToTimerAsync(TimeSpan dueTime, int timers = 1)
    {
        await WaitForTimerAsync(dueTime, timers);
        Advance(dueTime);
    }

    /// <summary>Advances the clock in steps until a condition holds. Use it when the number of retries does not matter.</summary>
    public Task AdvanceUntilAsync(TimeSpan step, Func<bool> condition, string what) => Eventually.HoldsAsync(
        () =>
        {
            Advance(step);
            return condition();
        },
        () => $"expected that {what}.");

    /// <summary>
    /// Advances the clock in steps until a task completes, and then awaits the task. A busy machine takes more steps, so a step must be far
    /// shorter than any timeout that should not fire.
    /// </summary>
    public async Task AdvanceUntilAsync(Task task, TimeSpan step)
    {
        await Eventually.HoldsAsync(Step, static () => "the task did not complete.");
        await task;

        bool Step()
        {
            if (!task.IsCompleted)
                Advance(step);
            return task.IsCompleted;
        }
    }

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ObservedTimer(this, base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class ObservedTimer(ObservedTimeProvider owner, ITimer inner) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            DateTimeOffset now = owner.GetUtcNow();
            bool isChanged = inner.Change(dueTime, period);
            if (isChanged && dueTime > TimeSpan.Zero)
                owner._deadlines[this] = now + dueTime;
            else
                owner._deadlines.TryRemove(this, out _);
            return isChanged;
        }

        public void Dispose()
        {
            inner.Dispose();
            owner._deadlines.TryRemove(this, out _);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
