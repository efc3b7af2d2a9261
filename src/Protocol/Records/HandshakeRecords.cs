namespace Coordination.Protocol;

/// <summary>The handshake request, which is the first frame that a client sends on a connection.</summary>
/// <param name="ProtocolVersion">Always 0. Servers ignore it.</param>
/// <param name="LastZxidSeen">
/// The highest zxid that the client has seen in any response. A server whose last zxid is lower closes the connection.
/// </param>
/// <param name="TimeoutMilliseconds">The requested session timeout, in milliseconds.</param>
/// <param name="SessionId">The ID of the session to resume, or 0 for a new session.</param>
/// <param name="Password">The 16-byte session password. It is ignored for a new session.</param>
/// <param name="ReadOnly">
/// Whether the client accepts a read-only server, or <see langword="null"/> if the client omits the field, as Go and older clients do.
/// </param>
internal readonly record struct ConnectRequest(
    int ProtocolVersion,
    long LastZxidSeen,
    int TimeoutMilliseconds,
    long SessionId,
    byte[]? Password,
    bool? ReadOnly) : IJuteRecord<ConnectRequest>
{
    /// <inheritdoc/>
    public static ConnectRequest Read(ref JuteReader reader) => new(
        reader.ReadInt32(),
        reader.ReadInt64(),
        reader.ReadInt32(),
        reader.ReadInt64(),
        reader.ReadBuffer(),
        reader.Remaining > 0 ? reader.ReadBoolean() : null);

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(ProtocolVersion);
        writer.WriteInt64(LastZxidSeen);
        writer.WriteInt32(TimeoutMilliseconds);
        writer.WriteInt64(SessionId);
        writer.WriteBuffer(Password);
        if (ReadOnly is { } readOnly)
            writer.WriteBoolean(readOnly);
    }
}

/// <summary>The server's response to the handshake request.</summary>
/// <param name="ProtocolVersion">Always 0.</param>
/// <param name="TimeoutMilliseconds">
/// The negotiated session timeout, in milliseconds, or 0 if the session has expired or never existed.
/// </param>
/// <param name="SessionId">The session ID, or 0 if the session was rejected.</param>
/// <param name="Password">
/// The session password, or zeros if the session was rejected. It is always 16 bytes, which C clients require.
/// </param>
/// <param name="ReadOnly">
/// Whether the server is read-only. It must be <see langword="null"/>, which omits the field, if the client omitted it.
/// </param>
internal readonly record struct ConnectResponse(
    int ProtocolVersion,
    int TimeoutMilliseconds,
    long SessionId,
    byte[]? Password,
    bool? ReadOnly) : IJuteRecord<ConnectResponse>
{
    /// <inheritdoc/>
    public static ConnectResponse Read(ref JuteReader reader) => new(
        reader.ReadInt32(),
        reader.ReadInt32(),
        reader.ReadInt64(),
        reader.ReadBuffer(),
        reader.Remaining > 0 ? reader.ReadBoolean() : null);

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(ProtocolVersion);
        writer.WriteInt32(TimeoutMilliseconds);
        writer.WriteInt64(SessionId);
        writer.WriteBuffer(Password);
        if (ReadOnly is { } readOnly)
            writer.WriteBoolean(readOnly);
    }
}
