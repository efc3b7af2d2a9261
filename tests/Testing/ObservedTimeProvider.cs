using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Testing;

/// <summary>
/// A <see cref="FakeTimeProvider"/> that lets a test wait until a timer is set. Code often sets a timer on another thread, and if the test
/// advanced the clock too early, the timer would never fire.
/// </summary>
public sealed class ObservedTimeProvider : FakeTimeProvider
{
    private readonly ConcurrentDictionary<ObservedTimer, DateTimeOffset> _deadlines = new();

    /// <summary>
    /// Waits until at least <paramref name="timers"/> timers are set to fire exactly <paramref name="dueTime"/> from now. A periodic timer
    /// counts only for its first firing.
    /// </summary>
    public Task WaitForTimerAsync(TimeSpan dueTime, int timers = 1) => Eventually.HoldsAsync(
        () => _deadlines.Values.Count(deadline => deadline == GetUtcNow() + dueTime) >= timers,
        () => $"expected {timers} of the timers to be due in {dueTime}, but they are due in "
            + $"[{string.Join(", ", _deadlines.Values.Select(deadline => deadline - GetUtcNow()).Order())}].");

    /// <summary>Calls <see cref="WaitForTimerAsync"/>, and then advances the clock so that the timers fire.</summary>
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
    /// Advances the clock in steps until a task completes, and then awaits the task. More steps pass on a busy machine, so keep the step
    /// far shorter than any timeout that must not fire.
    /// </summary>
    public async Task AdvanceUntilAsync(Task task, TimeSpan step, [CallerArgumentExpression(nameof(task))] string expression = "")
    {
        await Eventually.HoldsAsync(Step, () => $"{expression} did not complete in steps of {step}.");
        await task;

        bool Step()
        {
            if (!task.IsCompleted)
                Advance(step);
            return task.IsCompleted;
        }
    }

    /// <inheritdoc/>
    public override long GetTimestamp()
    {
        // The I/O threads of clients and servers run no tasks, but they read their clock before they handle replies and events.
        if (!Thread.CurrentThread.IsThreadPoolThread)
            Jitter.Pause();
        return base.GetTimestamp();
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
