using Coordination.Protocol;
using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>
/// The committed znodes, changed only by transactions in zxid order. Every change is safe to repeat, because an Apache snapshot can include
/// the effects of transactions later than the zxid in its name.
/// </summary>
internal sealed partial class DataTree
{
    /// <summary>
    /// The size in bytes of a znode's record, details and index entry. The details are counted even before they are allocated, so that the
    /// first change to a znode does not increase the tree's reported size.
    /// </summary>
    private const int RecordBytes = 142;

    private readonly ZnodeStore _store = new();
    private TreeSnapshot? _snapshot;
    private int _snapshotNumber;

    /// <summary>Creates a tree without znodes, to be filled from a snapshot.</summary>
    /// <param name="expected">The approximate number of znodes, used only to reserve capacity.</param>
    private DataTree(int expected)
    {
        Indexes = new NodeIndexes(_store);
        _store.Reserve(expected);
    }

    /// <summary>Creates a new tree with the root, /zookeeper, /zookeeper/quota and /zookeeper/config.</summary>
    public DataTree()
        : this(expected: 0)
    {
        int root = AddFirst(0, "", AclTable.OpenId, default);
        int reserved = AddFirst(root, "/zookeeper", AclTable.OpenId, default);
        AddFirst(reserved, "/zookeeper/quota", AclTable.OpenId, default);
        AddFirst(
            reserved, "/zookeeper/config", Acls.Acquire([new(Permissions.Read, "world", "anyone")]), new PersistedStat { Aversion = -1 });
    }

    /// <summary>The ACLs that znodes refer to.</summary>
    public AclTable Acls { get; } = new();

    /// <summary>The indexes of ephemeral, container and TTL znodes.</summary>
    public NodeIndexes Indexes { get; }

    /// <summary>Number of znodes, the root counted once.</summary>
    public int Count => _store.Count;

    /// <summary>The digest of the current state.</summary>
    public ulong Digest { get; private set; }

    /// <summary>Path characters plus data bytes, counted as in Apache, which stores the root a second time under "/".</summary>
    public long ApproximateDataSize { get; private set; } = 1;

    /// <summary>
    /// The memory that the znodes and their ACLs need. It depends only on the content, so it is the same on every member and after a
    /// restart. Unused space in blocks and slabs is not counted.
    /// </summary>
    public long MemoryBytes => _store.ContentBytes + ((long)Count * RecordBytes) + Acls.MemoryBytes;

    /// <summary>What one znode adds to <see cref="MemoryBytes"/>, without its ACL.</summary>
    public static long MemoryOf(string path, int dataLength) =>
        RecordBytes + ContentBlocks.HeaderSize + (long)dataLength + CompactText.SizeOf(path.AsSpan(path.LastIndexOf('/') + 1));

    /// <summary>An empty tree for a loader.</summary>
    /// <param name="expected">The approximate number of znodes.</param>
    public static DataTree CreateEmpty(int expected) => new(expected);

    /// <summary>Finds a znode. As in Apache, both "/" and the empty string refer to the root.</summary>
    public Znode? Find(ReadOnlySpan<char> path) => Look(_store.Find(path));

    /// <summary>Finds a child by its name.</summary>
    public Znode? FindChild(Znode parent, ReadOnlySpan<char> name) => Look(_store.FindChild(parent.Slot, name));

    /// <summary>Creates a znode.</summary>
    /// <param name="path">The final path.</param>
    /// <param name="data">The data; copied.</param>
    /// <param name="acl">The ACL.</param>
    /// <param name="owner">See <see cref="ZnodeOwner"/>.</param>
    /// <param name="parentCversion">The parent's stored cversion after the create, or -1 to increment it.</param>
    /// <param name="zxid">The transaction.</param>
    /// <param name="time">The transaction's time.</param>
    /// <param name="znode">The new znode, or the existing one.</param>
    /// <returns>Ok, NoNode if the parent is missing, or NodeExists, in which case the existing znode's ACL is replaced.</returns>
    public ErrorCode Create(
        string path, byte[]? data, Acl[] acl, long owner, int parentCversion, Zxid zxid, long time, out Znode znode)
    {
        int parent = FindParent(path, out ReadOnlySpan<char> name);
        znode = default;
        if (parent == 0)
            return ErrorCode.NoNode;

        NewZnode place = new(parent, name, path.Length);
        if (_store.FindChild(parent, name, place.Hash) is var present and not 0)
        {
            znode = new Znode(_store, present);
            ReplaceAcl(present, acl);
            return ErrorCode.NodeExists;
        }

        ChangeParent(parent, zxid, created: true, parentCversion);
        PersistedStat stat = PersistedStat.Created(zxid, time, owner);
        int slot = Add(place, data, data is not null, Acls.Acquire(acl), stat, TreeDigest.OfZnode(path, data, stat));
        znode = new Znode(_store, slot);
        return ErrorCode.Ok;
    }

