using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents a counter that is shared between processes. Its value is zero until it is first written.</summary>
public interface IDistributedCounter
{
    /// <summary>Reads the counter from the connected server.</summary>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The current value.</returns>
    /// <exception cref="UnreadableValueException">The znode's data does not match the counter's layout.</exception>
    ValueTask<long> GetAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds to the counter at most once. If a lost connection makes it impossible to tell whether the addition was applied, the result is
    /// <see cref="CounterOutcome.Unknown"/> and the addition is not repeated.
    /// </summary>
    /// <param name="delta">The amount to add. Use a negative value to subtract.</param>
    /// <param name="cancellationToken">A token to cancel the wait. An addition whose write has begun might still be applied.</param>
    /// <returns>The outcome, and the values before and after the addition.</returns>
    /// <exception cref="ConnectionUnavailableException">No server could be reached. The counter was not changed.</exception>
    /// <exception cref="OverflowException">The sum is out of range for the counter's layout. The counter was not changed.</exception>
    /// <exception cref="UnreadableValueException">The znode's data does not match the counter's layout.</exception>
    ValueTask<CounterResult> AddAsync(long delta, CancellationToken cancellationToken = default);

    /// <summary>Sets the counter, regardless of its current value.</summary>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">A token to cancel the wait. A write that was already sent might still be applied.</param>
    /// <returns>A task that completes when the value has been written.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost, and the value might have been written.</exception>
    ValueTask SetAsync(long value, CancellationToken cancellationToken = default);
}

/// <summary>Specifies how a counter is stored in its znode.</summary>
public enum CounterLayout
{
    /// <summary>An 8-byte big-endian integer. Compatible with Curator's <c>DistributedAtomicLong</c>.</summary>
    Int64,

    /// <summary>
    /// A 4-byte big-endian integer. Compatible with Curator's <c>SharedCount</c> and <c>DistributedAtomicInteger</c>, and with kazoo's
    /// <c>Counter</c> when <c>support_curator</c> is set.
    /// </summary>
    Int32,
}

/// <summary>Specifies the outcome of adding to a counter.</summary>
public enum CounterOutcome
{
    /// <summary>The addition was applied exactly once.</summary>
    Applied,

    /// <summary>The connection was lost, and the addition might have been applied.</summary>
    Unknown,
}

/// <summary>Represents the result of adding to a counter.</summary>
/// <param name="Outcome">Whether the addition is known to have been applied.</param>
/// <param name="Before">The value before the addition.</param>
/// <param name="After">
/// The value after the addition. If the outcome is <see cref="CounterOutcome.Unknown"/>, this is the value that the addition would have
/// produced.
/// </param>
public readonly record struct CounterResult(CounterOutcome Outcome, long Before, long After)
{
    /// <summary>Gets a value that indicates whether the addition is known to have been applied.</summary>
    public bool IsApplied => Outcome == CounterOutcome.Applied;

    /// <summary>Gets the value after the addition, or throws if the outcome is unknown.</summary>
    /// <exception cref="OutcomeUnknownException">It is unknown whether the addition was applied.</exception>
    public long Value => IsApplied
        ? After
        : throw new OutcomeUnknownException(
            "The connection was lost, so it is unknown whether the addition was applied. Check IsApplied before reading Value.");
}
