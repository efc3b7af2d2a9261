using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// A cached subtree that compares new reads with its contents and reports the differences. A parent's creation is reported before its
/// children's, and its deletion after theirs.
/// </summary>
internal sealed class TreeCopy
{
    private readonly Dictionary<ZnodePath, Znode> _znodes = [];

    /// <summary>The cached paths, sorted so that each subtree is contiguous. Deleting a tree would otherwise take quadratic time.</summary>
    private readonly SortedSet<string> _order = new(StringComparer.Ordinal);

    public int Count => _znodes.Count;

    public IEnumerable<Znode> Znodes => _znodes.Values;

    /// <summary>
    /// Whether the znode was deleted and created again between two reads. The creation time is compared as well as the czxid, because zxids
    /// are reused after the servers' data is replaced.
    /// </summary>
    public static bool IsRecreated(Znode before, Znode now) =>
        !now.Path.IsRoot && (before.Stat.Czxid != now.Stat.Czxid || before.Stat.Ctime != now.Stat.Ctime);

    /// <summary>Whether the znode is a root whose data was never set, as for a chroot that is missing or was just created.</summary>
    public static bool IsBlankRoot(Znode? znode) => znode is { Path.IsRoot: true, Stat.Version: 0, Data.IsEmpty: true };

    public bool Contains(ZnodePath path) => _znodes.ContainsKey(path);

    /// <summary>Replaces the copy with a new read of the whole subtree, and reports the differences.</summary>
    public void ReplaceAll(IReadOnlyDictionary<ZnodePath, Znode> read, Action<TreeChange> report)
    {
        Delete([.. AtOrBelow(ZnodePath.Root).Where(known => !read.ContainsKey(known))], report);
        PutAll(read, report);
    }

    public void PutAll(IReadOnlyDictionary<ZnodePath, Znode> read, Action<TreeChange> report)
    {
        foreach (Znode znode in read.Values.OrderBy(znode => znode.Path))
            Put(znode, report);
    }

    /// <summary>Updates one znode and reports the changes. A null <paramref name="read"/> deletes the znode and its descendants.</summary>
    public void Replace(ZnodePath path, Znode? read, Action<TreeChange> report)
    {
        if (read is not null)
            Put(read, report);
        else if (_znodes.ContainsKey(path))
            Delete([.. AtOrBelow(path)], report);
    }

    /// <summary>
    /// Lists a subtree, parents first. Descendants sort between path + "/" and path + "0", because '0' is the character after '/'. The
    /// range includes its upper bound, so the filter removes a sibling named path + "0".
    /// </summary>
    private IEnumerable<ZnodePath> AtOrBelow(ZnodePath path)
    {
        if (path.IsRoot)
            return _order.Select(static known => new ZnodePath(known));

        IEnumerable<ZnodePath> below = _order.GetViewBetween(path.Value + "/", path.Value + "0")
            .Select(static known => new ZnodePath(known)).Where(known => known.IsAtOrBelow(path));
        return _znodes.ContainsKey(path) ? below.Prepend(path) : below;
    }

    private void Put(Znode znode, Action<TreeChange> report)
    {
        if (_znodes.TryGetValue(znode.Path, out Znode? before) && IsRecreated(before, znode))
        {
            // The znode was re-created, so the old one and its descendants were deleted.
            Delete([.. AtOrBelow(znode.Path).Where(old => old == znode.Path || _znodes[old].Stat.Czxid < znode.Stat.Czxid)], report);
            before = null;
        }

        _znodes[znode.Path] = znode;
        _order.Add(znode.Path.Value);
        if (before is null)
            report(new(TreeChangeKind.Created, znode.Path, null, znode));
        else if (IsRewritten(before, znode) && !(IsBlankRoot(before) && IsBlankRoot(znode)))
            report(new(TreeChangeKind.Updated, znode.Path, before, znode));
    }

    // Mtime is not compared, because each server of an ensemble has its own Mtime for the configuration znode.
    private static bool IsRewritten(Znode before, Znode now) =>
        before.Stat.Mzxid != now.Stat.Mzxid || before.Stat.Version != now.Stat.Version || !before.Data.Span.SequenceEqual(now.Data.Span);

    private void Delete(List<ZnodePath> paths, Action<TreeChange> report)
    {
        for (int i = paths.Count - 1; i >= 0; i--)
        {
            _order.Remove(paths[i].Value);
            if (_znodes.Remove(paths[i], out Znode? before))
                report(new(TreeChangeKind.Deleted, paths[i], before, null));
        }
    }
}
