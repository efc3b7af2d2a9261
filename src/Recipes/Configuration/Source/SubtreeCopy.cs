using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A copy of the znodes that outlives a connection, so that the next reader can skip the unchanged ones.</summary>
internal sealed class SubtreeCopy
{
    private readonly Dictionary<ZnodePath, Znode> _znodes = [];
    private IZnodeChangeTracker? _readUnder;

    public void Clear() => _znodes.Clear();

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
