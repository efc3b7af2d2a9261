using Coordination.Protocol;

namespace Coordination.Server.Tree;

/// <summary>A znode's state when a snapshot started, without its path. The data is shared, because the tree never overwrites it.</summary>
internal readonly record struct ZnodeImage(ZnodeData Data, long AclId, PersistedStat Stat)
{
    /// <summary>What an image needs in a collection that grows by doubling, without its data.</summary>
    private const int BytesBesideData = 200;

    public int MemoryBytes => BytesBesideData + Data.Length;

    public static ZnodeImage Of(ZnodeStore store, int slot) => new(store.DataOf(slot), store[slot].AclId, store.StatOf(slot));

    /// <summary>Writes the data, ACL id and stat in snapshot order.</summary>
    public void Write(ref JuteWriter writer)
    {
        Data.Write(ref writer);
        writer.WriteInt64(AclId);
        writer.WriteInt64(Stat.Czxid);
        writer.WriteInt64(Stat.Mzxid);
        writer.WriteInt64(Stat.Ctime);
        writer.WriteInt64(Stat.Mtime);
        writer.WriteInt32(Stat.Version);
        writer.WriteInt32(Stat.Cversion);
        writer.WriteInt32(Stat.Aversion);
        writer.WriteInt64(Stat.EphemeralOwner);
        writer.WriteInt64(Stat.Pzxid);
    }
}
