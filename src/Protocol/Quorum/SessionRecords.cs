namespace Coordination.Protocol;

/// <summary>An entry in the response to a <see cref="QuorumPacketType.Ping"/>, which reports that a session's client was active.</summary>
/// <param name="SessionId">The session ID.</param>
/// <param name="TimeoutMilliseconds">The session timeout, in milliseconds.</param>
internal readonly record struct SessionTouch(long SessionId, int TimeoutMilliseconds) : IJuteRecord<SessionTouch>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 12;

    /// <inheritdoc/>
    public static SessionTouch Read(ref JuteReader reader) => new(reader.ReadInt64(), reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt64(SessionId);
        writer.WriteInt32(TimeoutMilliseconds);
    }
}

/// <summary>
/// Reads the <see cref="SessionTouch"/> records in a ping response. The records are consecutive and have no count prefix.
/// </summary>
internal ref struct SessionTouches
{
    private JuteReader _reader;

    /// <summary>Initializes a reader at the start of the data.</summary>
    /// <param name="data">The packet's data.</param>
    public SessionTouches(ReadOnlySpan<byte> data) => _reader = new JuteReader(data);

    /// <summary>Tries to read the next record.</summary>
    /// <param name="touch">When this method returns, the record, if there is one.</param>
    /// <returns><see langword="true"/> if a record was read; <see langword="false"/> at the end of the data.</returns>
    /// <exception cref="JuteFormatException">The data ends in the middle of a record.</exception>
    public bool TryReadNext(out SessionTouch touch)
    {
        touch = default;
        if (_reader.Remaining == 0)
            return false;

        touch = SessionTouch.Read(ref _reader);
        return true;
    }
}

/// <summary>
/// The data of a learner's <see cref="QuorumPacketType.Revalidate"/> packet, sent when a client reconnects with a session ID and the
/// correct password.
/// </summary>
/// <param name="SessionId">The session ID.</param>
/// <param name="TimeoutMilliseconds">The session timeout just negotiated with the client, in milliseconds.</param>
internal readonly record struct RevalidateRequest(long SessionId, int TimeoutMilliseconds) : IJuteRecord<RevalidateRequest>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 12;

    /// <inheritdoc/>
    public static RevalidateRequest Read(ref JuteReader reader) => new(reader.ReadInt64(), reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt64(SessionId);
        writer.WriteInt32(TimeoutMilliseconds);
    }
}

/// <summary>The data of the leader's <see cref="QuorumPacketType.Revalidate"/> packet.</summary>
/// <param name="SessionId">The session ID.</param>
/// <param name="IsValid">Whether the session is alive. If it is, the requesting server now owns it.</param>
internal readonly record struct RevalidateResponse(long SessionId, bool IsValid) : IJuteRecord<RevalidateResponse>
{
    /// <summary>The serialized size, in bytes.</summary>
    public const int Size = 9;

    /// <inheritdoc/>
    public static RevalidateResponse Read(ref JuteReader reader) => new(reader.ReadInt64(), reader.ReadBoolean());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt64(SessionId);
        writer.WriteBoolean(IsValid);
    }
}

/// <summary>
/// One step of SASL authentication between servers, in an ensemble that requires it. The exchange comes first on a learner connection, and
/// after the greeting on an election connection.
/// </summary>
/// <param name="Magic"><see cref="ExpectedMagic"/>. Any other value indicates the start of an unauthenticated connection.</param>
/// <param name="Status">0 while authentication is in progress, 1 for success, or -1 for failure.</param>
/// <param name="Token">The token of the SASL mechanism.</param>
internal readonly record struct QuorumAuthPacket(long Magic, int Status, byte[]? Token) : IJuteRecord<QuorumAuthPacket>
{
    /// <summary>The value that identifies an authentication packet. No other packet starts with it.</summary>
    public const long ExpectedMagic = 0x5F24_3501_3501_EDCC;

    /// <inheritdoc/>
    public static QuorumAuthPacket Read(ref JuteReader reader) => new(reader.ReadInt64(), reader.ReadInt32(), reader.ReadBuffer());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt64(Magic);
        writer.WriteInt32(Status);
        writer.WriteBuffer(Token);
    }
}
