using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The operations that the watch engine needs on one type of view.</summary>
internal abstract class ViewTraits<TView>
    where TView : class
{
    /// <summary>
    /// Returns the znode's czxid and ctime, or null if it is absent. A zxid alone can be reused after the servers' data is replaced.
    /// </summary>
    public abstract (long Czxid, long Ctime)? Identity(TView view);

    public abstract bool SameState(TView left, TView right);

    public abstract Freshness FreshnessOf(TView view);

    public abstract TView With(TView view, Freshness freshness);

    public abstract TView Absent(TView view);

    /// <summary>The identity of a znode. The root keeps its identity even if the chroot is deleted and created again.</summary>
    protected static (long Czxid, long Ctime) IdentityOf(ZnodePath path, ZnodeStat stat) => path.IsRoot ? default : (stat.Czxid, stat.Ctime);
}

internal sealed class ZnodeViewTraits : ViewTraits<ZnodeView>
{
    public static readonly ZnodeViewTraits Instance = new();

    /// <inheritdoc/>
    public override (long Czxid, long Ctime)? Identity(ZnodeView view) =>
        view.Current is { } znode ? IdentityOf(view.Path, znode.Stat) : null;

    /// <inheritdoc/>
    public override bool SameState(ZnodeView left, ZnodeView right) =>
        (left.Current?.Stat.Czxid == right.Current?.Stat.Czxid && left.Current?.Stat.Mzxid == right.Current?.Stat.Mzxid)
        || (TreeCopy.IsBlankRoot(left.Current) && TreeCopy.IsBlankRoot(right.Current));

    /// <inheritdoc/>
    public override Freshness FreshnessOf(ZnodeView view) => view.Freshness;

    /// <inheritdoc/>
    public override ZnodeView With(ZnodeView view, Freshness freshness) => view with { Freshness = freshness };

    /// <inheritdoc/>
    public override ZnodeView Absent(ZnodeView view) => view with { Current = null };
}

internal sealed class ChildrenViewTraits : ViewTraits<ChildrenView>
{
    public static readonly ChildrenViewTraits Instance = new();

    /// <inheritdoc/>
    public override (long Czxid, long Ctime)? Identity(ChildrenView view) =>
        view.Current is { } children ? IdentityOf(view.Path, children.Stat) : null;

    /// <inheritdoc/>
    public override bool SameState(ChildrenView left, ChildrenView right) =>
        (left.Current?.Stat.Czxid == right.Current?.Stat.Czxid && left.Current?.Stat.Pzxid == right.Current?.Stat.Pzxid)
        || (IsEmptyRoot(left) && IsEmptyRoot(right));

    /// <inheritdoc/>
    public override Freshness FreshnessOf(ChildrenView view) => view.Freshness;

    /// <inheritdoc/>
    public override ChildrenView With(ChildrenView view, Freshness freshness) => view with { Freshness = freshness };

    /// <inheritdoc/>
    public override ChildrenView Absent(ChildrenView view) => view with { Current = null };

    // Creating or deleting an empty chroot is not a change.
    private static bool IsEmptyRoot(ChildrenView view) => view is { Path.IsRoot: true, Current.Names.Count: 0 };
}
