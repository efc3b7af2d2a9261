using System.Security.Cryptography;

namespace Coordination.Server.Configuration;

internal static class SecuritySettings
{
    private const string Package = "org.apache.zookeeper.server.auth.";
    private const string SaslProvider = Package + "SASLAuthenticationProvider";

    /// <summary>Java's names of the hash algorithms. If an algorithm has several names, the first is displayed.</summary>
    private static readonly (string Name, HashAlgorithmName Hash)[] Hashes =
    [
        ("SHA1", HashAlgorithmName.SHA1),
        ("SHA-1", HashAlgorithmName.SHA1),
        ("SHA-256", HashAlgorithmName.SHA256),
        ("SHA-384", HashAlgorithmName.SHA384),
        ("SHA-512", HashAlgorithmName.SHA512),
        ("SHA3-256", HashAlgorithmName.SHA3_256),
        ("SHA3-384", HashAlgorithmName.SHA3_384),
        ("SHA3-512", HashAlgorithmName.SHA3_512),
        ("MD5", HashAlgorithmName.MD5),
    ];

    public static SettingGroup Access { get; } = new("Access and authentication",
    [
        new()
        {
            Key = "skipACL",
            Range = "yes or no",
            Description = "With `yes`, ACLs are not checked, and the server logs a warning at every start.",
            Accepts = static text => text is "yes" or "no" or "false",
            Apply = static (options, text) => options.Security.SkipAccessLists = text == "yes",
            Show = static options => options.Security.SkipAccessLists ? "yes" : "no",
        },
        Setting.Switch("coordination.inheritAcls", o => o.Security.InheritAcls, (o, v) => o.Security.InheritAcls = v,
            "Whether a znode with the open ACL is governed by its nearest ancestor that has another ACL. Set it on every member."),
        Setting.Switch("coordination.ignoreRevocations", o => o.Security.IgnoreRevocations, (o, v) => o.Security.IgnoreRevocations = v,
            "Whether this member accepts the certificates in `/zookeeper/revoked`, so that a locked-out administrator can connect."),
        Setting.Switch("DigestAuthenticationProvider.enabled", o => o.Security.DigestEnabled, (o, v) => o.Security.DigestEnabled = v,
            "Whether the `digest` scheme is available."),
        new()
        {
            Key = "DigestAuthenticationProvider.digestAlg",
            Range = string.Join(", ", Hashes.Select(static hash => hash.Name)),
            Description = "The hash algorithm of the `digest` scheme.",
            Accepts = static text => Array.Exists(Hashes, hash => hash.Name == text && CryptographicOperationsSupport(hash.Hash)),
            Apply = static (options, text) => options.Security.DigestAlgorithm = Array.Find(Hashes, hash => hash.Name == text).Hash,
            Show = static options => Array.Find(Hashes, hash => hash.Hash == options.Security.DigestAlgorithm).Name,
        },
        Setting.Secret("DigestAuthenticationProvider.superDigest", o => o.Security.SuperDigest, (o, v) => o.Security.SuperDigest = v,
            "The `digest` superuser, as `user:hash`. A superuser bypasses all ACLs."),
        Setting.Optional("X509AuthenticationProvider.superUser", o => o.Security.SuperSubject, (o, v) => o.Security.SuperSubject = v,
            "The certificate subject of the `x509` superuser, in RFC 2253 format."),
        Setting.Optional("coordination.superUserTrustStore", o => o.Security.SuperUserTrustStore, (o, v) => o.Security.SuperUserTrustStore = v,
            "A PEM file with the only authorities that may issue the `x509` superuser's certificate. Set it on every member.")
            with { Default = "every trusted authority" },
        Setting.Switch("enforce.auth.enabled", o => o.Security.EnforceAuthentication, (o, v) => o.Security.EnforceAuthentication = v,
            "Whether clients must authenticate before any other request."),
        new()
        {
            Key = "enforce.auth.schemes",
            Range = "schemes separated by commas: digest, x509, sasl, ip",
            Description = "With `enforce.auth.enabled`, clients must authenticate with one of these schemes.",
            Accepts = static _ => true,
            Apply = static (options, text) => options.Security.EnforcedSchemes =
                [.. text.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)],
            Show = static options => string.Join(',', options.Security.EnforcedSchemes),
        },
        new()
        {
            Key = "authProvider.1",
            Aliases = ["authProvider.sasl"],
            Range = SaslProvider,
            Description = "Enables the `sasl` scheme in ACLs. The key can have any suffix.",
            Accepts = static text => text is SaslProvider or "",
            Apply = static (options, text) => options.Security.SaslEnabled = text.Length > 0,
            Show = static options => options.Security.SaslEnabled ? SaslProvider : "",
        },
        Setting.Optional("java.security.auth.login.config", o => o.Security.JaasFile, (o, v) => o.Security.JaasFile = v,
            "A JAAS file whose `Server` section lists the users for SASL DIGEST-MD5, or names the key table for [Kerberos](../server/kerberos.md)."),
        Setting.Text("sasl.serverconfig", o => o.Security.Sasl.Section, (o, v) => o.Security.Sasl.Section = v,
            "The JAAS section for client connections."),
        Setting.Optional("superUser", o => o.Security.Sasl.SuperUsers.GetValueOrDefault(""), (o, v) => o.Security.Sasl.SuperUsers[""] = v,
            "The id of a `sasl` superuser. Name more with `superUser.1`, `superUser.2` and so on."),
        Setting.Secret("SASLAuthenticationProvider.superPassword", o => o.Security.Sasl.SuperPassword, (o, v) => o.Security.Sasl.SuperPassword = v,
            "Replaces the password of the JAAS user `super`."),
        Setting.Optional("letAnySaslUserDoX", o => o.Security.Sasl.AnyUserId, (o, v) => o.Security.Sasl.AnyUserId = v,
            "A `sasl` id that matches every SASL user in an ACL."),
        Setting.Switch("kerberos.removeHostFromPrincipal", o => o.Security.Kerberos.RemoveHostFromPrincipal,
            (o, v) => o.Security.Kerberos.RemoveHostFromPrincipal = v, "Whether a Kerberos client's id omits the host of its principal."),
        Setting.Switch("kerberos.removeRealmFromPrincipal", o => o.Security.Kerberos.RemoveRealmFromPrincipal,
            (o, v) => o.Security.Kerberos.RemoveRealmFromPrincipal = v, "Whether a Kerberos client's id omits the realm of its principal."),
        Setting.Optional("security.auth_to_local", o => o.Security.Kerberos.NameRules, (o, v) => o.Security.Kerberos.NameRules = v ?? "",
            "The [rules](../server/kerberos.md#map-principals-to-ids) that map a Kerberos principal to a short name."),
        Setting.Optional("java.security.krb5.realm", o => o.Security.Kerberos.DefaultRealm, (o, v) => o.Security.Kerberos.DefaultRealm = v,
            "The realm that the rule `DEFAULT` applies to.")
            with { Default = "`default_realm` in `krb5.conf`, or else the service's realm" },
        Setting.Optional("java.security.krb5.conf", o => o.Security.Kerberos.ConfigurationFile, (o, v) => o.Security.Kerberos.ConfigurationFile = v,
            "The `krb5.conf` from which the server takes `default_realm`.")
            with { Default = "`KRB5_CONFIG`, or else `/etc/krb5.conf`" },
        Setting.Switch("sessionRequireClientSASLAuth", o => o.Security.RequireSasl, (o, v) => o.Security.RequireSasl = v,
            "Whether clients must authenticate with SASL before any other request. Overrides `enforce.auth.*`."),
        Setting.Optional("coordination.ensembleSecretFile", o => o.Security.EnsembleSecretFile, (o, v) => o.Security.EnsembleSecretFile = v,
            "A file that contains a secret of 16 to 4096 bytes. Only its owner and the server's group may be able to read it. Session "
            + "passwords are derived from the secret so that they cannot be guessed.")
            with { Default = "none (Apache-compatible passwords); executable without a file, or embedded: `ensemble.secret` in `dataDir`" },
    ])
    {
        Check = static (options, report) => options.Security.CreateMechanism(report.Warn),
    };

    /// <summary>Applies <c>authProvider.*</c> or <c>superUser.*</c>, for which Apache accepts any suffix.</summary>
    /// <returns>False for other keys, and for a provider that is not built in.</returns>
    public static bool TryApplyNumbered(string key, string value, CoordinationServerOptions options)
    {
        if (key.Split('.', 2) is not [var name, var suffix])
            return false;

        if (name.Equals("superUser", StringComparison.OrdinalIgnoreCase))
        {
            options.Security.Sasl.SuperUsers[suffix] = value.Length == 0 ? null : value;
            return true;
        }

        if (!name.Equals("authProvider", StringComparison.OrdinalIgnoreCase))
            return false;

        options.Security.SaslEnabled |= value == SaslProvider;
        return value is SaslProvider or Package + "X509AuthenticationProvider" or Package + "DigestAuthenticationProvider"
            or Package + "IPAuthenticationProvider";
    }

    private static bool CryptographicOperationsSupport(HashAlgorithmName hash) => hash.Name switch
    {
        "SHA3-256" => SHA3_256.IsSupported,
        "SHA3-384" => SHA3_384.IsSupported,
        "SHA3-512" => SHA3_512.IsSupported,
        _ => true,
    };
}
