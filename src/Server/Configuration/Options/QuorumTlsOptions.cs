using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Configuration;

namespace Coordination.Server;

/// <summary>
/// The TLS settings of the election port, the quorum port and the observer master port. A member uses one certificate both to connect and
/// to accept, so the certificate must allow client and server authentication.
/// </summary>
public sealed class QuorumTlsOptions
{
    /// <summary>
    /// Whether this member connects with TLS and, unless <see cref="PortUnification"/> is set, accepts only TLS (<c>sslQuorum</c>).
    /// A member that requires TLS or authentication from clients does not start with unprotected ports for members, unless you set this to
    /// false yourself.
    /// </summary>
    public bool Enabled { get => Switch.Get(false); set => Switch.Set(value, false); }

    /// <summary>Whether this member accepts both TLS and plaintext (<c>portUnification</c>), during a rolling switch to TLS.</summary>
    public bool PortUnification { get; set; }

    /// <summary>This member's certificate with its private key, or null to load it from <see cref="KeyStore"/>.</summary>
    public X509Certificate2? Certificate { get => Common.Certificate; set => Common.Certificate = value; }

    /// <summary>The intermediate certificates between <see cref="Certificate"/> and a certificate that the other members trust.</summary>
    public X509Certificate2Collection Intermediates => Common.Intermediates;

    /// <summary>The file that contains this member's certificate and private key (<c>ssl.quorum.keyStore</c>).</summary>
    public CertificateStoreFile KeyStore => Common.KeyStore;

    /// <summary>The trusted roots, intermediates or member certificates, in addition to those in <see cref="TrustStore"/>.</summary>
    public X509Certificate2Collection TrustedRoots => Common.TrustedRoots;

    /// <summary>The file that contains the trusted certificates (<c>ssl.quorum.trustStore</c>).</summary>
    public CertificateStoreFile TrustStore => Common.TrustStore;

    /// <summary>Whether a connecting member must present a certificate (<c>ssl.quorum.clientAuth</c>). By default, it must.</summary>
    public ClientCertificates ClientCertificates { get => Common.ClientCertificates; set => Common.ClientCertificates = value; }

    /// <summary>The allowed TLS versions (<c>ssl.quorum.enabledProtocols</c>). Apache ZooKeeper 3.8 needs TLS 1.2.</summary>
    public SslProtocols Protocols { get => Common.Protocols; set => Common.Protocols = value; }

    /// <summary>The allowed cipher suites (<c>ssl.quorum.ciphersuites</c>), or null for the system's. Not supported on Windows.</summary>
    public IReadOnlyList<TlsCipherSuite>? CipherSuites { get => Common.CipherSuites; set => Common.CipherSuites = value; }

    /// <summary>Whether certificates are checked online for revocation (<c>ssl.quorum.crl</c>, <c>ssl.quorum.ocsp</c>).</summary>
    public bool CheckRevocation { get => Common.CheckRevocation; set => Common.CheckRevocation = value; }

    /// <summary>Whether certificate files are reloaded when they change (<c>sslQuorumReloadCertFiles</c>).</summary>
    public bool ReloadCertificates { get => Common.ReloadCertificates; set => Common.ReloadCertificates = value; }

    /// <summary>
    /// Whether a peer's certificate must contain a host from the member list or the peer's IP address
    /// (<c>ssl.quorum.hostnameVerification</c>). On by default. The check does no DNS lookups.
    /// </summary>
    public bool VerifyHostNames { get; set; } = true;

    /// <summary>
    /// Whether <see cref="VerifyHostNames"/> also applies to incoming connections (<c>ssl.quorum.clientHostnameVerification</c>). On by
    /// default.
    /// </summary>
    public bool VerifyIncomingHostNames { get; set; } = true;

    /// <summary>
    /// Whether a peer's certificate must contain, without a wildcard, the host that the member list gives for the peer's server id
    /// (<c>coordination.bindCertificateToServerId</c>). This prevents one member from impersonating another.
    /// </summary>
    public bool BindCertificateToServerId { get; set; }

    /// <summary>The value of <see cref="Enabled"/>, if it was set.</summary>
    internal ExplicitValue<bool> Switch { get; } = new();

    /// <summary>Holds the settings that quorum TLS has in common with client TLS, such as the key store and the protocols.</summary>
    internal ServerTlsOptions Common { get; } = new() { ValidatesServers = true };

    /// <summary>The <c>ssl.quorum.*</c> keys that were set. Each maps to an error message, or to null if its value is valid.</summary>
    internal SortedDictionary<string, string?> GivenKeys { get; } = new(StringComparer.Ordinal);

    internal bool HasCertificate => Certificate is not null || KeyStore.Location is not null;

    /// <summary>Whether TLS is used in either direction. As in Apache, port unification without a certificate is plaintext.</summary>
    internal bool IsOn => Switch.Chosen is true || (PortUnification && HasCertificate);

    /// <summary>Returns TLS options for the AdminServer, which uses the quorum certificates as in Apache ZooKeeper.</summary>
    internal ServerTlsOptions ForHttps(ClientCertificates certificates) => Common.ForListener(certificates);

    internal IEnumerable<string> Violations()
    {
        if (!HasCertificate)
            yield return "TLS between members requires a certificate: set ssl.quorum.keyStore.location";
        if (Certificate is { HasPrivateKey: false })
            yield return "the certificate for TLS between members has no private key";
        if (TrustedRoots.Count == 0 && TrustStore.Location is null)
            yield return "TLS between members requires trusted certificates: set ssl.quorum.trustStore.location";
        if (!Common.HasSupportedProtocols)
            yield return "the only supported TLS versions between members are TLSv1.2 and TLSv1.3";
        if (BindCertificateToServerId && ClientCertificates != ClientCertificates.Need)
            yield return "coordination.bindCertificateToServerId requires ssl.quorum.clientAuth=need";
    }
}
