using Coordination.Protocol;
using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>
/// The committed znodes, changed only by transactions in zxid order. Every change is idempotent, because recovery may replay transactions
/// that a fuzzy Apache snapshot already contains.
/// </summary>
internal sealed class DataTree
{
    /// <summary>
    /// The size in bytes of a znode's <see cref="ZnodeRecord"/>, <see cref="ZnodeDetails"/> and hash index entry. The details are allocated
    /// on demand but always counted, so that the first change to a znode does not increase the tree's reported size.
    /// </summary>
    private const int RecordBytes = 142;

    private readonly ZnodeStore _store = new();
    private TreeSnapshot? _snapshot;
    private int _snapshotNumber;

    private string _lastParentPath = "";
    private int _lastParent;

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

    public AclTable Acls { get; } = new();

    public NodeIndexes Indexes { get; }

    /// <summary>The number of znodes. Unlike Apache, it counts the root only once.</summary>
    public int Count => _store.Count;

    public ulong Digest { get; private set; }

    /// <summary>The total of all path characters and data bytes. As in Apache, the root is counted a second time as "/".</summary>
    public long ApproximateDataSize { get; private set; } = 1;

    /// <summary>
    /// The memory that the znodes and their ACLs need. It depends only on the content, so it is the same on every member and after a
    /// restart. Unused space in blocks and slabs is not counted.
    /// </summary>
    public long MemoryBytes => _store.ContentBytes + ((long)Count * RecordBytes) + Acls.MemoryBytes;

    /// <summary>The bytes that one znode adds to <see cref="MemoryBytes"/>, excluding its ACL.</summary>
    public static long MemoryOf(string path, int dataLength) =>
        RecordBytes + ContentBlocks.HeaderSize + (long)dataLength + CompactText.SizeOf(path.AsSpan(path.LastIndexOf('/') + 1));

    /// <summary>Creates a tree without even a root, to be filled from a snapshot of about <paramref name="expected"/> znodes.</summary>
    public static DataTree CreateEmpty(int expected) => new(expected);

    /// <summary>Finds a znode. As in Apache, both "/" and the empty string refer to the root.</summary>
    public Znode? Find(ReadOnlySpan<char> path) => HandleOf(_store.Find(path));

    /// <summary>Finds a znode and its ACL: the <see cref="InheritedAcl"/> if <paramref name="inherits"/> is set, or else its own.</summary>
    public Znode? Find(ReadOnlySpan<char> path, bool inherits, out Acl[] acl)
    {
        int slot = _store.Find(path, inherits, out int holder);
        acl = AclTable.OpenList;
        if (slot != 0)
            acl = inherits ? InheritedAcl(new Znode(_store, holder)) : Acls.Get(_store[slot].AclId);
        return HandleOf(slot);
    }

    public Znode? FindChild(Znode parent, ReadOnlySpan<char> name) => HandleOf(_store.FindChild(parent.Slot, name));

    /// <summary>Returns the first ACL that is not open on the way from a znode up to the root, or the open ACL if there is none.</summary>
    public Acl[] InheritedAcl(Znode znode)
    {
        for (int slot = znode.Slot; slot != 0;)
        {
            ref ZnodeRecord record = ref _store[slot];
            slot = record.Parent;
            if (record.AclId == AclTable.OpenId)
                continue;

            Acl[] acl = Acls.Get(record.AclId);
            if (!AclTable.CanInherit(acl))
                return acl;
        }

        return AclTable.OpenList;
    }

    /// <summary>Creates a znode with a copy of the data.</summary>
    /// <param name="path">The full path, including any sequence suffix.</param>
    /// <param name="owner">See <see cref="ZnodeOwner"/>.</param>
    /// <param name="parentCversion">The parent's stored cversion after the create, or -1 to increment it.</param>
    /// <param name="znode">The new znode, or the existing one.</param>
    /// <returns>Ok, NoNode if the parent is missing, or NodeExists, in which case the existing znode's ACL is replaced.</returns>
    public ErrorCode Create(
        string path, byte[]? data, Acl[] acl, long owner, int parentCversion, Zxid zxid, long time, out Znode znode)
    {
        int parent = FindParent(path, out ReadOnlySpan<char> name);
        znode = default;
        if (parent == 0)
            return ErrorCode.NoNode;

        NewZnode place = new(parent, name, SlabHash.Of(parent, name), path.Length);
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
        return HandleOf(slot);
    }

