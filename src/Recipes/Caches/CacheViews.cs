using System.Collections.Immutable;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal sealed class CacheViews : SnapshotBuilder<ZnodeCacheView>
{
    private readonly ZnodePath _root;
    private readonly ImmutableSortedDictionary<ZnodePath, Znode>.Builder _znodes = ImmutableSortedDictionary.CreateBuilder<ZnodePath, Znode>();
    private ChildIndex _children = ChildIndex.Empty;

    private CacheViews(ZnodePath root) => _root = root;

    /// <summary>Watches a path and emits a complete view after the initial read and after each change.</summary>
    public static IObservable<ZnodeCacheView> Follow(ICoordinationClient client, ZnodePath root, CacheScope scope)
    {
        // A single znode does not need a recursive watch.
        if (scope == CacheScope.Node)
            return client.Observe(root).Select(static view => Of(view));

        return Observe(() => client.ObserveTree(root, OptionsOf(scope)), () => new CacheViews(root));
    }

    public static TreeObserveOptions OptionsOf(CacheScope scope) => new()
    {
        MaxDepth = scope switch
        {
            CacheScope.Node => 0,
            CacheScope.Children => 1,
            _ => null,
        },
    };

    /// <summary>
    /// Replaces a view that a slow subscriber has not received yet with a newer view. If the skipped view was marked <c>Resynced</c>, the
    /// mark carries over to a live view, so that the subscriber still learns of the reconnect.
    /// </summary>
    public static ZnodeCacheView Merge(ZnodeCacheView waiting, ZnodeCacheView newer) =>
        newer.With(ObservableReading.Merge(waiting.Freshness, newer.Freshness));

    protected override bool Apply(TreeChange change)
    {
        if (change.After is { } znode)
        {
            _znodes[change.Path] = znode;
            _children = _children.With(znode);
        }
        else if (_znodes.TryGetValue(change.Path, out Znode? removed))
        {
            _znodes.Remove(change.Path);
            _children = _children.Without(removed);
        }

        return true;
    }

    protected override ZnodeCacheView Build(Freshness freshness) => new(_root, _znodes.ToImmutable(), _children, freshness);

    private static ZnodeCacheView Of(ZnodeView view) => new(view.Path, view.Current is { } znode ? [znode] : [], view.Freshness);
}
