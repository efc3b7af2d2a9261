using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Server;

/// <summary>Specifies whether clients must present a certificate (<c>ssl.clientAuth</c>).</summary>
public enum ClientCertificates
{
    /// <summary>The server does not request a client certificate.</summary>
    None,

    /// <summary>A client certificate is optional, but it must be valid if presented.</summary>
    Want,

    /// <summary>A valid client certificate is required.</summary>
    Need,
}

/// <summary>A file that contains certificates and, optionally, private keys.</summary>
public sealed class CertificateStoreFile
{
    /// <summary>The path of the file (<c>.location</c>).</summary>
    public string? Location { get; set; }

    /// <summary>The file's password (<c>.password</c>), or null or empty if it has none.</summary>
    public string? Password { get; set; }

    /// <summary>
    /// The path of a file that contains the password (<c>.passwordPath</c>). Takes precedence over <see cref="Password"/>.
    /// </summary>
    public string? PasswordPath { get; set; }

    /// <summary>The format (<c>.type</c>): <c>PEM</c>, <c>PKCS12</c> or <c>JKS</c>. If null, the file extension determines it.</summary>
    public string? Type { get; set; }

    /// <summary>The path of a PEM file with the private key of a PEM key store (<c>.keyPath</c>), or null if the store contains it.</summary>
    public string? KeyPath { get; set; }
}

/// <summary>
/// The TLS settings for client connections. TLS is off unless you set <see cref="Port"/> or <see cref="OnClientPort"/>. It requires a
/// certificate from <see cref="Certificate"/> or <see cref="KeyStore"/>.
/// </summary>
public sealed class ServerTlsOptions
{
    internal const int DefaultMaxHandshakes = 250;

    private SslProtocols? _protocols;

    /// <summary>The port that accepts only TLS (<c>secureClientPort</c>). 0 picks a free port, and null disables the port.</summary>
    public int? Port { get; set; }

    /// <summary>The address of the TLS port (<c>secureClientPortAddress</c>), or null to use the address of the client port.</summary>
    public IPAddress? ListenAddress { get; set; }

    /// <summary>Whether the client port accepts TLS as well as plaintext (<c>client.portUnification</c>).</summary>
    public bool OnClientPort { get; set; }

    /// <summary>The server's certificate with its private key, or null to load it from <see cref="KeyStore"/>.</summary>
    public X509Certificate2? Certificate { get; set; }

    /// <summary>The intermediate certificates between <see cref="Certificate"/> and a root that clients trust.</summary>
    public X509Certificate2Collection Intermediates { get; } = [];

    /// <summary>The file that contains the server's certificate and private key (<c>ssl.keyStore</c>).</summary>
    public CertificateStoreFile KeyStore { get; } = new();

    /// <summary>The trusted roots for client certificates, in addition to those in <see cref="TrustStore"/>.</summary>
    public X509Certificate2Collection TrustedRoots { get; } = [];

    /// <summary>The file that contains the trusted roots for client certificates (<c>ssl.trustStore</c>).</summary>
    public CertificateStoreFile TrustStore { get; } = new();

    /// <summary>Whether clients must present a certificate (<c>ssl.clientAuth</c>).</summary>
    public ClientCertificates ClientCertificates { get; set; } = ClientCertificates.Need;

    /// <summary>The allowed TLS versions (<c>ssl.enabledProtocols</c>). Versions before 1.2 are not supported.</summary>
    public SslProtocols Protocols
    {
        get => _protocols ?? DefaultProtocols;
        set => _protocols = value;
    }

    /// <summary>
    /// The allowed cipher suites (<c>ssl.ciphersuites</c>), or null for the system's defaults. Supported only on Linux and macOS.
    /// </summary>
    public IReadOnlyList<TlsCipherSuite>? CipherSuites { get; set; }

    /// <summary>
    /// Whether client certificates are checked online for revocation (<c>ssl.crl</c>, <c>ssl.ocsp</c>). A certificate whose status is
    /// unknown is rejected.
    /// </summary>
    public bool CheckRevocation { get; set; }

    /// <summary>
    /// Whether a client certificate must contain the client's IP address (<c>ssl.clientHostnameVerification</c>). The server does no DNS
    /// lookups for this check.
    /// </summary>
    public bool VerifyClientAddress { get; set; }

    /// <summary>Whether certificate files are reloaded when they change (<c>client.certReload</c>).</summary>
    public bool ReloadCertificates { get; set; }

