using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The znodes as last read. The copy outlives a connection, so that the next reader can skip those that did not change.</summary>
internal sealed class SubtreeCopy
{
    private readonly Dictionary<ZnodePath, Znode> _znodes = [];
    private IZnodeChangeTracker? _readUnder;

    public void Clear() => _znodes.Clear();

    /// <summary>Records the result of a read that was made while the tracker was valid.</summary>
    public void Apply(SubtreeChanges changes, IZnodeChangeTracker tracker)
    {
        if (changes.IsComplete)
            Clear();
        _readUnder = tracker;
        foreach ((ZnodePath path, Znode? znode) in changes.Znodes)
        {
            if (znode is null)
                _znodes.Remove(path);
            else
                _znodes[path] = znode;
        }
    }

    /// <inheritdoc cref="IZnodeChangeTracker.FindUnchangedAsync"/>
    public ValueTask<IReadOnlyDictionary<ZnodePath, Znode>> FindUnchangedAsync(IZnodeChangeTracker tracker, CancellationToken cancellationToken) =>
        tracker.FindUnchangedAsync(_readUnder ?? tracker, _znodes.Values, cancellationToken);
}
