namespace Coordination.Protocol;

/// <summary>The request body of <see cref="OpCode.GetAcl"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
internal readonly record struct GetAclRequest(string Path) : IJuteRecord<GetAclRequest>
{
    /// <inheritdoc/>
    public static GetAclRequest Read(ref JuteReader reader) => new(reader.ReadStringNotNull());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteString(Path);
}

/// <summary>The response body of <see cref="OpCode.GetAcl"/>.</summary>
/// <param name="Acl">The ACL.</param>
/// <param name="Stat">The metadata of the znode after the operation.</param>
internal readonly record struct GetAclResponse(IReadOnlyList<Acl>? Acl, ZnodeStat Stat) : IJuteRecord<GetAclResponse>
{
    /// <inheritdoc/>
    public static GetAclResponse Read(ref JuteReader reader) => new(reader.ReadAcls(), ZnodeStat.Read(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteAcls(Acl);
        Stat.Write(ref writer);
    }
}

/// <summary>The request body of <see cref="OpCode.SetAcl"/>.</summary>
/// <param name="Path">The full path on the server, including any chroot.</param>
/// <param name="Acl">The ACL.</param>
/// <param name="Version">The expected ACL version, or -1 to accept any version.</param>
internal readonly record struct SetAclRequest(string Path, IReadOnlyList<Acl>? Acl, int Version) : IJuteRecord<SetAclRequest>
{
    /// <inheritdoc/>
    public static SetAclRequest Read(ref JuteReader reader) => new(
        reader.ReadStringOrEmpty(),
        reader.ReadAcls(),
        reader.ReadInt32());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteAcls(Acl);
        writer.WriteInt32(Version);
    }
}

/// <summary>The response body of <see cref="OpCode.SetAcl"/>.</summary>
/// <param name="Stat">The metadata of the znode after the operation.</param>
internal readonly record struct SetAclResponse(ZnodeStat Stat) : IJuteRecord<SetAclResponse>
{
    /// <inheritdoc/>
    public static SetAclResponse Read(ref JuteReader reader) => new(ZnodeStat.Read(ref reader));

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => Stat.Write(ref writer);
}

/// <summary>The request body of <see cref="OpCode.Auth"/>.</summary>
/// <param name="Type">Always 0. Servers ignore it.</param>
/// <param name="Scheme">The authentication scheme, for example <c>digest</c>.</param>
/// <param name="Credentials">The credentials in the scheme's format, for example <c>user:password</c>.</param>
internal readonly record struct AuthPacket(int Type, string? Scheme, byte[]? Credentials) : IJuteRecord<AuthPacket>
{
    /// <inheritdoc/>
    public static AuthPacket Read(ref JuteReader reader) => new(reader.ReadInt32(), reader.ReadString(), reader.ReadBuffer());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(Type);
        writer.WriteString(Scheme);
        writer.WriteBuffer(Credentials);
    }
}

/// <summary>The request and response body of <see cref="OpCode.Sasl"/>.</summary>
/// <param name="Token">A token of the negotiation, or <see langword="null"/> when the negotiation is complete.</param>
internal readonly record struct SaslToken(byte[]? Token) : IJuteRecord<SaslToken>
{
    /// <inheritdoc/>
    public static SaslToken Read(ref JuteReader reader) => new(reader.ReadBuffer());

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer) => writer.WriteBuffer(Token);
}

/// <summary>An identity of a connection.</summary>
/// <param name="Scheme">The authentication scheme.</param>
/// <param name="User">The user name, or an empty string if the scheme does not provide one.</param>
public readonly record struct ClientInfo(string Scheme, string User) : IJuteRecord<ClientInfo>
{
    /// <inheritdoc/>
    static ClientInfo IJuteRecord<ClientInfo>.Read(ref JuteReader reader) => Read(ref reader);

    /// <inheritdoc/>
    void IJuteRecord<ClientInfo>.Write(ref JuteWriter writer) => Write(ref writer);

    internal static ClientInfo Read(ref JuteReader reader) => new(reader.ReadStringOrEmpty(), reader.ReadStringOrEmpty());

    internal void Write(ref JuteWriter writer)
    {
        writer.WriteString(Scheme);
        writer.WriteString(User);
    }
}

/// <summary>The response body of <see cref="OpCode.WhoAmI"/>.</summary>
/// <param name="Identities">The identities of the connection, in no particular order.</param>
internal readonly record struct WhoAmIResponse(IReadOnlyList<ClientInfo>? Identities) : IJuteRecord<WhoAmIResponse>
{
    /// <inheritdoc/>
    public static WhoAmIResponse Read(ref JuteReader reader)
    {
        int count = reader.ReadCount(minimumElementSize: 8);
        if (count < 0)
            return new(null);

        var identities = new ClientInfo[count];
        for (int i = 0; i < count; i++)
            identities[i] = ClientInfo.Read(ref reader);
        return new(identities);
    }

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(Identities?.Count ?? -1);
        foreach (ClientInfo identity in Identities ?? [])
            identity.Write(ref writer);
    }
}