    /// <summary>The time limit for a TLS handshake.</summary>
    public TimeSpan HandshakeTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// On a port that accepts both TLS and plaintext, how long the server waits for a client's first bytes
    /// (<c>ssl.handshakeDetectionTimeoutMillis</c>).
    /// </summary>
    public TimeSpan DetectionTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum number of concurrent handshakes. Further clients wait, for up to <see cref="HandshakeTimeout"/>. A waiting client
    /// can replace a handshake that has run for two seconds.
    /// </summary>
    public int MaxHandshakes { get; set; } = DefaultMaxHandshakes;

    /// <summary>
    /// A callback that customizes the handshake options. It is called for each handshake, possibly on several threads at once, and once
    /// whenever certificates are loaded. If it throws, that handshake fails or those certificates are rejected.
    /// </summary>
    public Action<SslServerAuthenticationOptions>? ConfigureHandshake { get; set; }

    /// <summary>Whether clients can connect with TLS, on <see cref="Port"/> or on the client port.</summary>
    public bool IsOn => Port is not null || OnClientPort;

    /// <summary>The host name of the TLS port in this server's member list entry. A member waits until it resolves.</summary>
    internal string? ListenHost { get; set; }

    /// <summary>Apache's <c>ssl.hostnameVerification</c>. If false, <see cref="VerifyClientAddress"/> has no effect.</summary>
    internal bool VerifyNames { get; set; } = true;

    private SslProtocols DefaultProtocols { get; set; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Apache's <c>ssl.ocsp</c>, which turns on revocation checks just as <see cref="CheckRevocation"/> does.</summary>
    internal bool UsesOcsp { get; set; }

    internal bool ChecksRevocation => CheckRevocation || UsesOcsp;

    internal bool ChecksClientAddress => VerifyClientAddress && VerifyNames;

    /// <summary>Whether outgoing connections also use these options. If so, trusted certificates are always required.</summary>
    internal bool ValidatesServers { get; set; }

    /// <summary>Whether the port also accepts the certificates that can only download snapshots.</summary>
    internal bool AdmitsBackups { get; private set; }

    /// <summary>The subject that only the authorities in <see cref="SuperUserTrustStore"/> may issue, or null.</summary>
    internal string? SuperSubject { get; private set; }

    internal CertificateStoreFile SuperUserTrustStore { get; private set; } = new();

    internal bool HasSupportedProtocols => Protocols is SslProtocols.Tls12 or SslProtocols.Tls13 or (SslProtocols.Tls12 | SslProtocols.Tls13);

    /// <summary>Returns a copy of these options for the AdminServer, with the same certificates but its own client certificate mode.</summary>
    internal ServerTlsOptions ForListener(ClientCertificates clientCertificates)
    {
        var copy = (ServerTlsOptions)MemberwiseClone();
        copy.ClientCertificates = clientCertificates;
        copy.ValidatesServers = false;
        copy.AdmitsBackups = true;
        return copy;
    }

    /// <summary>Returns these options with the restriction of the superuser's authority, if there is one.</summary>
    internal ServerTlsOptions WithSuperUserOf(ServerSecurityOptions security)
    {
        if (security.SuperUserTrustStore is null)
            return this;

        var copy = (ServerTlsOptions)MemberwiseClone();
        copy.SuperSubject = security.SuperSubject;
        copy.SuperUserTrustStore = new() { Location = security.SuperUserTrustStore, Type = "PEM" };
        return copy;
    }

    /// <summary>Sets the default of <see cref="Protocols"/>. An explicit value takes precedence, even if it was set earlier.</summary>
    internal void UseDefaultProtocols(SslProtocols protocols) => DefaultProtocols = protocols;

    internal string? Violation() => this switch
    {
        { IsOn: false } => null,
        { Port: < 0 or > 65535 } => "secureClientPort must be from 0 to 65535",
        { Certificate: null, KeyStore.Location: null } => "TLS requires a certificate: set ssl.keyStore.location",
        { Certificate.HasPrivateKey: false } => "the TLS certificate has no private key",
        { ClientCertificates: not ClientCertificates.None, TrustedRoots.Count: 0, TrustStore.Location: null } =>
            "client certificates cannot be validated without trusted roots: set ssl.trustStore.location, or set ssl.clientAuth=none",
        { VerifyClientAddress: true, ClientCertificates: ClientCertificates.None } =>
            "ssl.clientHostnameVerification requires client certificates: set ssl.clientAuth to need or want",
        { HasSupportedProtocols: false } => "the only supported TLS versions are TLSv1.2 and TLSv1.3",
        _ when HandshakeTimeout <= TimeSpan.Zero || DetectionTimeout <= TimeSpan.Zero =>
            "the TLS handshake timeouts must be greater than 0",
        { MaxHandshakes: < 1 } => "netty.server.outstandingHandshake.limit must be at least 1",
        _ => null,
    };
}
