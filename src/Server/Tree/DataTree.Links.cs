using Coordination.Protocol;
using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>Adds, removes and enumerates znodes, and tracks the snapshot that is being written.</summary>
internal sealed partial class DataTree
{
    private string _lastParentPath = "";
    private int _lastParent;

    /// <summary>Enumerates all znodes, parents first and siblings in creation order. The tree must not change meanwhile.</summary>
    public IEnumerable<Znode> All()
    {
        for (int slot = _store.Root; slot != 0; slot = _store.Following(slot))
            yield return new Znode(_store, slot);
    }

    /// <summary>
    /// The total number of znodes that <see cref="CountDescendants"/> has visited. It measures the cost of those reads, which their short
    /// responses do not show.
    /// </summary>
    public long Visited { get; private set; }

    /// <summary>Number of descendants of a znode.</summary>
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
    public Zxid NewestTrace()
    {
        long newest = 0;
        for (int slot = _store.Root; slot != 0; slot = _store.Following(slot))
        {
            PersistedStat stat = _store.StatOf(slot);
            newest = Math.Max(Math.Max(newest, stat.Czxid), Math.Max(stat.Mzxid, stat.Pzxid));
        }

        return new Zxid(newest);
    }

    /// <summary>Adds a znode from a snapshot. Its parent must already exist.</summary>
    /// <param name="path">The full path, empty for the root.</param>
    /// <param name="znode">The znode's metadata.</param>
    /// <param name="data">Its data; copied.</param>
    /// <returns>False if the parent is missing, the path already exists or the name is empty.</returns>
    public bool Restore(ReadOnlySpan<char> path, in SnapshotZnode znode, ReadOnlySpan<byte> data)
    {
        NewZnode place = default;
        if (path.IsEmpty ? _store.Root != 0 : !FindFreePlace(path, out place))
            return false;

        Acls.AcquireId(znode.AclId);
        Add(place, data, znode.HasData, znode.AclId, znode.Stat, znode.Digest);
        return true;
    }

    /// <summary>Whether a snapshot is being written.</summary>
    public bool HasSnapshot => _snapshot is not null;

    /// <summary>
    /// Starts a snapshot of the current state. Only one can be active, because a snapshot keeps images of changed znodes until it is
    /// completed or abandoned.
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

    /// <summary>The position of a new znode. The default value represents the root.</summary>
    /// <param name="parent">The parent's slot.</param>
    /// <param name="name">The last element of the path.</param>
    /// <param name="pathLength">The length of the full path in characters.</param>
    private readonly ref struct NewZnode(int parent, ReadOnlySpan<char> name, int pathLength)
    {
        public int Parent { get; } = parent;

        public ReadOnlySpan<char> Name { get; } = name;

        /// <summary>The hash of the parent and name, computed once for both the lookup and the insertion.</summary>
        public uint Hash { get; } = SlabHash.Of(parent, name);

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
    private bool FindFreePlace(ReadOnlySpan<char> path, out NewZnode place)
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
        place = new NewZnode(_lastParent, name, path.Length);
        return _store.FindChild(place.Parent, name, place.Hash) == 0;
    }
}
