using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>
/// The fields that every znode has, in 72 bytes, excluding its name and data. A znode also gets <see cref="ZnodeDetails"/> if it gets a
/// child, is modified, or is an ephemeral, container or TTL znode.
/// </summary>
internal struct ZnodeRecord : IHashedEntry
{
    public ZnodeContent Content;

    /// <summary>Key into <see cref="AclTable"/>.</summary>
    public long AclId;

    public long Czxid;
    public long Ctime;

    public int Parent;
    public int PreviousSibling;
    public int NextSibling;

    /// <summary>The slot of the znode's <see cref="ZnodeDetails"/>, or 0 if it has none.</summary>
    public int Details;

    /// <summary>The znode's contribution to the tree digest, stored so that it can be subtracted after a change.</summary>
    public uint Digest;

    /// <summary>
    /// The number of the latest snapshot that can skip this znode, because that snapshot has already written it or started before it was
    /// created.
    /// </summary>
    public int SnapshotNumber;

    /// <inheritdoc/>
    public uint Hash { readonly get; set; }

    /// <inheritdoc/>
    public int NextInBucket { readonly get; set; }

    /// <inheritdoc/>
    public int NextFree
    {
        readonly get => NextInBucket;
        set => NextInBucket = value;
    }
}

/// <summary>The extra fields of a znode that has had a child, has been modified, or is an ephemeral, container or TTL znode.</summary>
internal struct ZnodeDetails : ISlabEntry
{
    public long Mzxid;
    public long Mtime;
    public long Pzxid;
    public long EphemeralOwner;
    public int Version;
    public int Cversion;
    public int Aversion;

    public int FirstChild;
    public int LastChild;
    public int ChildCount;

    /// <summary>The slot of the previous znode in the <see cref="ZnodeSet"/> that contains this znode, or 0.</summary>
    public int PreviousOwned;
    public int NextOwned;

    /// <inheritdoc/>
    public int NextFree
    {
        readonly get => FirstChild;
        set => FirstChild = value;
    }
}
