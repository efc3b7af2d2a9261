namespace Coordination.Protocol;

/// <summary>The metadata of a znode (Apache ZooKeeper <c>Stat</c>). Its serialized size is 68 bytes.</summary>
/// <param name="Czxid">The zxid of the transaction that created the znode.</param>
/// <param name="Mzxid">The zxid of the transaction that last set the data or, if there is none, created the znode.</param>
/// <param name="Ctime">The creation time, in milliseconds since the Unix epoch, according to the leader's clock.</param>
/// <param name="Mtime">The time when the data was last set, in milliseconds since the Unix epoch.</param>
/// <param name="Version">The data version: the number of times the data has been set.</param>
/// <param name="Cversion">The child version: the number of times a child has been created or deleted.</param>
/// <param name="Aversion">The ACL version: the number of times the ACL has been set.</param>
/// <param name="EphemeralOwner">
/// The ID of the session that owns an ephemeral znode. It is 0 for all other znodes, including containers and znodes with a time to live.
/// </param>
/// <param name="DataLength">The length of the data, in bytes. It is 0 for null data.</param>
/// <param name="NumChildren">The current number of children.</param>
/// <param name="Pzxid">The zxid of the transaction that last created or deleted a child or, if there is none, created the znode.</param>
public readonly record struct ZnodeStat(
    long Czxid,
    long Mzxid,
    long Ctime,
    long Mtime,
    int Version,
    int Cversion,
    int Aversion,
    long EphemeralOwner,
    int DataLength,
    int NumChildren,
    long Pzxid) : IJuteRecord<ZnodeStat>
{
    /// <summary>The serialized size, in bytes.</summary>
    internal const int Size = 68;

    /// <inheritdoc/>
    static ZnodeStat IJuteRecord<ZnodeStat>.Read(ref JuteReader reader) => Read(ref reader);

    /// <inheritdoc/>
    void IJuteRecord<ZnodeStat>.Write(ref JuteWriter writer) => Write(ref writer);

    internal static ZnodeStat Read(ref JuteReader reader) => new(
        reader.ReadInt64(),
        reader.ReadInt64(),
        reader.ReadInt64(),
        reader.ReadInt64(),
        reader.ReadInt32(),
        reader.ReadInt32(),
        reader.ReadInt32(),
        reader.ReadInt64(),
        reader.ReadInt32(),
        reader.ReadInt32(),
        reader.ReadInt64());

    internal void Write(ref JuteWriter writer)
    {
        writer.WriteInt64(Czxid);
        writer.WriteInt64(Mzxid);
        writer.WriteInt64(Ctime);
        writer.WriteInt64(Mtime);
        writer.WriteInt32(Version);
        writer.WriteInt32(Cversion);
        writer.WriteInt32(Aversion);
        writer.WriteInt64(EphemeralOwner);
        writer.WriteInt32(DataLength);
        writer.WriteInt32(NumChildren);
        writer.WriteInt64(Pzxid);
    }
}
