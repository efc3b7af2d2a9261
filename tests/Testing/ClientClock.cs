using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Testing;

/// <summary>
/// A <see cref="FakeTimeProvider"/> that can wait until a timer is started. A timer that another thread starts after the clock was advanced
/// would never fire.
/// </summary>
public sealed class ClientClock : FakeTimeProvider
{
    private readonly ConcurrentDictionary<(TimeSpan Timeout, DateTimeOffset StartedAt), int> _started = new();

    /// <summary>Waits until timers with this timeout have started since the clock last moved.</summary>
    public Task WaitForTimerAsync(TimeSpan timeout, int timers = 1) => Eventually.HoldsAsync(
        () => _started.GetValueOrDefault((timeout, GetUtcNow())) >= timers, Hang.Limit, () => $"no timer of {timeout} was started");

    /// <summary>Waits like <see cref="WaitForTimerAsync"/>, and then advances the clock by the timeout.</summary>
    public async Task ElapseAsync(TimeSpan timeout, int timers = 1)
    {
        await WaitForTimerAsync(timeout, timers);
        Advance(timeout);
    }

    /// <summary>
    /// Advances the clock in steps until a task completes, and then awaits the task. A busy machine takes more steps, so a step must be far
    /// shorter than any timeout that should not fire.
    /// </summary>
    public async Task AdvanceUntilAsync(Task task, TimeSpan step)
    {
        await Eventually.HoldsAsync(Step, Hang.Limit, static () => "the task did not complete");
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
        DateTimeOffset now = GetUtcNow();
        ITimer timer = base.CreateTimer(callback, state, dueTime, period);
        _started.AddOrUpdate((dueTime, now), 1, static (_, count) => count + 1);
        return timer;
    }
}
