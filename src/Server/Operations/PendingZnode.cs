using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>A znode as it will be once everything proposed is committed; absent if <see cref="Exists"/> is false.</summary>
internal sealed class PendingZnode(string path)
{
    /// <summary>The full path; empty for the root.</summary>
    public string Path { get; } = path;

    public bool Exists;
    public ZnodeData Data;
    public PersistedStat Stat;
    public int ChildCount;
    public Acl[] Acl = AclTable.OpenList;
    public uint Digest;

    /// <summary>The zxid of the last proposal that changed the record. Once it is applied, the tree matches the record.</summary>
    public Zxid LastChange;

    public void CopyFrom(PendingZnode other)
    {
        Exists = other.Exists;
        Data = other.Data;
        Stat = other.Stat;
        ChildCount = other.ChildCount;
        Acl = other.Acl;
        Digest = other.Digest;
        LastChange = other.LastChange;
    }
}

/// <summary>The state of a path during validation: its pending record if it has one, otherwise the committed znode.</summary>
internal readonly struct ZnodeView(DataTree tree, Znode? committed, PendingZnode? pending)
{
    /// <summary>Whether the znode exists after all pending changes.</summary>
    public bool Exists => pending?.Exists ?? committed is not null;

    /// <summary>The full path; empty for the root.</summary>
    public string Path => pending?.Path ?? committed!.Value.Path;

    public PersistedStat Stat => pending?.Stat ?? committed!.Value.Stat;

    public ZnodeData Data => pending?.Data ?? committed!.Value.Data;

    public int DataLength => pending?.Data.Length ?? committed!.Value.Data.Length;

    public int ChildCount => pending?.ChildCount ?? committed!.Value.ChildCount;

    public Acl[] Acl => pending?.Acl ?? tree.Acls.Get(committed!.Value.AclId);

    /// <summary>Returns the pending record, or creates one from the committed znode.</summary>
    public PendingZnode ToPending()
    {
        if (pending is not null)
            return pending;

        Znode znode = committed!.Value;
        return new PendingZnode(znode.Path)
        {
            Exists = true,
            Data = znode.Data,
            Stat = znode.Stat,
            ChildCount = znode.ChildCount,
            Acl = tree.Acls.Get(znode.AclId),
            Digest = znode.Digest,
        };
    }
}
