using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Plans to undo one recorded change, if its znodes and list elements are still as it left them.</summary>
/// <remarks>A record has only the data that it replaced. What a change wrote is therefore in the next record of the same znode, or still stored.</remarks>
internal sealed class RevertPlanner(ConfigurationHistory history, StoredConfiguration stored)
{
    /// <param name="kept">All revisions, newest first.</param>
    public async Task<ConfigurationPlan> PlanAsync(ConfigurationRevision change, List<ConfigurationRevision> kept, CancellationToken cancellationToken)
    {
        if (change.Zxid is not { } zxid)
        {
            throw new CoordinationException(
                ErrorCode.NoNode, Invariant($"Revision {change.Number} of {stored.Root} is not a recorded change, so it cannot be reverted."), stored.Root);
        }

        List<ConfigurationRevision> later = kept.FindAll(entry => entry.Number > change.Number);
        long? gap = later.FindLast(static entry => entry.Kind == ConfigurationRevisionKind.Gap)?.Number;
        IEnumerable<long> beforeGap = later.Select(static entry => entry.Number).Where(number => gap is null || number < gap);
        Dictionary<ZnodePath, ZnodeContent> written = await history.ReadReplacedAsync(stored.Head, beforeGap, cancellationToken);
        Dictionary<ZnodePath, ZnodeContent> replaced = await history.ReadReplacedAsync(stored.Head, [change.Number], cancellationToken);
        foreach ((ZnodePath path, ZnodeContent old) in replaced)
        {
            if (written.TryGetValue(path, out ZnodeContent? content))
            {
                if (path != stored.ExtraKeysPath && !Holds(path, content))
                    throw Conflict(path, Invariant($"was changed again after revision {change.Number}"));
            }
            else if (gap is not null && !WasLastWrittenAt(path, zxid) && !IsAddedSection(path, old))
            {
                throw Conflict(path, Invariant($"may have been changed after revision {change.Number}, because the history has a gap"));
            }
        }

        ConfigurationPlan plan = ListElements.PlanUndo(stored, replaced, stored.SnapshotWith(written), IsUnknown);
        if (plan.After.Values.Keys.SelectMany(key => RivalsOf(key, plan)).ToArray() is [var rival, ..])
            throw Conflict(rival, Invariant($"was set after revision {change.Number}, and has a key that the revert would restore"));

        plan.DefaultMessage = Invariant($"{UndoneRevisions.Revert}{change.Number}");
        plan.Undo = new(change.Number);
        return plan;

        // The root holds a JSON document, and its children are not part of it.
        bool IsUnknown(Znode znode) => gap is not null
            && ((znode.Stat.Mzxid > zxid && !written.ContainsKey(znode.Path)) || (znode.Stat.Pzxid > zxid && znode.Path != stored.Root));
    }

    private static CoordinationException Conflict(ZnodePath path, string reason) =>
        new(ErrorCode.BadVersion, $"{path} {reason}. Nothing was changed. Set the keys that you want to restore, or roll back.", path);

    /// <summary>A removed key can have returned in another znode, for example with another spelling.</summary>
    private IEnumerable<ZnodePath> RivalsOf(string key, ConfigurationPlan plan)
    {
        IReadOnlyList<ZnodePath> current = stored.Snapshot.GetPaths(key);
        IReadOnlyList<ZnodePath> next = plan.After.GetPaths(key);
        return current.Where(path => next.Except(current).Any() && stored.Contains(path)
            && (path == stored.ExtraKeysPath ? next.Contains(path) : !plan.Contents.ContainsKey(path)));
    }

    private bool Holds(ZnodePath path, ZnodeContent content) => stored.Znodes.TryGetValue(path, out Znode? znode)
        ? content.Data is { } data && znode.Data.Span.SequenceEqual(data)
        : content.Data is null;

    /// <summary>Every new child rewrites its parent. A revert leaves such a parent to the children that it keeps.</summary>
    private bool IsAddedSection(ZnodePath path, ZnodeContent old) =>
        old.Data is null && stored.Znodes.GetValueOrDefault(path) is { Data.IsEmpty: true, Stat.NumChildren: > 0 };

    private bool WasLastWrittenAt(ZnodePath path, long zxid)
    {
        if (stored.Znodes.TryGetValue(path, out Znode? znode))
            return znode.Stat.Mzxid == zxid;

        // A deletion shows in the pzxid of the nearest ancestor that remains.
        while (path != stored.Root && !stored.Znodes.ContainsKey(path))
            path = path.Parent;
        return stored.Znodes.GetValueOrDefault(path)?.Stat.Pzxid == zxid;
    }
}
