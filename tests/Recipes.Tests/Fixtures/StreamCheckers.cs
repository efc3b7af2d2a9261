using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>
/// The observed state of a znode. The stat is null if the znode is missing, and the children are null if the view omits them.
/// </summary>
internal sealed record ObservedState(ZnodePath Path, Freshness Freshness, ZnodeStat? Stat, IReadOnlyList<string>? Children = null);

/// <summary>
/// Checks the views of a znode or its children. A recreated znode must first be reported as absent. <c>changedAt</c> returns the zxid of
/// the last change that this kind of view reports.
/// </summary>
internal sealed class ViewChecker<T>(Func<T, ObservedState> inspect, Func<ZnodeStat, long> changedAt) : StreamChecker<T>
{
    private ObservedState? _last;
    private long _newest;

    protected override void See(T value)
    {
        ObservedState seen = inspect(value);
        if (seen.Stat is { } now)
        {
            if (_last?.Stat is { } before && before.Czxid != now.Czxid)
                RecordViolation($"{seen.Path} changed its czxid from {before.Czxid:x} to {now.Czxid:x} without being reported as absent");
            if (changedAt(now) < _newest)
                RecordViolation($"{seen.Path} regressed from {_newest:x} to {changedAt(now):x}");
            _newest = changedAt(now);
        }

        _last = seen;
    }

    protected override bool IsAt(IReadOnlyDictionary<ZnodePath, Znode> tree)
    {
        if (_last is not { Freshness: not Freshness.Suspended } last)
            return false;
        if (!tree.TryGetValue(last.Path, out Znode? znode) || last.Stat is not { } stat)
            return znode is null && last.Stat is null;
        return stat.Czxid == znode.Stat.Czxid && changedAt(stat) == changedAt(znode.Stat)
            && (last.Children is null || last.Children.SequenceEqual(
                tree.Keys.Where(path => path.Parent == last.Path).Select(static path => path.Name).Order(StringComparer.Ordinal)));
    }
}

/// <summary>Checks that each change to a subtree is consistent with the earlier changes.</summary>
internal sealed class TreeChecker : StreamChecker<TreeChange>
{
    private readonly Dictionary<ZnodePath, Znode> _known = [];
    private TreeChangeKind _state = TreeChangeKind.Suspended;

    protected override void See(TreeChange value)
    {
        if (value.Kind >= TreeChangeKind.Initialized)
        {
            _state = value.Kind;
            return;
        }

        Znode? known = _known.GetValueOrDefault(value.Path);
        if (known?.Stat.Mzxid != value.Before?.Stat.Mzxid || known?.Stat.Czxid != value.Before?.Stat.Czxid)
            RecordViolation($"{value.Kind} {value.Path}: Before has mzxid {value.Before?.Stat.Mzxid:x}, expected {known?.Stat.Mzxid:x}");
        if (value.Kind == TreeChangeKind.Updated && value.Before?.Stat.Czxid != value.After?.Stat.Czxid)
            RecordViolation($"{value.Path} was recreated but reported as updated");
        if (value.After is { } znode)
            _known[value.Path] = znode;
        else
            _known.Remove(value.Path);
    }

    protected override bool IsAt(IReadOnlyDictionary<ZnodePath, Znode> tree) =>
        _state != TreeChangeKind.Suspended && _known.Count == tree.Count
        && tree.Values.All(znode => _known.GetValueOrDefault(znode.Path)?.Stat.Mzxid == znode.Stat.Mzxid);
}

/// <summary>Checks the views of a cache, which may skip states but never return to an older one.</summary>
internal sealed class CacheChecker(CacheScope scope) : StreamChecker<ZnodeCacheView>
{
    private readonly Dictionary<ZnodePath, long> _newest = [];
    private ZnodeCacheView? _last;

    protected override void See(ZnodeCacheView value)
    {
        foreach (Znode znode in value.Znodes.Values)
        {
            if (znode.Stat.Mzxid < _newest.GetValueOrDefault(znode.Path))
                RecordViolation($"{znode.Path} regressed to {znode.Stat.Mzxid:x}");
            _newest[znode.Path] = znode.Stat.Mzxid;
        }

        _last = value;
    }

    protected override bool IsAt(IReadOnlyDictionary<ZnodePath, Znode> tree) =>
        _last is { Freshness: not Freshness.Suspended } last
        && last.Znodes.Values.Select(static znode => (znode.Path, znode.Stat.Mzxid)).SequenceEqual(
            tree.Values.Where(znode => IsInScope(last.Root, znode.Path)).Select(static znode => (znode.Path, znode.Stat.Mzxid)));

    private bool IsInScope(ZnodePath root, ZnodePath path) => scope switch
    {
        CacheScope.Node => path == root,
        CacheScope.Children => path == root || path.Parent == root,
        _ => true,
    };
}

internal sealed class GroupChecker(ZnodePath group) : StreamChecker<GroupView>
{
    private GroupView? _last;

    protected override void See(GroupView value) => _last = value;

    protected override bool IsAt(IReadOnlyDictionary<ZnodePath, Znode> tree) =>
        _last is { Freshness: not Freshness.Suspended } last
        && last.Members.Select(static member => (member.Id, member.JoinedBy)).SequenceEqual(
            tree.Values.Where(znode => znode.Path.Parent == group).Select(static znode => (znode.Path.Name, znode.Stat.Czxid)));
}

/// <summary>Checks both the stream and the current value of a shared value.</summary>
internal sealed class ValueChecker(ISharedValue<ReadOnlyMemory<byte>> value) : StreamChecker<Versioned<ReadOnlyMemory<byte>>>
{
    private Versioned<ReadOnlyMemory<byte>>? _last;
    private long _newest;

    protected override void See(Versioned<ReadOnlyMemory<byte>> value)
    {
        if (value.IsWritten && value.Revision < _newest)
            RecordViolation($"the value regressed from {_newest:x} to {value.Revision:x}");
        _newest = Math.Max(_newest, value.Revision);
        _last = value;
    }

    protected override bool IsAt(IReadOnlyDictionary<ZnodePath, Znode> tree)
    {
        long revision = tree.GetValueOrDefault(value.Path)?.Stat.Mzxid ?? 0;
        return IsOf(_last, revision) && IsOf(value.Current, revision);
    }

    private static bool IsOf(Versioned<ReadOnlyMemory<byte>>? seen, long revision) =>
        seen is { Freshness: not Freshness.Suspended } && seen.Revision == revision;
}
