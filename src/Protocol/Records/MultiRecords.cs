namespace Coordination.Protocol;

/// <summary>The header that precedes each operation and each result of a multi, and that terminates both lists.</summary>
/// <param name="Type">The operation, or -1 for a failed result and for the terminator.</param>
/// <param name="Done">Whether this header terminates the list.</param>
/// <param name="Error">The error code of a failed result. It is -1 in requests and in the terminator.</param>
internal readonly record struct MultiHeader(OpCode Type, bool Done, int Error) : IJuteRecord<MultiHeader>
{
    /// <summary>The header that terminates a list.</summary>
    public static readonly MultiHeader End = new(OpCode.Error, Done: true, Error: -1);

    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 9;

    /// <inheritdoc/>
    public static MultiHeader Read(ref JuteReader reader) => new((OpCode)reader.ReadInt32(), reader.ReadBoolean(), reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32((int)Type);
        writer.WriteBoolean(Done);
        writer.WriteInt32(Error);
    }
}

/// <summary>One operation of an <see cref="OpCode.Multi"/> or <see cref="OpCode.MultiRead"/>.</summary>
/// <param name="Type">The operation.</param>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Data">The data for a create or set.</param>
/// <param name="Acl">The ACL for a create.</param>
/// <param name="Mode">The create flags.</param>
/// <param name="Version">The expected version for a delete, set or check.</param>
/// <param name="TimeToLive">The time to live for <see cref="OpCode.CreateTtl"/>, in milliseconds; otherwise, -1.</param>
internal readonly record struct MultiOperation(
    OpCode Type,
    string Path,
    byte[]? Data = null,
    IReadOnlyList<Acl>? Acl = null,
    CreateMode Mode = CreateMode.Persistent,
    int Version = -1,
    long TimeToLive = -1);

/// <summary>
/// The request body of <see cref="OpCode.Multi"/> (writes and checks) or <see cref="OpCode.MultiRead"/> (getData and getChildren).
/// </summary>
/// <param name="Operations">The operations in order.</param>
internal readonly record struct MultiRequest(IReadOnlyList<MultiOperation> Operations) : IJuteRecord<MultiRequest>
{
    /// <inheritdoc/>
    /// <exception cref="JuteFormatException">
    /// The data is malformed, contains an operation that is not allowed in a multi, or mixes reads and writes.
    /// </exception>
    public static MultiRequest Read(ref JuteReader reader)
    {
        var operations = new List<MultiOperation>();
        while (true)
        {
            int at = reader.Position;
            MultiHeader header = MultiHeader.Read(ref reader);
            if (header.Done)
                return new(operations);

            MultiOperation operation = ReadOperation(header.Type, at, ref reader);
            if (operations.Count > 0 && IsRead(operations[0].Type) != IsRead(operation.Type))
                throw new JuteFormatException(JuteError.InvalidValue, at, Invariant($"At byte {at}: a multi cannot contain both reads and writes."));
            operations.Add(operation);
        }
    }

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        foreach (MultiOperation operation in Operations)
        {
            new MultiHeader(operation.Type, Done: false, Error: -1).Write(ref writer);
            WriteOperation(operation, ref writer);
        }

        MultiHeader.End.Write(ref writer);
    }

    /// <summary>Determines whether an operation belongs in an <see cref="OpCode.MultiRead"/>.</summary>
    /// <param name="type">The operation.</param>
    /// <returns><see langword="true"/> if the operation is a read that a multi supports; otherwise, <see langword="false"/>.</returns>
    public static bool IsRead(OpCode type) => type is OpCode.GetData or OpCode.GetChildren;

    private static MultiOperation ReadOperation(OpCode type, int at, ref JuteReader reader)
    {
        switch (type)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer:
                var create = CreateRequest.Read(ref reader);
                return new(type, create.Path, create.Data, create.Acl, create.Mode);
            case OpCode.CreateTtl:
                var ttl = CreateTtlRequest.Read(ref reader);
                return new(type, ttl.Path, ttl.Data, ttl.Acl, ttl.Mode, TimeToLive: ttl.TimeToLive);
            case OpCode.Delete:
                var delete = DeleteRequest.Read(ref reader);
                return new(type, delete.Path, Version: delete.Version);
            case OpCode.SetData:
                RejectNullPath(reader);
                var set = SetDataRequest.Read(ref reader);
                return new(type, set.Path, set.Data, Version: set.Version);
            case OpCode.Check:
                RejectNullPath(reader);
                var check = CheckVersionRequest.Read(ref reader);
                return new(type, check.Path, Version: check.Version);
            case OpCode.GetData or OpCode.GetChildren:
                // The watch flag is dropped: a multiRead never sets watches.
                return new(type, GetDataRequest.Read(ref reader).Path);
            default:
                throw new JuteFormatException(
                    JuteError.InvalidValue, at, Invariant($"At byte {at}: operation {(int)type} cannot be part of a multi."));
        }
    }

    /// <summary>
    /// Throws if the path is null. As in Apache ZooKeeper, a null path makes the whole multi malformed, whereas outside a multi, setData
    /// with a null path only fails with BadArguments.
    /// </summary>
    private static void RejectNullPath(JuteReader ahead)
    {
        int at = ahead.Position;
        ahead.ReadBufferSpan(out bool isNull);
        if (isNull)
            throw new JuteFormatException(JuteError.InvalidValue, at, Invariant($"At byte {at}: a path is null."));
    }

    private static void WriteOperation(in MultiOperation operation, ref JuteWriter writer)
    {
        switch (operation.Type)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer:
                new CreateRequest(operation.Path, operation.Data, operation.Acl, operation.Mode).Write(ref writer);
                break;
            case OpCode.CreateTtl:
                new CreateTtlRequest(operation.Path, operation.Data, operation.Acl, operation.Mode, operation.TimeToLive).Write(ref writer);
                break;
            case OpCode.Delete:
                new DeleteRequest(operation.Path, operation.Version).Write(ref writer);
                break;
            case OpCode.SetData:
                new SetDataRequest(operation.Path, operation.Data, operation.Version).Write(ref writer);
                break;
            case OpCode.Check:
                new CheckVersionRequest(operation.Path, operation.Version).Write(ref writer);
                break;
            case OpCode.GetData or OpCode.GetChildren:
                new GetDataRequest(operation.Path, Watch: false).Write(ref writer);
                break;
            default:
                throw new InvalidOperationException(OneLine($"Operation {operation.Type} cannot be part of a multi."));
        }
    }
}

