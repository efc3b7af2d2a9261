using System.Runtime.CompilerServices;

namespace Coordination.Testing;

/// <summary>
/// Polls for a change that raises no event, such as in a server's counters or a process's file descriptors. If an event exists, await it
/// instead. A timeout's message has the caller's description and the source text of the condition.
/// </summary>
public static class Eventually
{
    // The interval grows during a long wait, because polling another process is expensive on a small machine.
    private const int FirstInterval = 10;
    private const int LongestInterval = 100;

    /// <summary>Polls until a condition holds. <paramref name="describe"/> supplies the message for a timeout.</summary>
    /// <exception cref="TimeoutException">The condition did not hold within <paramref name="timeout"/>.</exception>
    public static async Task HoldsAsync(
        Func<Task<bool>> condition, TimeSpan timeout, Func<string> describe, CancellationToken cancellationToken = default,
        [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        for (int interval = FirstInterval; ; interval = Math.Min(interval + FirstInterval, LongestInterval))
        {
            // Read the deadline before the condition, so that the condition is always checked once more after the deadline.
            bool isLast = deadline.IsCancellationRequested;
            if (await condition())
                return;
            if (isLast)
            {
                cancellationToken.ThrowIfCancellationRequested();
                throw new TimeoutException($"Timed out after {timeout}: {describe()}\nCondition: {expression}");
            }

            // With jitter, continue as early as possible, so that a paused thread has no time to catch up.
            await Task.Delay(Jitter.IsOn ? interval / FirstInterval : interval, cancellationToken);
        }
    }

    /// <summary>Polls until a condition holds. <paramref name="describe"/> supplies the message for a timeout.</summary>
    /// <exception cref="TimeoutException">The condition did not hold within <paramref name="timeout"/>.</exception>
    public static Task HoldsAsync(
        Func<bool> condition, TimeSpan timeout, Func<string> describe, CancellationToken cancellationToken = default,
        [CallerArgumentExpression(nameof(condition))] string expression = "") =>
        HoldsAsync(() => Task.FromResult(condition()), timeout, describe, cancellationToken, expression);

    /// <summary>Polls until a condition holds, for at most <see cref="Hang.Limit"/> and until the test is cancelled.</summary>
    public static Task HoldsAsync(
        Func<Task<bool>> condition, Func<string> describe, [CallerArgumentExpression(nameof(condition))] string expression = "") =>
        HoldsAsync(condition, Hang.Limit, describe, CurrentTest.Cancellation, expression);

    /// <inheritdoc cref="HoldsAsync(Func{Task{bool}}, Func{string}, string)"/>
    public static Task HoldsAsync(
        Func<bool> condition, Func<string> describe, [CallerArgumentExpression(nameof(condition))] string expression = "") =>
        HoldsAsync(() => Task.FromResult(condition()), describe, expression);
}
