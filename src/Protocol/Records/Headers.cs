namespace Coordination.Protocol;

/// <summary>The header of every request after the handshake.</summary>
/// <param name="Xid">The request ID, which the client chooses and the response echoes.</param>
/// <param name="Type">The operation. The value is not validated.</param>
internal readonly record struct RequestHeader(int Xid, OpCode Type) : IJuteRecord<RequestHeader>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 8;

    /// <inheritdoc/>
    public static RequestHeader Read(ref JuteReader reader) => new(reader.ReadInt32(), (OpCode)reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(Xid);
        writer.WriteInt32((int)Type);
    }
}

/// <summary>The header of every response and watch event. No body follows if <see cref="Error"/> is not zero.</summary>
/// <param name="Xid">The ID of the request, or <see cref="WellKnownXid.Notification"/>.</param>
/// <param name="Zxid">
/// For a write, its zxid. For a read, the last zxid that the server had applied. It is 0 for authentication and -1 for an unknown
/// operation.
/// </param>
/// <param name="Error">The result code.</param>
internal readonly record struct ReplyHeader(int Xid, long Zxid, ErrorCode Error) : IJuteRecord<ReplyHeader>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 16;

    /// <inheritdoc/>
    public static ReplyHeader Read(ref JuteReader reader) => new(reader.ReadInt32(), reader.ReadInt64(), (ErrorCode)reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(Xid);
        writer.WriteInt64(Zxid);
        writer.WriteInt32((int)Error);
    }
}

/// <summary>Defines the request IDs (xids) that are reserved for special messages.</summary>
internal static class WellKnownXid
{
    /// <summary>The xid of a watch event from the server.</summary>
    public const int Notification = -1;

    /// <summary>The xid of a ping response, regardless of the xid that the client sent.</summary>
    public const int Ping = -2;

    /// <summary>The xid that the Java, C and kazoo clients use for authentication requests.</summary>
    public const int Auth = -4;

    /// <summary>The xid that the C client uses to re-establish watches.</summary>
    public const int SetWatches = -8;
}

/// <summary>The body of a response that contains only an error code, and of a failed operation in a multi.</summary>
/// <param name="Error">The error code.</param>
internal readonly record struct ErrorResponse(ErrorCode Error) : IJuteRecord<ErrorResponse>
{
    /// <inheritdoc/>
    public static ErrorResponse Read(ref JuteReader reader) => new((ErrorCode)reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteInt32((int)Error);
}

/// <summary>
/// The empty body of <see cref="OpCode.Ping"/>, <see cref="OpCode.CloseSession"/> and <see cref="OpCode.WhoAmI"/> requests.
/// </summary>
internal readonly record struct EmptyRecord : IJuteRecord<EmptyRecord>
{
    /// <inheritdoc/>
    public static EmptyRecord Read(ref JuteReader reader) => default;

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
    }
}