    /// <summary>Replaces data that the server maintains, such as quota usage, without changing the version or timestamps.</summary>
    public void Overwrite(Znode znode, byte[] data)
    {
        BeforeChange(znode.Slot);
        ApproximateDataSize += data.Length - znode.Data.Length;
        _store.SetData(znode.Slot, data);
        AfterChange(znode.Slot, znode.Stat);
    }

    public Znode? SetAcl(string path, Acl[] acl, int version)
    {
        int slot = _store.Find(path);
        if (slot == 0)
            return null;

        ReplaceAcl(slot, acl);
        PersistedStat stat = _store.StatOf(slot);
        stat.Aversion = version;
        AfterChange(slot, stat);
        return HandleOf(slot);
    }

    private int AddFirst(int parent, string path, long aclId, in PersistedStat stat)
    {
        ReadOnlySpan<char> name = path.AsSpan(path.LastIndexOf('/') + 1);
        NewZnode place = new(parent, name, SlabHash.Of(parent, name), path.Length);
        return Add(place, [], hasData: true, aclId, stat, TreeDigest.OfZnode(path, [], stat));
    }

    private Znode? HandleOf(int slot) => slot == 0 ? null : new Znode(_store, slot);

    /// <summary>Returns the parent's slot and the last name in a path. Returns 0 if the parent is missing or the name is empty.</summary>
    private int FindParent(string path, out ReadOnlySpan<char> name)
    {
        int slash = path.LastIndexOf('/');
        name = path.AsSpan(slash + 1);
        return slash < 0 || name.IsEmpty ? 0 : _store.Find(path.AsSpan(0, slash));
    }

    /// <summary>
    /// Removes the descendants of a znode that is being deleted. A deleted znode has descendants only when the log is replayed over a fuzzy
    /// snapshot, and later transactions then recreate them. The method is iterative, because recursion would overflow the stack on a deep
    /// tree.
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

    /// <summary>Enumerates all znodes, parents first and siblings in creation order. The tree must not change meanwhile.</summary>
    public IEnumerable<Znode> All()
    {
        for (int slot = _store.Root; slot != 0; slot = _store.Following(slot))
            yield return new Znode(_store, slot);
    }

    /// <summary>
    /// The total number of znodes that <see cref="CountDescendants"/> has visited. It measures the cost of <c>getAllChildrenNumber</c>
    /// requests, which are expensive although their responses are short.
    /// </summary>
    public long Visited { get; private set; }

    public int CountDescendants(Znode top)
    {
        if (top.IsRoot)
            return Count - 1;

        int count = -1;
        for (int slot = top.Slot; slot != 0; count++)
            slot = _store.FirstChildOf(slot) is var child and not 0 ? child : _store.FollowingWithoutChildren(slot, top.Slot);
        Visited += count;
        return count;
    }

    /// <summary>Returns the highest zxid in the stat of any znode.</summary>
    public Zxid HighestZxid()
    {
        long newest = 0;
        for (int slot = _store.Root; slot != 0; slot = _store.Following(slot))
        {
            PersistedStat stat = _store.StatOf(slot);
            newest = Math.Max(Math.Max(newest, stat.Czxid), Math.Max(stat.Mzxid, stat.Pzxid));
        }

        return new Zxid(newest);
    }

    /// <summary>Adds a znode from a snapshot, with a copy of its data. The root's path is empty.</summary>
    /// <returns>False if the parent is missing, the path already exists or the name is empty.</returns>
    public bool Restore(ReadOnlySpan<char> path, in SnapshotZnode znode, ReadOnlySpan<byte> data)
    {
        NewZnode place = default;
        if (path.IsEmpty ? _store.Root != 0 : !FindFreePlace(path, znode.NameHash, out place))
            return false;

        Acls.AcquireId(znode.AclId);
        Add(place, data, znode.HasData, znode.AclId, znode.Stat, znode.Digest);
        return true;
    }

