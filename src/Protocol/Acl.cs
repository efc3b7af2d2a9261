namespace Coordination.Protocol;

/// <summary>
/// Specifies the permissions that an ACL entry grants (Apache ZooKeeper <c>ZooDefs.Perms</c>). Unknown bits are preserved.
/// </summary>
[Flags]
public enum Permissions
{
    /// <summary>No permissions.</summary>
    None = 0,

    /// <summary>Permission to read the data, the metadata and the names of the children.</summary>
    Read = 1,

    /// <summary>Permission to replace the data.</summary>
    Write = 2,

    /// <summary>Permission to create children.</summary>
    Create = 4,

    /// <summary>Permission to delete children.</summary>
    Delete = 8,

    /// <summary>Permission to read and replace the ACL.</summary>
    Admin = 16,

    /// <summary>All permissions.</summary>
    All = 31,
}

/// <summary>An entry of an access control list (ACL), which grants permissions to an identity.</summary>
/// <param name="Permissions">The granted permissions.</param>
/// <param name="Scheme">The authentication scheme: <c>world</c>, <c>auth</c>, <c>digest</c>, <c>ip</c>, <c>x509</c> or <c>sasl</c>.</param>
/// <param name="Id">The identity in the scheme's format, for example <c>bob:base64</c> or <c>10.0.0.0/8</c>.</param>
public readonly record struct Acl(Permissions Permissions, string? Scheme, string? Id) : IJuteRecord<Acl>
{
    /// <summary>The minimum serialized size of an entry, in bytes: the permissions and two empty strings.</summary>
    internal const int MinimumSize = 12;

    /// <summary>An ACL that grants all permissions to every client.</summary>
    public static readonly IReadOnlyList<Acl> Open = [new(Permissions.All, "world", "anyone")];

    /// <summary>An ACL that grants read permission to every client.</summary>
    public static readonly IReadOnlyList<Acl> ReadOnly = [new(Permissions.Read, "world", "anyone")];

    /// <summary>An ACL that grants all permissions to the authenticated identities of the connection that creates the znode.</summary>
    public static readonly IReadOnlyList<Acl> Creator = [new(Permissions.All, "auth", "")];

    /// <inheritdoc/>
    static Acl IJuteRecord<Acl>.Read(ref JuteReader reader) => Read(ref reader);

    /// <inheritdoc/>
    void IJuteRecord<Acl>.Write(ref JuteWriter writer) => Write(ref writer);

    internal static Acl Read(ref JuteReader reader) => new((Permissions)reader.ReadInt32(), ReadName(ref reader), ReadName(ref reader));

    internal void Write(ref JuteWriter writer)
    {
        writer.WriteInt32((int)Permissions);
        writer.WriteString(Scheme);
        writer.WriteString(Id);
    }

    /// <summary>Reads a scheme or ID. The common values "world" and "anyone" are returned without allocating.</summary>
    private static string? ReadName(ref JuteReader reader)
    {
        ReadOnlySpan<byte> name = reader.ReadBufferSpan(out bool isNull);
        if (name.SequenceEqual("world"u8))
            return "world";
        if (name.SequenceEqual("anyone"u8))
            return "anyone";
        return isNull ? null : JuteReader.TextOf(name);
    }
}
