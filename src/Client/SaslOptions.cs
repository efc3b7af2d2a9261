namespace Coordination.Client;

/// <summary>Specifies a SASL mechanism. It must be the one that the servers use, because ZooKeeper does not negotiate it.</summary>
public enum SaslMechanism
{
    /// <summary>The client does not use SASL.</summary>
    None,

    /// <summary>DIGEST-MD5, with a user name and a password.</summary>
    DigestMd5,

    /// <summary>Kerberos (GSSAPI), with the credentials of the process or with a user name and a password.</summary>
    Kerberos,
}

/// <summary>
/// Options for SASL authentication. The client authenticates on every connection before it sends any other request, and verifies the
/// server's identity. SASL does not encrypt the connection; use <see cref="TlsOptions"/> for that.
/// </summary>
public sealed class SaslOptions
{
    /// <summary>Gets or sets the mechanism. The default is <see cref="SaslMechanism.None"/>.</summary>
    public SaslMechanism Mechanism { get; set; }

    /// <summary>
    /// Gets or sets the user name. For Kerberos, this is a principal such as <c>orders@EXAMPLE.COM</c>, or <see langword="null"/> to use the
    /// credentials of the process: its ticket cache, its client keytab or its Windows account.
    /// </summary>
    public string? UserName { get; set => field = Trimmed(value); }

    /// <summary>Gets or sets the password of <see cref="UserName"/>. It is never sent to a server or logged.</summary>
    public string? Password { get; set => field = value is "" ? null : value; }

    /// <summary>
    /// Gets or sets the service in the servers' Kerberos principal, <c>service/host</c>. The default, <see langword="null"/>, means
    /// <c>zookeeper</c>.
    /// </summary>
    public string? ServiceName { get; set => field = Trimmed(value); }

    /// <summary>
    /// Gets or sets the host in the servers' Kerberos principal, or <see langword="null"/> to use each server's host in the connection
    /// string. Set it if the servers share one principal.
    /// </summary>
    public string? ServerName { get; set => field = Trimmed(value); }

    /// <summary>A hint for authentication errors if the password has surrounding whitespace, such as a line break from a file.</summary>
    internal string PasswordHint => Password?.Trim().Length < Password?.Length ? ". Sasl.Password starts or ends with white space" : "";

    internal SaslOptions Clone() => (SaslOptions)MemberwiseClone();

    /// <summary>
    /// Returns a message for each invalid setting. The messages omit the values, in case a password is in the wrong setting.
    /// </summary>
    internal IEnumerable<string> Violations()
    {
        if (!Enum.IsDefined(Mechanism))
            yield return "Sasl.Mechanism must be None, DigestMd5 or Kerberos.";
        if (Mechanism == SaslMechanism.None && (UserName ?? Password ?? ServiceName ?? ServerName) is not null)
            yield return "Sasl has settings but no mechanism. Set Sasl.Mechanism to DigestMd5 or Kerberos, or remove the settings.";
        if (Mechanism == SaslMechanism.DigestMd5 && (UserName is null || Password is null))
            yield return $"Sasl.{(UserName is null ? nameof(UserName) : nameof(Password))} is missing. DigestMd5 needs a user name and a password.";
        if (Mechanism == SaslMechanism.DigestMd5 && (ServiceName ?? ServerName) is not null)
            yield return "Sasl.ServiceName and Sasl.ServerName apply only to Kerberos. Remove them, or set Sasl.Mechanism to Kerberos.";

        // .NET would silently use the identity of the process instead of an incomplete or blank credential.
        if (Mechanism == SaslMechanism.Kerberos && (UserName is null ? Password is not null : string.IsNullOrWhiteSpace(Password)))
        {
            yield return $"Sasl.{(UserName is null ? nameof(UserName) : nameof(Password))} is missing. For Kerberos, set both UserName and "
                + "Password, or neither to use the process's ticket cache or the keytab in the KRB5_CLIENT_KTNAME environment variable.";
        }

        if (Mechanism == SaslMechanism.Kerberos && (ServiceName + ServerName).AsSpan().ContainsAny("/@:"))
        {
            yield return "Sasl.ServiceName and Sasl.ServerName must not contain '/', '@' or ':'. For the principal "
                + "zookeeper/zk.example.com@EXAMPLE.COM, they are 'zookeeper' and 'zk.example.com'. The realm comes from the system's settings.";
        }
    }

    private static string? Trimmed(string? value) => string.IsNullOrWhiteSpace(value) ? null : value.Trim();
}
