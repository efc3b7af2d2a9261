using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The subtree as last read. Turns new reads into changes: parents first for creates, and children first for deletes.</summary>
internal sealed class TreeCopy
{
    private readonly Dictionary<ZnodePath, Znode> _znodes = [];

    /// <summary>
    /// The same paths, sorted so that a subtree is a range. This keeps the deletion of a whole tree from taking quadratic time.
    /// </summary>
    private readonly SortedSet<string> _order = new(StringComparer.Ordinal);

    public int Count => _znodes.Count;

    /// <summary>The znodes, in no particular order.</summary>
    public IEnumerable<Znode> Znodes => _znodes.Values;

    /// <summary>
    /// Whether two reads of one path returned different znodes. The creation time is compared too, because zxids are reused after the
    /// servers' data is replaced.
    /// </summary>
    public static bool IsRecreated(Znode before, Znode now) =>
        !now.Path.IsRoot && (before.Stat.Czxid != now.Stat.Czxid || before.Stat.Ctime != now.Stat.Ctime);

    /// <summary>Determines whether a znode is a root that was never written. A missing chroot and a new one both look like this.</summary>
    public static bool IsBlankRoot(Znode? znode) => znode is { Path.IsRoot: true, Stat.Version: 0, Data.IsEmpty: true };

    public bool Contains(ZnodePath path) => _znodes.ContainsKey(path);

    /// <summary>Replaces the copy with a new read of the whole subtree, and reports the differences.</summary>
    public void ReplaceAll(IReadOnlyDictionary<ZnodePath, Znode> read, Action<TreeChange> report)
    {
        Delete([.. AtOrBelow(ZnodePath.Root).Where(known => !read.ContainsKey(known))], report);
        PutAll(read, report);
    }

    /// <summary>Adds or updates znodes, parents first, and reports the changes.</summary>
    public void PutAll(IReadOnlyDictionary<ZnodePath, Znode> read, Action<TreeChange> report)
    {
        foreach (Znode znode in read.Values.OrderBy(znode => znode.Path))
            Put(znode, report);
    }

    /// <summary>Applies a new read of one znode and reports the changes. Null means that it and its descendants are gone.</summary>
    public void Replace(ZnodePath path, Znode? read, Action<TreeChange> report)
    {
        if (read is not null)
            Put(read, report);
        else if (_znodes.ContainsKey(path))
            Delete([.. AtOrBelow(path)], report);
    }

    /// <summary>
    /// Lists a subtree, parents first. The range ends at '0', which follows '/', so the filter drops a sibling with that name.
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
