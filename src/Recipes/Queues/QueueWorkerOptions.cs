using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides options for a worker that was added with <c>AddQueueWorker</c>.</summary>
/// <remarks>The name of the options is the queue's name, or <c>"key:name"</c> with a keyed builder.</remarks>
public sealed class QueueWorkerOptions : BindableOptions
{
    private const int ConcurrencyLimit = 1000;

    /// <summary>Gets or sets how many items this instance processes at once, from 1 to 1,000. The default is 1.</summary>
    public int MaxConcurrency { get; set; } = 1;

    /// <summary>
    /// Gets or sets after how many failures of its handler or its deserialization an item is parked. The default, <see langword="null"/>,
    /// parks no item.
    /// </summary>
    /// <remarks>An instance parks an item only if it has begun and completed another one since it first failed on that item.</remarks>
    public int? MaxAttempts { get; set; }

    /// <summary>
    /// Gets or sets how long a handler can continue after the host begins to stop, before its token is canceled. The default,
    /// <see cref="Timeout.InfiniteTimeSpan"/>, stands for 80% of the host's shutdown timeout.
    /// </summary>
    public TimeSpan GracePeriod { get; set; } = Timeout.InfiniteTimeSpan;

    /// <summary>Gets or sets the kind of queue, which must be that of the producers. The default is <see cref="QueueKind.Fifo"/>.</summary>
    public QueueKind Kind { get; set; }

    /// <summary>Gets or sets the parent path of the item locks. The default is the queue's path with <c>-locks</c> appended.</summary>
    public string? LockPath { get; set; }

    internal string? Violation()
    {
        if (MaxConcurrency is < 1 or > ConcurrencyLimit)
            return Invariant($"{nameof(MaxConcurrency)} must be between 1 and {ConcurrencyLimit}.");
        if (MaxAttempts < 1)
            return $"{nameof(MaxAttempts)} must be at least 1, or null for no limit.";
        if (!Enum.IsDefined(Kind))
            return $"{nameof(Kind)} must be one of {string.Join(", ", Enum.GetNames<QueueKind>())}.";
        if (LockPath is not null && ZnodePath.Violation(LockPath) is { } reason)
            return $"{nameof(LockPath)} is not a valid znode path: {reason}.";
        return GracePeriods.Violation(GracePeriod);
    }
}
