namespace Coordination.Client;

/// <summary>
/// Options for TLS connections. When the certificate file is renewed, the client switches to it within its session. For
/// other TLS settings, use <c>ConfigureTls</c> on the builder.
/// </summary>
public sealed class TlsOptions
{
    /// <summary>
    /// Gets or sets a value indicating whether the client uses TLS. If it does, the connection string must list the servers' secure ports
    /// (<c>secureClientPort</c>).
    /// </summary>
    public bool Enabled { get; set; }

    /// <summary>
    /// Gets or sets the path of the client certificate, which is sent if the server requests one. Use PKCS#12 (<c>.pfx</c>, <c>.p12</c>),
    /// or PEM with any intermediate certificates after the client certificate. The subject is the client's identity in the <c>x509</c>
    /// scheme.
    /// </summary>
    public string? CertificateFile { get; set => field = NullIfEmpty(value); }

    /// <summary>
    /// Gets or sets the path of the PEM private key, or <see langword="null"/> if <see cref="CertificateFile"/> contains the key.
    /// </summary>
    public string? KeyFile { get; set => field = NullIfEmpty(value); }

    /// <summary>Gets or sets the password of the private key, or <see langword="null"/> if the key is not encrypted.</summary>
    public string? KeyPassword { get; set; }

    /// <summary>
    /// Gets or sets the path of a PEM file with the certificate authorities to trust for server certificates, or <see langword="null"/> to
    /// use the system trust store.
    /// </summary>
    public string? AuthoritiesFile { get; set => field = NullIfEmpty(value); }

    /// <summary>
    /// Gets or sets the name that the server certificate must match, or <see langword="null"/> to use the host in the connection string.
    /// </summary>
    public string? ServerName { get; set => field = NullIfEmpty(value); }

    internal TlsOptions Clone() => (TlsOptions)MemberwiseClone();

    // An environment variable that is defined but has no value is bound as an empty string.
    private static string? NullIfEmpty(string? value) => value is "" ? null : value;
}
