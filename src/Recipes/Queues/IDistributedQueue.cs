using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Represents a work queue with at-least-once delivery to competing consumers.</summary>
/// <remarks>
/// An item is locked while a consumer processes it and is deleted on completion. If the consumer crashes, another consumer receives the
/// item. The queue uses Curator's znode layout and is suitable for thousands of items, not millions.
/// </remarks>
public interface IDistributedQueue
{
    /// <summary>Gets the parent path of the item znodes.</summary>
    ZnodePath Path { get; }

    /// <summary>Adds an item to the queue.</summary>
    /// <param name="data">The content of the item.</param>
    /// <param name="place">The priority, due time or ID of the item, if the queue's kind requires one.</param>
    /// <param name="cancellationToken">A token to cancel the wait. The item might still be added.</param>
    /// <returns>A task that completes when the item has been added.</returns>
    /// <exception cref="OutcomeUnknownException">
    /// The connection was lost, and the item might have been added. Adding it again can create a duplicate.
    /// </exception>
    /// <exception cref="ArgumentException"><paramref name="place"/> does not match the queue's kind.</exception>
    ValueTask PutAsync(ReadOnlyMemory<byte> data, QueuePlace place = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Takes items one at a time, waiting when none is available. Dispose each item. Multiple consumers, in one process or several, share
    /// the items.
    /// </summary>
    /// <remarks>
    /// A disposed item is delivered again at once. Prefer <c>ProcessAsync</c> in <see cref="QueueProcessingExtensions"/>, which delays an
    /// item that fails.
    /// </remarks>
    /// <param name="cancellationToken">
    /// A token that ends the stream. You remain responsible for any item that you have already received.
    /// </param>
    /// <returns>The stream of items.</returns>
    IAsyncEnumerable<IQueueItem> TakeAsync(CancellationToken cancellationToken = default);

    /// <summary>Counts the items, including those that are being processed.</summary>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The number of items, as known to the connected server.</returns>
    ValueTask<int> CountAsync(CancellationToken cancellationToken = default);
}

/// <summary>
/// Represents an item that is locked for processing. Disposing it without calling <see cref="CompleteAsync"/> returns it to its original
/// position in the queue.
/// </summary>
public interface IQueueItem : IAsyncDisposable
{
    /// <summary>Gets the path of the item's znode.</summary>
    ZnodePath Path { get; }

    /// <summary>Gets the content of the item. If a Curator producer stored several elements in the znode, this is the first one.</summary>
    ReadOnlyMemory<byte> Data { get; }

    /// <summary>Gets all elements in the znode. There is only one unless a Curator producer stored several.</summary>
    IReadOnlyList<ReadOnlyMemory<byte>> Elements { get; }

    /// <summary>
    /// Gets a token that is canceled when the session that locks the item is lost. Other consumers can then take the item.
    /// </summary>
    CancellationToken HandleLostToken { get; }

    /// <inheritdoc cref="IFenced.CreateLinkedTokenSource"/>
    CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, HandleLostToken);

    /// <summary>Marks the item as processed by deleting it.</summary>
    /// <param name="cancellationToken">A token to cancel the wait. The item might still be deleted.</param>
    /// <returns>
    /// <see langword="true"/> if the item was deleted; <see langword="false"/> if its lock was lost, in which case another consumer
    /// processes or has processed it.
    /// </returns>
    /// <exception cref="ConnectionUnavailableException">No server could be reached. The item is still in the queue.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection or session was lost, and the item might have been deleted. Call this method again while the lock is held to determine
    /// the result.
    /// </exception>
    /// <exception cref="CoordinationException">
    /// The server rejected the request. The item stays in the queue and remains locked until you dispose it.
    /// </exception>
    ValueTask<bool> CompleteAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Atomically moves the item after all other items of the same priority or due time. Use it when you cannot process the item now.
    /// </summary>
    /// <param name="cancellationToken">A token to cancel the wait. The item might still be moved.</param>
    /// <returns><see langword="true"/> if the item was moved; <see langword="false"/> if its lock was lost.</returns>
    /// <exception cref="ConnectionUnavailableException">No server could be reached. The item was not moved.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The connection or session was lost, and the item might have been moved. See <see cref="CompleteAsync"/>.
    /// </exception>
    /// <exception cref="CoordinationException">
    /// The server rejected the request, for example because the client has no permission to create items. The item was not moved and
    /// remains locked until you dispose it.
    /// </exception>
    ValueTask<bool> RequeueAsync(CancellationToken cancellationToken = default);
}
