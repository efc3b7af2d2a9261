using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Finds the ACL that a znode will inherit once all proposals are committed.</summary>
/// <param name="records">The pending znodes by path.</param>
internal sealed class PendingAcls(DataTree tree, Dictionary<string, PendingZnode> records)
{
    // For each path length, the last proposal that adds, replaces or removes an ACL at such a path. Only ancestors of these lengths are
    // looked up in the records, because hashing the full path of every ancestor takes quadratic time for a deep path.
    private readonly Dictionary<int, Zxid> _changedLengths = [];

    public void Changed(string path, Zxid zxid) => _changedLengths[path.Length] = zxid;

    /// <summary>Notes that the tree has applied a change to the path, and all proposals up to this zxid.</summary>
    public void Settle(string path, Zxid applied)
    {
        if (_changedLengths.TryGetValue(path.Length, out Zxid last) && last <= applied)
            _changedLengths.Remove(path.Length);
    }

    /// <summary>Returns the ACL of the nearest ancestor whose ACL is not open, or the open ACL if there is none.</summary>
    public Acl[] InheritedBy(ReadOnlySpan<char> path)
    {
        Acl[] nearest = AclTable.OpenList;
        Znode? committed = tree.Find("/");
        for (int end = 0; end < path.Length;)
        {
            Acl[] acl = AclOf(path[..end], committed);
            if (!AclTable.CanInherit(acl))
                nearest = acl;

            int start = end + 1;
            int length = path[start..].IndexOf('/');
            if (length < 0)
                break;

            end = start + length;
            committed = committed is { } parent ? tree.FindChild(parent, path[start..end]) : null;
        }

        return nearest;
    }

    private Acl[] AclOf(ReadOnlySpan<char> path, Znode? committed)
    {
        if (_changedLengths.ContainsKey(path.Length) && records.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path, out PendingZnode? record))
            return record.Acl;
        return committed is { } znode ? tree.Acls.Get(znode.AclId) : AclTable.OpenList;
    }
}