/// <summary>The result of one operation in a multi.</summary>
/// <param name="Type">
/// The result type. It is <see cref="OpCode.Error"/> for a failure, <see cref="OpCode.Create2"/> for a container or TTL create, and
/// otherwise the type of the operation.
/// </param>
/// <param name="Error">
/// The error code of the operation that failed. Earlier operations have <see cref="ErrorCode.Ok"/>, and later ones have
/// <see cref="ErrorCode.RuntimeInconsistency"/>.
/// </param>
/// <param name="Path">The path of a created znode, including any sequence number.</param>
/// <param name="Stat">The metadata returned by a set, create2 or read.</param>
/// <param name="Data">The data returned by a read.</param>
/// <param name="Children">The names returned by a read of children.</param>
public readonly record struct MultiResult(
    OpCode Type,
    ErrorCode Error = ErrorCode.Ok,
    string? Path = null,
    ZnodeStat Stat = default,
    byte[]? Data = null,
    IReadOnlyList<string>? Children = null);

/// <summary>The response body of <see cref="OpCode.Multi"/> and <see cref="OpCode.MultiRead"/>.</summary>
/// <param name="Results">One result per operation, in order.</param>
internal readonly record struct MultiResponse(IReadOnlyList<MultiResult> Results) : IJuteRecord<MultiResponse>
{
    /// <inheritdoc/>
    public static MultiResponse Read(ref JuteReader reader)
    {
        var results = new List<MultiResult>();
        while (true)
        {
            int at = reader.Position;
            MultiHeader header = MultiHeader.Read(ref reader);
            if (header.Done)
                return new(results);

            results.Add(ReadResult(header.Type, at, ref reader));
        }
    }

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        foreach (MultiResult result in Results)
            WriteResult(result, ref writer);
        MultiHeader.End.Write(ref writer);
    }

    private static MultiResult ReadResult(OpCode type, int at, ref JuteReader reader)
    {
        switch (type)
        {
            case OpCode.Create:
                return new(type, Path: reader.ReadStringOrEmpty());
            case OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                return new(type, Path: reader.ReadStringOrEmpty(), Stat: ZnodeStat.Read(ref reader));
            case OpCode.SetData:
                return new(type, Stat: ZnodeStat.Read(ref reader));
            case OpCode.Delete or OpCode.Check:
                return new(type);
            case OpCode.GetData:
                return new(type, Data: reader.ReadBuffer(), Stat: ZnodeStat.Read(ref reader));
            case OpCode.GetChildren:
                return new(type, Children: reader.ReadStrings());
            case OpCode.Error:
                return new(type, (ErrorCode)reader.ReadInt32());
            default:
                throw new JuteFormatException(JuteError.InvalidValue, at, Invariant($"At byte {at}: {(int)type} is not a valid multi result type."));
        }
    }

    private static void WriteResult(in MultiResult result, ref JuteWriter writer)
    {
        new MultiHeader(result.Type, Done: false, result.Type == OpCode.Error ? (int)result.Error : 0).Write(ref writer);
        switch (result.Type)
        {
            case OpCode.Create:
                writer.WriteString(result.Path);
                break;
            case OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                writer.WriteString(result.Path);
                result.Stat.Write(ref writer);
                break;
            case OpCode.SetData:
                result.Stat.Write(ref writer);
                break;
            case OpCode.GetData:
                writer.WriteBuffer(result.Data);
                result.Stat.Write(ref writer);
                break;
            case OpCode.GetChildren:
                writer.WriteStrings(result.Children);
                break;
            case OpCode.Error:
                writer.WriteInt32((int)result.Error);
                break;
        }
    }
}
