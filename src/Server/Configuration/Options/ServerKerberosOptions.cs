namespace Coordination.Server;

/// <summary>
/// The settings for clients that authenticate with Kerberos (SASL GSSAPI). Kerberos is on if you set <see cref="Keytab"/>, or if the
/// <c>Server</c> section of <see cref="ServerSecurityOptions.JaasFile"/> uses <c>Krb5LoginModule</c>. It requires Linux.
/// </summary>
public sealed class ServerKerberosOptions
{
    /// <summary>The keytab file with the service's keys. It takes precedence over the JAAS file.</summary>
    /// <value>A file, or null to use the JAAS file. Default: null.</value>
    public string? Keytab { get; set; }

    /// <summary>Whether a client's identity omits the host of its principal (<c>kerberos.removeHostFromPrincipal</c>).</summary>
    /// <value>Default: false.</value>
    public bool RemoveHostFromPrincipal { get; set; }

    /// <summary>Whether a client's identity omits the realm of its principal (<c>kerberos.removeRealmFromPrincipal</c>).</summary>
    /// <value>Default: false.</value>
    public bool RemoveRealmFromPrincipal { get; set; }

    /// <summary>The rules that map a principal to a short name (<c>security.auth_to_local</c>).</summary>
    /// <value>Default: <c>DEFAULT</c>, which maps a principal of <see cref="DefaultRealm"/> to its first component.</value>
    public string NameRules { get; set; } = "DEFAULT";

    /// <summary>The realm that the rule <c>DEFAULT</c> applies to (<c>java.security.krb5.realm</c>).</summary>
    /// <value>A realm, or null for <c>default_realm</c> in <c>krb5.conf</c>, or else the realm of the service. Default: null.</value>
    public string? DefaultRealm { get; set; }

    /// <summary>The <c>krb5.conf</c> that names the default realm (<c>java.security.krb5.conf</c>), or null for the system's.</summary>
    internal string? ConfigurationFile { get; set; }
}
