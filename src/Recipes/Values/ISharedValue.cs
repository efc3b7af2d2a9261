using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Represents a value that is shared between processes and that you can read, update with compare-and-set, and observe.</summary>
/// <remarks>
/// The first write creates the znode, which is compatible with Curator's <c>SharedValue</c>. Until then, readers see the seed value. A
/// subscriber receives the latest value and then each newer one; a slow subscriber skips to the latest. A reconnect does not end the
/// sequence: it is reported as <see cref="Freshness.Suspended"/> followed by <see cref="Freshness.Resynced"/>.
/// </remarks>
/// <typeparam name="T">The type of the value.</typeparam>
public interface ISharedValue<T> : IObservable<Versioned<T>>, IAsyncDisposable
{
    /// <summary>Gets the path of the znode.</summary>
    ZnodePath Path { get; }

    /// <summary>
    /// Gets the latest value known to this process, without contacting the server. Until the first read completes, this is the seed value
    /// with the freshness <see cref="Freshness.Suspended"/>.
    /// </summary>
    Versioned<T> Current { get; }

    /// <summary>Reads the value from the connected server.</summary>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>The value and its version.</returns>
    /// <exception cref="UnreadableValueException">The znode's data cannot be deserialized to the value's type.</exception>
    ValueTask<Versioned<T>> GetAsync(CancellationToken cancellationToken = default);

    /// <summary>Replaces the value only if it has not been written since it was read (compare-and-set).</summary>
    /// <param name="expected">The previously read value and version.</param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">A token to cancel the wait. A write that was already sent might still be applied.</param>
    /// <returns>The new value and its version, or <see langword="null"/> if the value was changed or deleted in the meantime.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost, and the value might have been written.</exception>
    ValueTask<Versioned<T>?> TrySetAsync(Versioned<T> expected, T value, CancellationToken cancellationToken = default);

    /// <summary>Replaces the value, regardless of its current version.</summary>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">A token to cancel the wait. A write that was already sent might still be applied.</param>
    /// <returns>The new value and its version.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost, and the value might have been written.</exception>
    ValueTask<Versioned<T>> SetAsync(T value, CancellationToken cancellationToken = default);

    /// <summary>
    /// Computes a new value from the current one and writes it, retrying whenever another writer changes the value first.
    /// </summary>
    /// <param name="change">The function that computes the new value. It can run more than once and should have no side effects.</param>
    /// <param name="cancellationToken">A token to cancel the wait. A write that was already sent might still be applied.</param>
    /// <returns>The value that was written, and its version.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost, and the last computed value might have been written.</exception>
    ValueTask<Versioned<T>> UpdateAsync(Func<T, T> change, CancellationToken cancellationToken = default);

    /// <summary>Returns the values as an asynchronous stream for use with <c>await foreach</c>.</summary>
    /// <param name="cancellationToken">A token that ends the stream.</param>
    /// <returns>The stream of values.</returns>
    IAsyncEnumerable<Versioned<T>> WatchAsync(CancellationToken cancellationToken = default);
}
