using Coordination.Protocol;

namespace Coordination.Server.Tree;

/// <summary>The stored part of a znode's stat (Apache's <c>StatPersisted</c>). The rest derives from its data and children.</summary>
internal struct PersistedStat
{
    public long Czxid;
    public long Mzxid;
    public long Ctime;
    public long Mtime;
    public long Pzxid;

    /// <summary>The owning session's id, a marker from <see cref="ZnodeOwner"/>, or 0 for a persistent znode.</summary>
    public long EphemeralOwner;
    public int Version;

    /// <summary>The number of children ever created. Unlike the cversion that clients see, it does not count deletions.</summary>
    public int Cversion;
    public int Aversion;

    /// <summary>Whether the znode has no owner and its stat is unchanged since creation.</summary>
    public readonly bool IsAsCreated =>
        Mzxid == Czxid && Pzxid == Czxid && Mtime == Ctime && EphemeralOwner == ZnodeOwner.None && (Version | Cversion | Aversion) == 0;

    public static PersistedStat Created(Zxid zxid, long time, long owner) => new()
    {
        Czxid = zxid.Value,
        Mzxid = zxid.Value,
        Pzxid = zxid.Value,
        Ctime = time,
        Mtime = time,
        EphemeralOwner = owner,
    };

    /// <summary>
    /// Records the creation of a child. The cversion and pzxid only increase, so replaying a create that a fuzzy snapshot already contains
    /// has no effect. A <paramref name="parentCversion"/> of -1 means "increment", and comes from logs of servers that did not record the
    /// value.
    /// </summary>
    public void ChildCreated(Zxid zxid, int parentCversion)
    {
        int cversion = parentCversion == -1 ? Cversion + 1 : parentCversion;
        if (cversion <= Cversion)
            return;

        Cversion = cversion;
        Pzxid = zxid.Value;
    }

    public void ChildDeleted(Zxid zxid)
    {
        if (zxid.Value > Pzxid)
            Pzxid = zxid.Value;
    }

    /// <summary>Records a data change. The version is absolute, so repeating the change has no effect.</summary>
    public void DataSet(Zxid zxid, long time, int version)
    {
        Version = version;
        Mzxid = zxid.Value;
        Mtime = time;
    }

    /// <summary>The stat as clients see it.</summary>
    public readonly ZnodeStat ToWire(int dataLength, int children) => new(
        Czxid,
        Mzxid,
        Ctime,
        Mtime,
        Version,
        unchecked((2 * Cversion) - children),
        Aversion,
        ZnodeOwner.IsSession(EphemeralOwner) ? EphemeralOwner : 0,
        dataLength,
        children,
        Pzxid);
}

/// <summary>Encodes and decodes the stored owner field of a znode.</summary>
internal static class ZnodeOwner
{
    /// <summary>A persistent znode, which only a delete removes.</summary>
    public const long None = 0;

    /// <summary>A container, which the server deletes after its last child is deleted.</summary>
    public const long Container = long.MinValue;

    /// <summary>The longest time to live, in milliseconds.</summary>
    public const long MaxTimeToLive = (1L << 40) - 1;

    /// <summary>The high bits of a TTL znode's owner field: 0xFF for "extended type", then two zero bytes for the type TTL.</summary>
    private const long TimeToLiveMarker = unchecked((long)0xFF00000000000000);

    public static long WithTimeToLive(long milliseconds) => TimeToLiveMarker | milliseconds;

    public static bool IsTimeToLive(long owner) => (owner & ~MaxTimeToLive) == TimeToLiveMarker;

    /// <summary>Decodes the TTL, in milliseconds, from a value of the owner field.</summary>
    public static long TimeToLiveOf(long owner) => owner & MaxTimeToLive;

    /// <summary>Whether the owner is a session, which makes the znode ephemeral.</summary>
    public static bool IsSession(long owner) => owner != None && owner != Container && !IsTimeToLive(owner);
}
