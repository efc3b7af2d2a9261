namespace Coordination.Protocol;

/// <summary>An identity that a client has authenticated with on the server that forwards its request (the jute record <c>Id</c>).</summary>
/// <param name="Scheme">The authentication scheme, for example <c>ip</c> or <c>digest</c>.</param>
/// <param name="Id">The identity in the scheme's format.</param>
internal readonly record struct AuthId(string? Scheme, string? Id) : IJuteRecord<AuthId>
{
    /// <summary>The minimum serialized size, in bytes: two empty strings.</summary>
    internal const int MinimumSize = 8;

    /// <inheritdoc/>
    public static AuthId Read(ref JuteReader reader) => new(reader.ReadString(), reader.ReadString());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Scheme);
        writer.WriteString(Id);
    }
}

/// <summary>
/// A packet exchanged between a leader and a learner. Packets are sent back to back, without a length prefix. Use
/// <see cref="QuorumPacketReader"/> to read them from partial input and <see cref="QuorumPacketWriter"/> to write each type.
/// </summary>
/// <param name="Type">The packet type. The value is not validated.</param>
/// <param name="Zxid">A zxid whose meaning depends on the type, or -1 if there is none.</param>
/// <param name="Data">Data whose meaning depends on the type, or <see langword="null"/> if there is none.</param>
/// <param name="AuthInfo">The client's identities for a <see cref="QuorumPacketType.Request"/>; otherwise, <see langword="null"/>.</param>
internal readonly record struct QuorumPacket(
    QuorumPacketType Type,
    Zxid Zxid,
    byte[]? Data,
    IReadOnlyList<AuthId>? AuthInfo) : IJuteRecord<QuorumPacket>
{
    /// <summary>The size of a packet without data or identities, in bytes.</summary>
    public const int MinimumSize = 20;

    /// <summary>
    /// The default maximum size of the data field in Apache ZooKeeper, in bytes: <c>jute.maxbuffer</c>, plus the same amount for the
    /// overhead around a request.
    /// </summary>
    public const int DefaultMaxData = 2 * JuteReader.DefaultMaxBuffer;

    /// <inheritdoc/>
    public static QuorumPacket Read(ref JuteReader reader) => new(
        (QuorumPacketType)reader.ReadInt32(),
        new Zxid(reader.ReadInt64()),
        reader.ReadBuffer(),
        ReadIds(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32((int)Type);
        writer.WriteInt64(Zxid.Value);
        writer.WriteBuffer(Data);
        WriteIds(AuthInfo, ref writer);
    }

    internal static AuthId[]? ReadIds(ref JuteReader reader)
    {
        int count = reader.ReadCount(AuthId.MinimumSize);
        if (count < 0)
            return null;
        if (count == 0)
            return [];

        var ids = new AuthId[count];
        for (int i = 0; i < count; i++)
            ids[i] = AuthId.Read(ref reader);
        return ids;
    }

    internal static void WriteIds(IReadOnlyList<AuthId>? ids, ref JuteWriter writer)
    {
        if (ids is null)
        {
            writer.WriteInt32(-1);
            return;
        }

        writer.WriteInt32(ids.Count);
        for (int i = 0; i < ids.Count; i++)
            ids[i].Write(ref writer);
    }
}
