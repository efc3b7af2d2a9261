using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Records which znodes in some subtrees have changed, so that you can update a copy without reading the whole tree again.</summary>
/// <remarks>
/// Unlike a watch stream, the tracker is ordered with the client's responses: when a read completes, every change that the server applied
/// before that read has been recorded. A tracker is valid for one connection. Start a new one when <see cref="TakeChanges"/> returns
/// <see langword="null"/>.
/// </remarks>
public interface IZnodeChangeTracker : IDisposable
{
    /// <summary>Returns the znodes that were created, set or deleted since the previous call.</summary>
    /// <returns>
    /// The paths, or <see langword="null"/> if changes may have been missed because the connection was lost, more than 100,000 paths were
    /// waiting, or the tracker is disposed.
    /// </returns>
    IReadOnlyCollection<ZnodePath>? TakeChanges();

    /// <summary>Compares stats to find which of your cached znodes are still current after an earlier tracker became invalid.</summary>
    /// <remarks>
    /// Read all other znodes again. List a znode's children again unless the number of its children in the result equals the child count in
    /// its new stat. The result is empty if the servers' data was replaced or restored, or if the earlier tracker belongs to another
    /// client.
    /// </remarks>
    /// <param name="earlier">The tracker that was valid when you read the znodes. It may be disposed.</param>
    /// <param name="znodes">The znodes as you last read them.</param>
    /// <param name="cancellationToken">A token that cancels the reads.</param>
    /// <returns>The znodes that are readable and unchanged, each with its current stat.</returns>
    ValueTask<IReadOnlyDictionary<ZnodePath, Znode>> FindUnchangedAsync(
        IZnodeChangeTracker earlier, IEnumerable<Znode> znodes, CancellationToken cancellationToken = default);
}
