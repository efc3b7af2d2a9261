namespace Coordination.Protocol;

/// <summary>The request body of <see cref="OpCode.Delete"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Version">The expected version, or -1 to accept any version.</param>
internal readonly record struct DeleteRequest(string Path, int Version) : IJuteRecord<DeleteRequest>
{
    /// <inheritdoc/>
    public static DeleteRequest Read(ref JuteReader reader) => new(reader.ReadStringNotNull(), reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteInt32(Version);
    }
}

/// <summary>The request body of <see cref="OpCode.Exists"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Watch">Whether to set a one-shot watch.</param>
internal readonly record struct ExistsRequest(string Path, bool Watch) : IJuteRecord<ExistsRequest>
{
    /// <inheritdoc/>
    public static ExistsRequest Read(ref JuteReader reader) => new(reader.ReadStringNotNull(), reader.ReadBoolean());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBoolean(Watch);
    }
}

/// <summary>The response body of <see cref="OpCode.Exists"/> when the znode exists.</summary>
/// <param name="Stat">The metadata of the znode after the operation.</param>
internal readonly record struct ExistsResponse(ZnodeStat Stat) : IJuteRecord<ExistsResponse>
{
    /// <inheritdoc/>
    public static ExistsResponse Read(ref JuteReader reader) => new(ZnodeStat.Read(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => Stat.Write(ref writer);
}

/// <summary>The request body of <see cref="OpCode.GetData"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Watch">Whether to set a one-shot watch.</param>
internal readonly record struct GetDataRequest(string Path, bool Watch) : IJuteRecord<GetDataRequest>
{
    /// <inheritdoc/>
    public static GetDataRequest Read(ref JuteReader reader) => new(reader.ReadStringNotNull(), reader.ReadBoolean());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBoolean(Watch);
    }
}

/// <summary>The response body of <see cref="OpCode.GetData"/> and <see cref="OpCode.Reconfig"/>.</summary>
/// <param name="Data">The znode data. Null is preserved and differs from empty data.</param>
/// <param name="Stat">The metadata of the znode after the operation.</param>
internal readonly record struct GetDataResponse(byte[]? Data, ZnodeStat Stat) : IJuteRecord<GetDataResponse>
{
    /// <inheritdoc/>
    public static GetDataResponse Read(ref JuteReader reader) => new(reader.ReadBuffer(), ZnodeStat.Read(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteBuffer(Data);
        Stat.Write(ref writer);
    }
}

/// <summary>The request body of <see cref="OpCode.SetData"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Data">The znode data. Null is preserved and differs from empty data.</param>
/// <param name="Version">The expected version, or -1 to accept any version.</param>
internal readonly record struct SetDataRequest(string Path, byte[]? Data, int Version) : IJuteRecord<SetDataRequest>
{
    /// <inheritdoc/>
    public static SetDataRequest Read(ref JuteReader reader) => new(
        reader.ReadStringOrEmpty(),
        reader.ReadBuffer(),
        reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBuffer(Data);
        writer.WriteInt32(Version);
    }
}

/// <summary>The response body of <see cref="OpCode.SetData"/>.</summary>
/// <param name="Stat">The metadata of the znode after the operation.</param>
internal readonly record struct SetDataResponse(ZnodeStat Stat) : IJuteRecord<SetDataResponse>
{
    /// <inheritdoc/>
    public static SetDataResponse Read(ref JuteReader reader) => new(ZnodeStat.Read(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => Stat.Write(ref writer);
}

/// <summary>The body of an <see cref="OpCode.Check"/> operation in a multi.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Version">The expected version, or -1 to accept any version.</param>
internal readonly record struct CheckVersionRequest(string Path, int Version) : IJuteRecord<CheckVersionRequest>
{
    /// <inheritdoc/>
    public static CheckVersionRequest Read(ref JuteReader reader) => new(reader.ReadStringNotNull(), reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteInt32(Version);
    }
}

/// <summary>The request body of <see cref="OpCode.Sync"/>. The path has no effect.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
internal readonly record struct SyncRequest(string Path) : IJuteRecord<SyncRequest>
{
    /// <inheritdoc/>
    public static SyncRequest Read(ref JuteReader reader) => new(reader.ReadStringOrEmpty());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteString(Path);
}

/// <summary>The response body of <see cref="OpCode.Sync"/>, which echoes the path.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
internal readonly record struct SyncResponse(string Path) : IJuteRecord<SyncResponse>
{
    /// <inheritdoc/>
    public static SyncResponse Read(ref JuteReader reader) => new(reader.ReadStringOrEmpty());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteString(Path);
}
