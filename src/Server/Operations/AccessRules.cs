using System.Security.Cryptography;

namespace Coordination.Server.Operations;

/// <summary>The authentication and ACL settings, shared by all connections of a server.</summary>
internal sealed record AccessRules
{
    public static readonly AccessRules Default = new();

    /// <summary>Whether ACLs are stored and returned but not enforced (<c>skipACL</c>).</summary>
    public bool SkipsLists { get; init; }

    /// <summary>Whether a znode with the open ACL is governed by an ancestor's ACL (<c>coordination.inheritAcls</c>).</summary>
    public bool InheritsAcls { get; init; }

    /// <summary>Whether the keys in the <see cref="RevocationList"/> are still accepted (<c>coordination.ignoreRevocations</c>).</summary>
    public bool IgnoresRevocations { get; init; }

    /// <summary>Whether the digest scheme is enabled (<c>DigestAuthenticationProvider.enabled</c>).</summary>
    public bool HasDigest { get; init; } = true;

    /// <summary>The hash algorithm of the digest scheme (<c>DigestAuthenticationProvider.digestAlg</c>).</summary>
    public HashAlgorithmName DigestAlgorithm { get; init; } = HashAlgorithmName.SHA1;

    /// <summary>The digest identity that bypasses all ACLs (<c>DigestAuthenticationProvider.superDigest</c>), or null for none.</summary>
    public string? SuperDigest { get; init; }

    /// <summary>Whether the sasl scheme is enabled (<c>authProvider.1</c>).</summary>
    public bool HasSasl { get; init; }

    /// <summary>The SASL mechanism. If null, the server answers every token with a null token and adds no identity.</summary>
    public ISaslMechanism? Sasl { get; init; }

    /// <summary>The SASL ids that bypass all ACLs (<c>superUser</c>).</summary>
    public IReadOnlyList<string> SaslSuperUsers { get; init; } = [];

    /// <summary>The ACL id that matches every SASL user (<c>letAnySaslUserDoX</c>), or null for none.</summary>
    public string? AnySaslUserId { get; init; }

    /// <summary>Whether the x509 scheme is enabled, which is the case when a port uses TLS.</summary>
    public bool HasX509 { get; init; }

    /// <summary>The certificate subject that bypasses all ACLs (<c>X509AuthenticationProvider.superUser</c>), or null for none.</summary>
    public string? SuperSubject { get; init; }

    /// <summary>If not empty, a client must first authenticate with one of these schemes (<c>enforce.auth.schemes</c>).</summary>
    public IReadOnlyList<string> RequiredSchemes { get; init; } = [];

    /// <summary>Whether a digest identity is the super user's. Compares in constant time to prevent timing attacks.</summary>
    public bool IsSuperDigest(string id) => SuperDigest is not null && CryptographicOperations.FixedTimeEquals(
        System.Text.Encoding.UTF8.GetBytes(SuperDigest), System.Text.Encoding.UTF8.GetBytes(id));

    /// <summary>Returns only the type name, because the generated method would print secrets.</summary>
    public override string ToString() => nameof(AccessRules);
}
