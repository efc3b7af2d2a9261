using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The changes that bring a copy of the subtrees to a consistent snapshot of the server's state.</summary>
/// <param name="Znodes">The new state of each znode; null for a deleted one.</param>
/// <param name="IsComplete">Whether this is a full listing, so that any znode not in it no longer exists.</param>
internal sealed record SubtreeChanges(IReadOnlyDictionary<ZnodePath, Znode?> Znodes, bool IsComplete);

/// <summary>Watches subtrees and reads consistent snapshots of them. One caller uses it at a time.</summary>
internal interface ISubtreeReader : IDisposable
{
    /// <summary>Whether the reader may have missed changes and must be replaced.</summary>
    bool IsBroken { get; }

    /// <summary>Whether collected changes are waiting to be read.</summary>
    bool HasPending { get; }

    /// <summary>How many rounds of reads <see cref="TryReadAsync"/> makes before it gives up on znodes that keep changing.</summary>
    int MaxPasses { get; }

    /// <summary>Collects the change notifications that have arrived.</summary>
    /// <returns>Whether one of them is for a znode that was not already waiting to be read.</returns>
    bool CollectChanges();

    /// <summary>Reads the changes since the previous result.</summary>
    /// <param name="everything">Whether to read every znode. The first read always does.</param>
    /// <returns>The changes, or null if the reader is broken or the znodes kept changing for <see cref="MaxPasses"/> passes.</returns>
    /// <exception cref="InvalidDataException">The subtrees are too large.</exception>
    Task<SubtreeChanges?> TryReadAsync(bool everything, CancellationToken cancellationToken);
}
