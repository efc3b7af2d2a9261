using System.Security.Cryptography;
using Coordination.Server.Configuration;
using Coordination.Server.Operations;

namespace Coordination.Server;

/// <summary>The authentication and authorization settings of a server.</summary>
public sealed class ServerSecurityOptions
{
    private const int SeedLength = 32;

    /// <summary>
    /// The <c>digest</c> identity that bypasses all ACLs, as <c>user:hash</c> (<c>DigestAuthenticationProvider.superDigest</c>), or null
    /// for none.
    /// </summary>
    public string? SuperDigest { get; set; }

    /// <summary>Whether clients can authenticate with a user name and password (<c>DigestAuthenticationProvider.enabled</c>).</summary>
    public bool DigestEnabled { get; set; } = true;

    /// <summary>The hash algorithm of the <c>digest</c> scheme (<c>DigestAuthenticationProvider.digestAlg</c>).</summary>
    public HashAlgorithmName DigestAlgorithm { get; set; } = HashAlgorithmName.SHA1;

    /// <summary>
    /// The subject of the client certificate that bypasses all ACLs, in RFC 2253 format (<c>X509AuthenticationProvider.superUser</c>), or
    /// null for none.
    /// </summary>
    public string? SuperSubject { get; set; }

    /// <summary>
    /// A PEM file with the only authorities that may issue a certificate for <see cref="SuperSubject"/>
    /// (<c>coordination.superUserTrustStore</c>). If null, every trusted authority may.
    /// </summary>
    public string? SuperUserTrustStore { get; set; }

    /// <summary>
    /// Whether ACLs can use the <c>sasl</c> scheme (<c>authProvider.1</c>). Adding <see cref="SaslUsers"/> also enables the scheme.
    /// </summary>
    public bool SaslEnabled { get; set; }

    /// <summary>
    /// A JAAS file whose <c>Server</c> section lists the users and passwords for SASL DIGEST-MD5, or names the keytab for Kerberos
    /// (<c>java.security.auth.login.config</c>). Null means none.
    /// </summary>
    public string? JaasFile { get; set; }

