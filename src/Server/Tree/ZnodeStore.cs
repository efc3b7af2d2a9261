using System.Runtime.CompilerServices;
using System.Text;
using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>
/// Stores znodes in numbered slots. A znode holds only its own name and is found by a hash of its parent and name, so a path is resolved
/// one segment at a time. Siblings are linked in creation order, so adding or removing a child takes constant time.
/// </summary>
internal sealed class ZnodeStore
{
    private const int RecentDepths = 8;

    private readonly Slab<ZnodeRecord> _znodes = new();
    private readonly Slab<ZnodeDetails> _details = new();
    private readonly SlabIndex<ZnodeRecord> _names;
    private readonly ContentBlocks _contents;

    // For each depth, the znode that a path last had there. It is only a guess, but mostly spares a path's ancestors their hash lookup.
    private readonly int[] _recent = new int[RecentDepths];

    public ZnodeStore()
    {
        _names = new SlabIndex<ZnodeRecord>(_znodes);
        _contents = new ContentBlocks(_znodes);
    }

    /// <summary>Reserves index capacity for this many znodes. Has no effect unless the index is empty.</summary>
    public void Reserve(int count) => _names.Reserve(count);

    /// <inheritdoc cref="SlabIndex{T}.Prefetch"/>
    public void Prefetch(Span<uint> hashes) => _names.Prefetch(hashes);

    public int Count => _znodes.Count;

    /// <summary>Bytes of all names and data, with their headers.</summary>
    public long ContentBytes => _contents.LiveBytes;

    /// <summary>The root's slot; 0 in an empty store.</summary>
    public int Root { get; private set; }

    public ref ZnodeRecord this[int slot] => ref _znodes[slot];

    /// <summary>Returns the slot of a path, or 0 if it does not exist. Both "/" and the empty string refer to the root.</summary>
    public int Find(ReadOnlySpan<char> path) => Find(path, tracksAcls: false, out _);

    /// <summary>Finds a path, and can note its ACLs on the way down, which is cheaper than walking back up.</summary>
    /// <param name="aclHolder">With <paramref name="tracksAcls"/>, the last znode on the path with an entry in the ACL table, or the root.</param>
    public int Find(ReadOnlySpan<char> path, bool tracksAcls, out int aclHolder)
    {
        aclHolder = Root;
        if (path.Length <= 1)
            return path is "" or "/" ? Root : 0;
        if (path[0] != '/')
            return 0;

        int slot = Root;
        for (int depth = 0; slot != 0 && !path.IsEmpty; depth++)
        {
            path = path[1..];
            int end = path.IndexOf('/');
            ReadOnlySpan<char> name = end < 0 ? path : path[..end];
            path = path[name.Length..];
            slot = FindChild(slot, name, ref _recent[depth % RecentDepths]);
            if (tracksAcls && slot != 0 && _znodes[slot].AclId != AclTable.OpenId)
                aclHolder = slot;
        }

        return slot;
    }

    /// <summary>Finds a child by its name; 0 if there is none.</summary>
    public int FindChild(int parent, ReadOnlySpan<char> name) => FindChild(parent, name, SlabHash.Of(parent, name));

    /// <summary>Finds a child with a precomputed hash of its parent and name; 0 if there is none.</summary>
    public int FindChild(int parent, ReadOnlySpan<char> name, uint hash)
    {
        int slot = _names.First(hash);
        while (slot != 0)
        {
            ref ZnodeRecord candidate = ref _znodes[slot];
            if (candidate.Hash == hash && candidate.Parent == parent && CompactText.Equals(_contents.NameOf(candidate.Content), name))
                return slot;
            slot = candidate.NextInBucket;
        }

        return 0;
    }

    /// <summary>Adds the root, or appends a child that does not exist yet. The data is copied.</summary>
    /// <param name="parent">The parent's slot, or 0 to add the root.</param>
    /// <param name="hash">The hash of the parent's slot and the name.</param>
    /// <param name="hasData">False for null data, which differs from empty data.</param>
    public int Add(int parent, ReadOnlySpan<char> name, uint hash, ReadOnlySpan<byte> data, bool hasData)
    {
        int slot = _znodes.Add();
        ref ZnodeRecord znode = ref _znodes[slot];
        _contents.Add(slot, name, data, hasData);
        znode.Parent = parent;
        if (parent == 0)
        {
            Root = slot;
        }
        else
        {
            znode.Hash = hash;
            _names.Add(slot);
            Link(parent, slot);
        }

        return slot;
    }

