namespace Coordination.Protocol;

/// <summary>The request body of <see cref="OpCode.GetChildren"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Watch">Whether to set a one-shot watch.</param>
internal readonly record struct GetChildrenRequest(string Path, bool Watch) : IJuteRecord<GetChildrenRequest>
{
    /// <inheritdoc/>
    public static GetChildrenRequest Read(ref JuteReader reader) => new(reader.ReadStringNotNull(), reader.ReadBoolean());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBoolean(Watch);
    }
}

/// <summary>The response body of <see cref="OpCode.GetChildren"/>.</summary>
/// <param name="Children">The names of the children (not their full paths), in no particular order.</param>
internal readonly record struct GetChildrenResponse(IReadOnlyList<string>? Children) : IJuteRecord<GetChildrenResponse>
{
    /// <inheritdoc/>
    public static GetChildrenResponse Read(ref JuteReader reader) => new(reader.ReadStrings());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteStrings(Children);
}

/// <summary>The request body of <see cref="OpCode.GetChildren2"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Watch">Whether to set a one-shot watch.</param>
internal readonly record struct GetChildren2Request(string Path, bool Watch) : IJuteRecord<GetChildren2Request>
{
    /// <inheritdoc/>
    public static GetChildren2Request Read(ref JuteReader reader) => new(reader.ReadStringNotNull(), reader.ReadBoolean());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBoolean(Watch);
    }
}

/// <summary>The response body of <see cref="OpCode.GetChildren2"/>.</summary>
/// <param name="Children">The names of the children (not their full paths), in no particular order.</param>
/// <param name="Stat">The metadata of the znode after the operation.</param>
internal readonly record struct GetChildren2Response(
    IReadOnlyList<string>? Children,
    ZnodeStat Stat) : IJuteRecord<GetChildren2Response>
{
    /// <inheritdoc/>
    public static GetChildren2Response Read(ref JuteReader reader) => new(reader.ReadStrings(), ZnodeStat.Read(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteStrings(Children);
        Stat.Write(ref writer);
    }
}

/// <summary>The request body of <see cref="OpCode.GetAllChildrenNumber"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
internal readonly record struct GetAllChildrenNumberRequest(string Path) : IJuteRecord<GetAllChildrenNumberRequest>
{
    /// <inheritdoc/>
    public static GetAllChildrenNumberRequest Read(ref JuteReader reader) => new(reader.ReadStringNotNull());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteString(Path);
}

/// <summary>The response body of <see cref="OpCode.GetAllChildrenNumber"/>.</summary>
/// <param name="Total">The number of descendants.</param>
internal readonly record struct GetAllChildrenNumberResponse(int Total) : IJuteRecord<GetAllChildrenNumberResponse>
{
    /// <inheritdoc/>
    public static GetAllChildrenNumberResponse Read(ref JuteReader reader) => new(reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteInt32(Total);
}

/// <summary>The request body of <see cref="OpCode.GetEphemerals"/>.</summary>
/// <param name="Prefix">A string prefix that paths must start with. Null, a blank string and <c>/</c> match all paths.</param>
internal readonly record struct GetEphemeralsRequest(string? Prefix) : IJuteRecord<GetEphemeralsRequest>
{
    /// <inheritdoc/>
    public static GetEphemeralsRequest Read(ref JuteReader reader) => new(reader.ReadString());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteString(Prefix);
}

/// <summary>The response body of <see cref="OpCode.GetEphemerals"/>.</summary>
/// <param name="Paths">The paths of the calling session's ephemeral znodes.</param>
internal readonly record struct GetEphemeralsResponse(IReadOnlyList<string>? Paths) : IJuteRecord<GetEphemeralsResponse>
{
    /// <inheritdoc/>
    public static GetEphemeralsResponse Read(ref JuteReader reader) => new(reader.ReadStrings());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteStrings(Paths);
}
