namespace Coordination.Protocol;

/// <summary>
/// The request body of <see cref="OpCode.Create"/>, <see cref="OpCode.Create2"/> and <see cref="OpCode.CreateContainer"/>.
/// </summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Data">The znode data. Null is preserved and differs from empty data.</param>
/// <param name="Acl">The ACL.</param>
/// <param name="Mode">The create flags. The value is not validated.</param>
internal readonly record struct CreateRequest(
    string Path,
    byte[]? Data,
    IReadOnlyList<Acl>? Acl,
    CreateMode Mode) : IJuteRecord<CreateRequest>
{
    /// <inheritdoc/>
    public static CreateRequest Read(ref JuteReader reader) => new(
        reader.ReadStringNotNull(),
        reader.ReadBuffer(),
        reader.ReadAcls(),
        (CreateMode)reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBuffer(Data);
        writer.WriteAcls(Acl);
        writer.WriteInt32((int)Mode);
    }
}

/// <summary>The request body of <see cref="OpCode.CreateTtl"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Data">The znode data. Null is preserved and differs from empty data.</param>
/// <param name="Acl">The ACL.</param>
/// <param name="Mode">The create flags.</param>
/// <param name="TimeToLive">The time to live, in milliseconds, from 1 to 2^40 - 1.</param>
internal readonly record struct CreateTtlRequest(
    string Path,
    byte[]? Data,
    IReadOnlyList<Acl>? Acl,
    CreateMode Mode,
    long TimeToLive) : IJuteRecord<CreateTtlRequest>
{
    /// <inheritdoc/>
    public static CreateTtlRequest Read(ref JuteReader reader) => new(
        reader.ReadStringNotNull(),
        reader.ReadBuffer(),
        reader.ReadAcls(),
        (CreateMode)reader.ReadInt32(),
        reader.ReadInt64());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBuffer(Data);
        writer.WriteAcls(Acl);
        writer.WriteInt32((int)Mode);
        writer.WriteInt64(TimeToLive);
    }
}

/// <summary>The response body of <see cref="OpCode.Create"/>.</summary>
/// <param name="Path">The path of the created znode, including any sequence number.</param>
internal readonly record struct CreateResponse(string Path) : IJuteRecord<CreateResponse>
{
    /// <inheritdoc/>
    public static CreateResponse Read(ref JuteReader reader) => new(reader.ReadStringOrEmpty());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteString(Path);
}

/// <summary>
/// The response body of <see cref="OpCode.Create2"/>, <see cref="OpCode.CreateContainer"/> and <see cref="OpCode.CreateTtl"/>.
/// </summary>
/// <param name="Path">The path of the created znode, including any sequence number.</param>
/// <param name="Stat">The metadata of the znode after the operation.</param>
internal readonly record struct Create2Response(string Path, ZnodeStat Stat) : IJuteRecord<Create2Response>
{
    /// <inheritdoc/>
    public static Create2Response Read(ref JuteReader reader) => new(reader.ReadStringOrEmpty(), ZnodeStat.Read(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        Stat.Write(ref writer);
    }
}