    /// <summary>Removes a leaf znode. It must not be the root.</summary>
    public void Remove(int slot)
    {
        _recent.AsSpan().Replace(slot, 0);
        Unlink(slot);
        _names.Remove(slot);
        if (_znodes[slot].Details is var details and not 0)
            _details.Remove(details);
        ZnodeContent content = _znodes[slot].Content;
        _znodes.Remove(slot);
        _contents.Release(content);
    }

    public void SetData(int slot, byte[]? data) => _contents.Replace(slot, data, data is not null);

    /// <summary>The last element of the path; empty for the root.</summary>
    public ReadOnlySpan<byte> NameOf(int slot) => _contents.NameOf(_znodes[slot].Content);

    public ZnodeData DataOf(int slot) => _contents.DataOf(_znodes[slot].Content);

    public PersistedStat StatOf(int slot)
    {
        ref ZnodeRecord znode = ref _znodes[slot];
        if (znode.Details == 0)
            return PersistedStat.Created(new Protocol.Zxid(znode.Czxid), znode.Ctime, ZnodeOwner.None);

        ref ZnodeDetails details = ref _details[znode.Details];
        return new PersistedStat
        {
            Czxid = znode.Czxid,
            Mzxid = details.Mzxid,
            Ctime = znode.Ctime,
            Mtime = details.Mtime,
            Pzxid = details.Pzxid,
            EphemeralOwner = details.EphemeralOwner,
            Version = details.Version,
            Cversion = details.Cversion,
            Aversion = details.Aversion,
        };
    }

    public void SetStat(int slot, in PersistedStat stat)
    {
        ref ZnodeRecord znode = ref _znodes[slot];
        znode.Czxid = stat.Czxid;
        znode.Ctime = stat.Ctime;
        if (znode.Details == 0)
        {
            if (stat.IsAsCreated)
                return;
            znode.Details = _details.Add();
        }

        Write(ref _details[znode.Details], stat);
    }

    private ref ZnodeDetails DetailsOf(int slot)
    {
        ref ZnodeRecord znode = ref _znodes[slot];
        if (znode.Details == 0)
        {
            PersistedStat stat = StatOf(slot);
            znode.Details = _details.Add();
            Write(ref _details[znode.Details], stat);
        }

        return ref _details[znode.Details];
    }

    private static void Write(ref ZnodeDetails details, in PersistedStat stat)
    {
        details.Mzxid = stat.Mzxid;
        details.Mtime = stat.Mtime;
        details.Pzxid = stat.Pzxid;
        details.EphemeralOwner = stat.EphemeralOwner;
        details.Version = stat.Version;
        details.Cversion = stat.Cversion;
        details.Aversion = stat.Aversion;
    }

    /// <summary>The slot of the earliest-created child, or 0.</summary>
    public int FirstChildOf(int slot) => _znodes[slot].Details is var details and not 0 ? _details[details].FirstChild : 0;

    /// <summary>The slot of the most recently created child, or 0.</summary>
    public int LastChildOf(int slot) => _znodes[slot].Details is var details and not 0 ? _details[details].LastChild : 0;

    public int ChildCountOf(int slot) => _znodes[slot].Details is var details and not 0 ? _details[details].ChildCount : 0;

    /// <summary>Returns the next znode in preorder, with siblings in creation order, or 0 after the last.</summary>
    public int Following(int slot) => FirstChildOf(slot) is var child and not 0 ? child : FollowingWithoutChildren(slot, Root);

    /// <summary>The next znode in preorder, skipping descendants, or 0 at the end of the <paramref name="top"/> subtree.</summary>
    public int FollowingWithoutChildren(int slot, int top)
    {
        while (slot != top)
        {
            ref ZnodeRecord znode = ref _znodes[slot];
            if (znode.NextSibling != 0)
                return znode.NextSibling;
            slot = znode.Parent;
        }

        return 0;
    }

    /// <summary>The full path; empty for the root.</summary>
    public string PathOf(int slot)
    {
        int size = PathSizeOf(slot);
        Span<byte> path = size <= ShortPath ? stackalloc byte[ShortPath] : new byte[size];
        WritePath(slot, path[..size]);
        return Encoding.UTF8.GetString(path[..size]);
    }

    /// <summary>The size of the full path in UTF-8 bytes.</summary>
    public int PathSizeOf(int slot)
    {
        int size = 0;
        for (; slot != Root; slot = _znodes[slot].Parent)
            size += 1 + _znodes[slot].Content.NameSize;
        return size;
    }