    /// <summary>
    /// Passwords by user name for SASL DIGEST-MD5. These add to the users in <see cref="JaasFile"/> and take precedence over them.
    /// </summary>
    public IDictionary<string, string> SaslUsers { get; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>The settings for Kerberos. If Kerberos is on, it is the only SASL mechanism for clients.</summary>
    public ServerKerberosOptions Kerberos { get; } = new();

    /// <summary>
    /// Whether to skip ACL checks (<c>skipACL</c>). ACLs are still stored and returned, but every client has full access.
    /// </summary>
    public bool SkipAccessLists { get; set; }

    /// <summary>
    /// Whether a znode with the open ACL is governed by its nearest ancestor that has another ACL (<c>coordination.inheritAcls</c>). Stored
    /// ACLs do not change. Use the same value on every member.
    /// </summary>
    public bool InheritAcls { get; set; }

    /// <summary>
    /// Whether this server accepts the client certificates that <c>/zookeeper/revoked</c> lists (<c>coordination.ignoreRevocations</c>).
    /// Use it only to undo the revocation of the administrator's own certificate.
    /// </summary>
    public bool IgnoreRevocations { get; set; }

    /// <summary>Whether clients must authenticate before any other request (<c>enforce.auth.enabled</c>).</summary>
    public bool EnforceAuthentication { get; set; }

    /// <summary>
    /// If <see cref="EnforceAuthentication"/> is true, clients must authenticate with one of these schemes (<c>enforce.auth.schemes</c>).
    /// </summary>
    public IReadOnlyList<string> EnforcedSchemes { get; set; } = [];

    /// <summary>
    /// Whether clients must authenticate with SASL before any other request (<c>sessionRequireClientSASLAuth</c>). Overrides
    /// <see cref="EnforceAuthentication"/> and its schemes.
    /// </summary>
    public bool RequireSasl { get; set; }

    /// <summary>
    /// A file that contains the secret from which session passwords are derived (<c>coordination.ensembleSecretFile</c>). Only its owner
    /// may have access to it. If null, the server uses Apache ZooKeeper's passwords, which anyone can compute from the session id.
    /// </summary>
    public string? EnsembleSecretFile { get; set; }

    /// <summary>Whether to create <see cref="EnsembleSecretFile"/> with a random secret if it does not exist.</summary>
    public bool CreateEnsembleSecret { get; set; }

    internal SaslOptions Sasl { get; } = new();

    /// <summary>Makes the server create a secret in its data directory and reuse it at later starts.</summary>
    internal void UseGeneratedSecret(string dataDirectory)
    {
        EnsembleSecretFile = Path.Combine(dataDirectory, "ensemble.secret");
        CreateEnsembleSecret = true;
    }

    /// <summary>Reads <see cref="JaasFile"/>, or returns null if it is not set.</summary>
    /// <exception cref="ServerConfigurationException">The file cannot be read or is not a JAAS file.</exception>
    internal JaasConfiguration? ReadJaas() => JaasFile is null ? null : JaasConfiguration.Load(JaasFile, Sasl.JavaProperties);

    private bool HasSasl => SaslEnabled || SaslUsers.Count > 0 || Kerberos.Keytab is not null;

    /// <exception cref="ServerConfigurationException">The JAAS file cannot be used.</exception>
    internal AccessRules ToRules(bool hasX509) => new()
    {
        HasSasl = HasSasl,
        Sasl = CreateMechanism(static _ => { }),
        SaslSuperUsers = [.. Sasl.SuperUsers.Values.OfType<string>()],
        AnySaslUserId = Sasl.AnyUserId,
        SkipsLists = SkipAccessLists,
        InheritsAcls = InheritAcls && !SkipAccessLists,
        IgnoresRevocations = IgnoreRevocations,
        HasDigest = DigestEnabled,
        DigestAlgorithm = DigestAlgorithm,
        SuperDigest = SuperDigest,
        HasX509 = hasX509,
        SuperSubject = hasX509 ? SuperSubject : null,
        RequiredSchemes = RequireSasl ? [AccessControl.SaslScheme] : EnforceAuthentication ? EnforcedSchemes : [],
    };

    /// <summary>Creates the SASL mechanism for clients, or returns null if none is configured.</summary>
    /// <exception cref="ServerConfigurationException">The JAAS file or the Kerberos settings cannot be used.</exception>
    internal ISaslMechanism? CreateMechanism(Action<string> warn)
    {
        IReadOnlyList<JaasLoginModule> section = ReadJaas()?.Section(Sasl.Section) ?? [];
        JaasLoginModule? kerberos = section.FirstOrDefault(static module => module.IsKerberos);
        if (kerberos is not null || Kerberos.Keytab is not null)
        {
            if (SaslUsers.Count > 0 || section.Any(static module => module.HasUsers))
                warn("The DIGEST-MD5 users cannot authenticate, because Kerberos is the only SASL mechanism for clients while it is on");
            return KerberosAcceptor.Create(Kerberos, kerberos, warn);
        }

        Dictionary<string, string> users = JaasLoginModule.DigestUsers(section);
        if (Sasl.SuperPassword is { } superPassword && users.ContainsKey("super"))
            users["super"] = superPassword;
        foreach ((string user, string password) in SaslUsers)
            users[user] = password;
        return users.Count == 0 ? null : new SaslUsers(users, RandomNumberGenerator.GetBytes(SeedLength));
    }

    internal string? Violation(bool hasX509)
    {
        if (SaslUsers.Any(static user => user.Key.Length == 0 || user.Key.Contains('@', StringComparison.Ordinal) || user.Value is null))
            return "a SASL user has an empty name, a name that contains '@', or no password";
        if (RequireSasl && !HasSasl)
            return "sessionRequireClientSASLAuth requires authProvider.1";
        if (!EnforceAuthentication || RequireSasl)
            return null;
        if (EnforcedSchemes.Count == 0)
            return "enforce.auth.enabled requires enforce.auth.schemes";

        string? unknown = EnforcedSchemes.FirstOrDefault(scheme => scheme switch
        {
            "ip" => false,
            "digest" => !DigestEnabled,
            "x509" => !hasX509,
            AccessControl.SaslScheme => !HasSasl,
            _ => true,
        });
        return unknown is null
            ? null
            : $"enforce.auth.schemes includes '{unknown}', but this server is not configured to authenticate clients with that scheme";
    }
}
