using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Provides an extension method that adds an item without a <see cref="QueuePlace"/>.</summary>
public static class QueuePutExtensions
{
    /// <summary>Adds an item to a queue whose kind needs no priority, due time or ID.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="data">The content of the item.</param>
    /// <param name="cancellationToken">A token to cancel the wait. The item might still be added.</param>
    /// <returns>A task that completes when the item has been added.</returns>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost, and the item might have been added. Adding it again can create a duplicate.
    /// </exception>
    /// <exception cref="ArgumentException">The queue's kind needs a <see cref="QueuePlace"/>.</exception>
    public static ValueTask PutAsync(this IDistributedQueue queue, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(queue);
        return queue.PutAsync(data, place: default, cancellationToken);
    }
}