    /// <summary>
    /// Loads into the CPU cache the hash buckets that the next few znodes of a snapshot will be inserted into. It assumes that these znodes
    /// are siblings of the last restored znode. A wrong guess only wastes some memory reads.
    /// </summary>
    public void Prefetch(ReadOnlySpan<SnapshotZnode> znodes)
    {
        Span<uint> hashes = stackalloc uint[znodes.Length];
        for (int i = 0; i < znodes.Length; i++)
            hashes[i] = SlabHash.Combine(_lastParent, znodes[i].NameHash);
        _store.Prefetch(hashes);
    }

    /// <summary>Loads into the CPU cache the hash buckets for results of <see cref="HashOf"/>, and overwrites those results.</summary>
    public void Prefetch(Span<uint> hashes) => _store.Prefetch(hashes);

    /// <summary>The hash under which a path is indexed. It is meaningless if the parent does not exist yet.</summary>
    public uint HashOf(string path) => SlabHash.Of(FindParent(path, out ReadOnlySpan<char> name), name);

    public bool HasSnapshot => _snapshot is not null;

    public TreeSnapshot? Snapshot => _snapshot;

    /// <summary>
    /// Starts a snapshot of the current state. Only one can be active at a time, because it saves the old state of each changed znode until
    /// it is completed or abandoned.
    /// </summary>
    public TreeSnapshot BeginSnapshot(Zxid zxid, PersistedSession[] sessions)
    {
        if (_snapshot is not null)
            throw new InvalidOperationException("A snapshot is already being written.");

        _snapshot = new TreeSnapshot(this, _store, ++_snapshotNumber, zxid, sessions);
        return _snapshot;
    }

    internal void EndSnapshot(TreeSnapshot snapshot)
    {
        if (ReferenceEquals(_snapshot, snapshot))
            _snapshot = null;
    }

    /// <summary>Where to insert a new znode. The default value represents the root.</summary>
    /// <param name="parent">The parent's slot.</param>
    /// <param name="hash">The hash of the parent's slot and the name.</param>
    /// <param name="pathLength">The length of the full path in characters.</param>
    private readonly ref struct NewZnode(int parent, ReadOnlySpan<char> name, uint hash, int pathLength)
    {
        public int Parent { get; } = parent;

        public ReadOnlySpan<char> Name { get; } = name;

        public uint Hash { get; } = hash;

        public int PathLength { get; } = pathLength;
    }

    private int Add(scoped in NewZnode place, ReadOnlySpan<byte> data, bool hasData, long aclId, in PersistedStat stat, uint digest)
    {
        int slot = _store.Add(place.Parent, place.Name, place.Hash, data, hasData);
        _store.SetStat(slot, stat);
        ref ZnodeRecord znode = ref _store[slot];
        znode.AclId = aclId;
        znode.SnapshotNumber = _snapshotNumber;
        znode.Digest = digest;
        Digest += digest;
        ApproximateDataSize += place.PathLength + data.Length;
        if (stat.EphemeralOwner != ZnodeOwner.None)
            Indexes.Add(new Znode(_store, slot));
        return slot;
    }

    private void Remove(int slot)
    {
        _snapshot?.KeepDeleted(slot);
        _lastParent = 0;
        Indexes.Remove(new Znode(_store, slot));
        Acls.Release(_store[slot].AclId);
        ApproximateDataSize -= SizeOf(slot);
        Digest -= _store[slot].Digest;
        _store.Remove(slot);
    }

    private long SizeOf(int slot) => _store.PathLengthOf(slot) + _store[slot].Content.DataSize;

    /// <summary>Finds the position for a restored znode. Caches the parent, because snapshots list siblings consecutively.</summary>
    private bool FindFreePlace(ReadOnlySpan<char> path, uint nameHash, out NewZnode place)
    {
        int slash = path.LastIndexOf('/');
        ReadOnlySpan<char> name = path[(slash + 1)..];
        place = default;
        if (slash < 0 || name.IsEmpty)
            return false;

        if (_lastParent == 0 || !path[..slash].SequenceEqual(_lastParentPath))
        {
            _lastParent = _store.Find(path[..slash]);
            _lastParentPath = path[..slash].ToString();
        }

        if (_lastParent == 0)
            return false;
        place = new NewZnode(_lastParent, name, SlabHash.Combine(_lastParent, nameHash), path.Length);
        return _store.FindChild(place.Parent, name, place.Hash) == 0;
    }
}
