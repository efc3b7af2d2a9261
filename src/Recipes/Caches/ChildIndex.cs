using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>An immutable index of znodes by parent. Each change copies only O(log n) nodes and shares the rest.</summary>
internal sealed class ChildIndex
{
    public static readonly ChildIndex Empty = new(ImmutableDictionary<ZnodePath, ImmutableList<Znode>>.Empty);

    private static readonly Comparer<Znode> ByPath = Comparer<Znode>.Create(static (x, y) => x.Path.CompareTo(y.Path));

    private readonly ImmutableDictionary<ZnodePath, ImmutableList<Znode>> _children;

    private ChildIndex(ImmutableDictionary<ZnodePath, ImmutableList<Znode>> children) => _children = children;

    public ImmutableList<Znode> ChildrenOf(ZnodePath parent) => _children.TryGetValue(parent, out ImmutableList<Znode>? list) ? list : [];

    /// <summary>Adds a znode, or replaces the one with the same path.</summary>
    public ChildIndex With(Znode znode)
    {
        if (znode.Path.IsRoot)
            return this;

        ZnodePath parent = znode.Path.Parent;
        ImmutableList<Znode> siblings = ChildrenOf(parent);
        int index = siblings.BinarySearch(znode, ByPath);
        return new(_children.SetItem(parent, index < 0 ? siblings.Insert(~index, znode) : siblings.SetItem(index, znode)));
    }

    /// <summary>Removes a znode that is in the index.</summary>
    public ChildIndex Without(Znode znode)
    {
        if (znode.Path.IsRoot)
            return this;

        ZnodePath parent = znode.Path.Parent;
        ImmutableList<Znode> siblings = _children[parent];
        return new(siblings.Count == 1
            ? _children.Remove(parent)
            : _children.SetItem(parent, siblings.RemoveAt(siblings.BinarySearch(znode, ByPath))));
    }
}