    /// <summary>Advances the parent's cversion and pzxid when a create is replayed over an existing znode.</summary>
    public void RaiseParent(string path, int parentCversion, Zxid zxid)
    {
        if (FindParent(path, out _) is var parent and not 0)
            ChangeParent(parent, zxid, created: true, parentCversion);
    }

    /// <summary>Deletes a znode. The parent's pzxid advances even if the znode does not exist.</summary>
    /// <param name="path">The path.</param>
    /// <param name="zxid">The transaction.</param>
    /// <param name="parent">The parent znode.</param>
    /// <returns>Whether the znode existed.</returns>
    public bool Delete(string path, Zxid zxid, out Znode parent)
    {
        int above = FindParent(path, out ReadOnlySpan<char> name);
        parent = new Znode(_store, above);
        if (above == 0)
            return false;

        int slot = _store.FindChild(above, name);
        ChangeParent(above, zxid, created: false, parentCversion: 0);
        if (slot == 0)
            return false;

        RemoveBelow(slot);
        Remove(slot);
        return true;
    }

    /// <summary>Replaces the data.</summary>
    public Znode? SetData(string path, byte[]? data, int version, Zxid zxid, long time)
    {
        int slot = _store.Find(path);
        if (slot == 0)
            return null;

        BeforeChange(slot);
        ApproximateDataSize += (data?.Length ?? 0) - _store[slot].Content.DataSize;
        _store.SetData(slot, data);
        PersistedStat stat = _store.StatOf(slot);
        stat.DataSet(zxid, time, version);
        AfterChange(slot, stat);
        return Look(slot);
    }

    /// <summary>Replaces data that the server maintains, such as quota usage, without changing the version or timestamps.</summary>
    public void Overwrite(Znode znode, byte[] data)
    {
        BeforeChange(znode.Slot);
        ApproximateDataSize += data.Length - znode.Data.Length;
        _store.SetData(znode.Slot, data);
        AfterChange(znode.Slot, znode.Stat);
    }

    /// <summary>Replaces the ACL.</summary>
    public Znode? SetAcl(string path, Acl[] acl, int version)
    {
        int slot = _store.Find(path);
        if (slot == 0)
            return null;

        ReplaceAcl(slot, acl);
        PersistedStat stat = _store.StatOf(slot);
        stat.Aversion = version;
        AfterChange(slot, stat);
        return Look(slot);
    }

    private int AddFirst(int parent, string path, long aclId, in PersistedStat stat)
    {
        NewZnode place = new(parent, path.AsSpan(path.LastIndexOf('/') + 1), path.Length);
        return Add(place, [], hasData: true, aclId, stat, TreeDigest.OfZnode(path, [], stat));
    }

    private Znode? Look(int slot) => slot == 0 ? null : new Znode(_store, slot);

    /// <summary>Returns the parent's slot and the last name in a path. Returns 0 if the parent is missing or the name is empty.</summary>
    private int FindParent(string path, out ReadOnlySpan<char> name)
    {
        int slash = path.LastIndexOf('/');
        name = path.AsSpan(slash + 1);
        return slash < 0 || name.IsEmpty ? 0 : _store.Find(path.AsSpan(0, slash));
    }

    /// <summary>
    /// Removes a znode's descendants. They can exist only during replay over a fuzzy snapshot, and the log then creates them again. Does
    /// not recurse, because a deep tree would overflow the stack.
    /// </summary>
    private void RemoveBelow(int top)
    {
        int current = top;
        while (true)
        {
            if (_store.LastChildOf(current) is var child and not 0)
            {
                current = child;
                continue;
            }

            if (current == top)
                return;

            int parent = _store[current].Parent;
            Remove(current);
            current = parent;
        }
    }

    private void ReplaceAcl(int slot, Acl[] acl)
    {
        BeforeChange(slot);
        long previous = _store[slot].AclId;
        _store[slot].AclId = Acls.Acquire(acl);
        Acls.Release(previous);
    }

    private void ChangeParent(int parent, Zxid zxid, bool created, int parentCversion)
    {
        BeforeChange(parent);
        PersistedStat stat = _store.StatOf(parent);
        if (created)
            stat.ChildCreated(zxid, parentCversion);
        else
            stat.ChildDeleted(zxid);
        AfterChange(parent, stat);
    }

    private void BeforeChange(int slot) => _snapshot?.KeepImage(slot);

    private void AfterChange(int slot, in PersistedStat stat)
    {
        _store.SetStat(slot, stat);
        Digest -= _store[slot].Digest;
        uint share = _store.DigestOf(slot);
        _store[slot].Digest = share;
        Digest += share;
    }
}