    /// <summary>The length of the full path in characters.</summary>
    public int PathLengthOf(int slot)
    {
        int length = 0;
        for (; slot != Root; slot = _znodes[slot].Parent)
            length += 1 + Encoding.UTF8.GetCharCount(NameOf(slot));
        return length;
    }

    /// <summary>Writes a znode's full path in UTF-8 to a buffer of exactly <see cref="PathSizeOf"/> bytes.</summary>
    public void WritePath(int slot, Span<byte> path)
    {
        for (; slot != Root; slot = _znodes[slot].Parent)
        {
            ReadOnlySpan<byte> name = NameOf(slot);
            name.CopyTo(path[^name.Length..]);
            path = path[..^name.Length];
            path[^1] = (byte)'/';
            path = path[..^1];
        }
    }

    /// <summary>Whether the full path starts with a prefix. Compares from the znode up to the root, to avoid building the path.</summary>
    public bool PathStartsWith(int slot, ReadOnlySpan<byte> start)
    {
        int size = PathSizeOf(slot);
        if (size < start.Length)
            return false;

        for (; slot != Root; slot = _znodes[slot].Parent)
        {
            ReadOnlySpan<byte> name = NameOf(slot);
            size -= name.Length + 1;
            if (size >= start.Length)
                continue;

            int common = Math.Min(name.Length, start.Length - size - 1);
            if (start[size] != '/' || !name[..common].SequenceEqual(start.Slice(size + 1, common)))
                return false;
        }

        return true;
    }

    [SkipLocalsInit]
    public uint DigestOf(int slot)
    {
        int size = PathSizeOf(slot);
        Span<byte> path = size <= ShortPath ? stackalloc byte[ShortPath] : new byte[size];
        WritePath(slot, path[..size]);
        return TreeDigest.OfZnode(path[..size], DataOf(slot).Span, StatOf(slot));
    }

    /// <summary>Links an ephemeral, container or TTL znode into its <see cref="ZnodeSet"/>, after <paramref name="previous"/>.</summary>
    public void LinkOwned(int previous, int slot)
    {
        DetailsOf(slot).PreviousOwned = previous;
        if (previous != 0)
            DetailsOf(previous).NextOwned = slot;
    }

    /// <summary>Unlinks a znode from its <see cref="ZnodeSet"/> and returns the slots of its former neighbors.</summary>
    public (int Previous, int Next) UnlinkOwned(int slot)
    {
        ref ZnodeDetails details = ref DetailsOf(slot);
        if (details.PreviousOwned != 0)
            DetailsOf(details.PreviousOwned).NextOwned = details.NextOwned;
        if (details.NextOwned != 0)
            DetailsOf(details.NextOwned).PreviousOwned = details.PreviousOwned;
        return (details.PreviousOwned, details.NextOwned);
    }

    /// <summary>The slot of the next znode in the same <see cref="ZnodeSet"/>, or 0.</summary>
    public int NextOwnedOf(int slot) => DetailsOf(slot).NextOwned;

    private const int ShortPath = 512;

    private int FindChild(int parent, ReadOnlySpan<char> name, ref int recent)
    {
        if (recent != 0 && _znodes[recent].Parent == parent && CompactText.Equals(NameOf(recent), name))
            return recent;

        int slot = FindChild(parent, name);
        if (slot != 0)
            recent = slot;
        return slot;
    }

    private void Link(int parent, int slot)
    {
        ref ZnodeDetails family = ref DetailsOf(parent);
        _znodes[slot].PreviousSibling = family.LastChild;
        if (family.LastChild == 0)
            family.FirstChild = slot;
        else
            _znodes[family.LastChild].NextSibling = slot;
        family.LastChild = slot;
        family.ChildCount++;
    }

    private void Unlink(int slot)
    {
        ref ZnodeRecord znode = ref _znodes[slot];
        ref ZnodeDetails family = ref DetailsOf(znode.Parent);
        if (znode.PreviousSibling != 0)
            _znodes[znode.PreviousSibling].NextSibling = znode.NextSibling;
        else
            family.FirstChild = znode.NextSibling;
        if (znode.NextSibling != 0)
            _znodes[znode.NextSibling].PreviousSibling = znode.PreviousSibling;
        else
            family.LastChild = znode.PreviousSibling;
        family.ChildCount--;
    }
}
