using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that run a handler for each item of a queue.</summary>
public static class QueueProcessingExtensions
{
    /// <summary>Runs a handler for each item, one at a time, until canceled. A failed item does not stop the others.</summary>
    /// <remarks>
    /// An item is completed if the handler returns and its token is not canceled. If the handler throws, the lock is lost or the completion
    /// fails, the cause is logged and the item stays in the queue. This client then skips the item for a delay that doubles from a second to
    /// a minute, so the item loses its order. If you implement <see cref="IQueueItem"/> yourself, your item is disposed after that delay.
    /// An item that has crashed its consumer's process more than once waits for a minute to an hour.
    /// </remarks>
    /// <param name="queue">The queue.</param>
    /// <param name="handler">
    /// Processes an item, and must not dispose it. Its token is canceled when the item's lock is lost or
    /// <paramref name="cancellationToken"/> is canceled. It does not run in the caller's synchronization context.
    /// </param>
    /// <param name="cancellationToken">A token to stop processing. An unfinished item stays in the queue.</param>
    /// <returns>
    /// A task that is canceled after the handler has ended and its item is released. It succeeds only if the stream of
    /// <see cref="IDistributedQueue.TakeAsync"/> ends, as that of a test double can.
    /// </returns>
    /// <exception cref="AccessDeniedException">The client has no permission to list the queue or to lock items.</exception>
    /// <exception cref="ObjectDisposedException">The client is disposed.</exception>
    public static Task ProcessAsync(
        this IDistributedQueue queue, Func<IQueueItem, CancellationToken, Task> handler, CancellationToken cancellationToken = default) =>
        queue.ProcessAsync(handler, logger: null, cancellationToken);

    /// <inheritdoc cref="ProcessAsync(IDistributedQueue, Func{IQueueItem, CancellationToken, Task}, CancellationToken)" path="/*[not(self::param)]"/>
    /// <param name="queue">The queue.</param>
    /// <param name="handler">Processes an item. Its token is canceled when the item's lock is lost or processing stops.</param>
    /// <param name="logger">
    /// Receives the failures. If it is <see langword="null"/>, they go to the client's logger, or to standard error if you implement
    /// <see cref="IQueueItem"/> yourself.
    /// </param>
    /// <param name="cancellationToken">A token to stop processing. An unfinished item stays in the queue.</param>
    public static Task ProcessAsync(
        this IDistributedQueue queue, Func<IQueueItem, CancellationToken, Task> handler, ILogger? logger, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(queue);
        ArgumentNullException.ThrowIfNull(handler);
        return QueueProcessor.Of(handler, logger, TimeProvider.System).RunAsync(queue, cancellationToken);
    }
}
