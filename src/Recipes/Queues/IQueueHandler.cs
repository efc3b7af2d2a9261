namespace Coordination.Recipes;

/// <summary>Processes the items of a queue. Register it with <c>AddQueueWorker</c>. Each item has its own service scope.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public interface IQueueHandler<T>
{
    /// <summary>Processes a value. The item is deleted if the method returns before its token is canceled, and is retried if it throws.</summary>
    /// <param name="message">The value and its item.</param>
    /// <param name="cancellationToken">Is canceled when the item's lock is lost, or when the grace period of a stop has ended.</param>
    /// <returns>A task that completes when the value has been processed.</returns>
    Task HandleAsync(QueueMessage<T> message, CancellationToken cancellationToken);
}

/// <summary>Represents a value that an <see cref="IQueueHandler{T}"/> receives.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="value">The value.</param>
public sealed class QueueMessage<T>(T value)
{
    /// <summary>Gets the value.</summary>
    public T Value { get; } = value;

    /// <summary>Gets the name of the item's znode, such as <c>queue-0000000042</c>. It is the same in every attempt.</summary>
    public string Name { get; init; } = "";

    /// <summary>Gets the number of this attempt, which is one more than the item's recorded failures and crashes.</summary>
    public int Attempt { get; init; } = 1;

    /// <summary>Gets the delay that was passed to <see cref="Postpone"/>, or <see langword="null"/>.</summary>
    public TimeSpan? PostponedFor { get; private set; }

    /// <summary>Keeps the item in the queue when the handler returns, without counting a failure.</summary>
    /// <param name="delay">How long this process skips the item. Other processes can take it at once.</param>
    /// <exception cref="ArgumentOutOfRangeException">The delay is not positive, or is longer than a day.</exception>
    public void Postpone(TimeSpan delay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, TimeSpan.FromDays(1));
        PostponedFor = delay;
    }
}
