using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>An immutable set of loaded certificates. A reload creates a new set and does not affect open connections.</summary>
internal sealed class TlsMaterial
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";
    private static readonly TimeSpan RevocationTimeout = TimeSpan.FromSeconds(5);

    private readonly ServerTlsOptions _options;
    private readonly SslStreamCertificateContext _certificate;
    private readonly X509Certificate2Collection _roots;
    private readonly string[] _rootKeys;

    private TlsMaterial(
        ServerTlsOptions options, SslStreamCertificateContext certificate, X509Certificate2Collection issuers, X509Certificate2Collection roots)
    {
        _options = options;
        _certificate = certificate;
        _roots = roots;
        _rootKeys = [.. roots.Select(ClientCertificate.KeyOf)];
        Issuers = issuers;
    }

    public X509Certificate2 Certificate => _certificate.TargetCertificate;

    /// <summary>The other certificates in the key store.</summary>
    public X509Certificate2Collection Issuers { get; }

    public X509Certificate2Collection Roots => _roots;

    /// <summary>The authorities that may issue the superuser's certificate, or null if every trusted one may.</summary>
    public X509Certificate2Collection? SuperUserRoots { get; private init; }

    /// <summary>Loads the certificates that the options name.</summary>
    /// <exception cref="ServerConfigurationException">A file cannot be used.</exception>
    public static TlsMaterial Load(ServerTlsOptions options, LoadedKeys? keys = null)
    {
        X509Certificate2Collection others = [.. options.Intermediates];
        X509Certificate2 own = options.Certificate ?? LoadOwn(options.KeyStore, others, keys);
        X509Certificate2Collection roots = [.. options.TrustedRoots];
        if ((options.ClientCertificates != ClientCertificates.None || options.ValidatesServers) && options.TrustStore.Location is not null)
            roots.AddRange(LoadStore(options.TrustStore, keys));

        try
        {
            // Build the chain offline, so that a URL in a certificate causes no network request.
            TlsMaterial material = new(options, SslStreamCertificateContext.Create(own, others, offline: true), others, roots)
            {
                SuperUserRoots = options.SuperUserTrustStore.Location is null ? null : LoadStore(options.SuperUserTrustStore, keys),
            };
            material.CreateHandshake();
            return material;
        }
        catch (Exception e) when (e is CryptographicException or PlatformNotSupportedException or NotSupportedException)
        {
            throw new ServerConfigurationException($"Invalid TLS configuration: {e.Message}");
        }
    }

    /// <summary>Combines this trust store with the key store of another set.</summary>
    public TlsMaterial WithCertificateOf(TlsMaterial other) =>
        new(_options, other._certificate, other.Issuers, _roots) { SuperUserRoots = SuperUserRoots };

    /// <summary>Returns the key of the first certificate in the trust store that is part of the chain, or null.</summary>
    public string? AuthorityOf(X509Chain? chain) => _rootKeys.Where((_, index) => Contains(chain, _roots[index])).FirstOrDefault();

    public bool Trusts(string authority) => _rootKeys.Contains(authority, StringComparer.Ordinal);

    /// <summary>ACLs name the superuser's subject too, so another authority's certificate must not get it even as an ordinary identity.</summary>
    public bool AllowsSubject(string subject, X509Chain? validChain) =>
        subject != _options.SuperSubject || SuperUserRoots is null || SuperUserRoots.Any(root => Contains(validChain, root));

    /// <summary>Creates the options for one incoming handshake.</summary>
    public SslServerAuthenticationOptions CreateHandshake()
    {
        bool asks = _options.ClientCertificates != ClientCertificates.None;
        SslServerAuthenticationOptions handshake = new()
        {
            ServerCertificateContext = _certificate,
            EnabledSslProtocols = Protocols(),
            ClientCertificateRequired = asks,
            AllowRenegotiation = false,

            // Disable TLS resumption with client certificates: it would skip validating a certificate that may no longer be trusted.
            AllowTlsResume = !asks,
            CertificateChainPolicy = asks ? Policy(ClientAuthentication) : null,
            RemoteCertificateValidationCallback = asks ? Validate : null,
            CipherSuitesPolicy = SuitesPolicy(),
        };
        _options.ConfigureHandshake?.Invoke(handshake);
        return handshake;
    }

    /// <summary>Creates the options for one outgoing handshake. The caller checks the host name.</summary>
    public SslClientAuthenticationOptions CreateOutgoingHandshake(string host, RemoteCertificateValidationCallback validate) => new()
    {
        TargetHost = host,
        ClientCertificateContext = _certificate,
        EnabledSslProtocols = Protocols(),
        AllowRenegotiation = false,
        AllowTlsResume = false,
        CertificateChainPolicy = Policy(ServerAuthentication),
        RemoteCertificateValidationCallback = validate,
        CipherSuitesPolicy = SuitesPolicy(),
    };

    /// <summary>
    /// Whether to accept a member's certificate chain that .NET has rejected. Java trusts every certificate in a trust store, but .NET
    /// trusts only roots. A chain that contains a trusted certificate is therefore accepted if its only error is an untrusted or missing
    /// root. This does not apply with revocation checks, which .NET performs only on a chain that ends in a trusted root.
    /// </summary>
    public bool IsTrustedPeer(X509Chain chain, out X509ChainStatusFlags errors)
    {
        const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
        errors = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status);
        if (_options.ChecksRevocation)
            return false;
        return errors != X509ChainStatusFlags.NoError && (errors & ~NoRoot) == X509ChainStatusFlags.NoError && AuthorityOf(chain) is not null;
    }

    private static bool Contains(X509Chain? chain, X509Certificate2 certificate) =>
        chain?.ChainElements.Any(element => element.Certificate.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span)) == true;

    private static X509Certificate2Collection LoadStore(CertificateStoreFile file, LoadedKeys? keys)
    {
        X509Certificate2Collection all = CertificateFiles.Load(file);
        keys?.Add(all);
        return all;
    }

    private static X509Certificate2 LoadOwn(CertificateStoreFile file, X509Certificate2Collection others, LoadedKeys? keys)
    {
        X509Certificate2Collection all = LoadStore(file, keys);
        X509Certificate2 own = all.FirstOrDefault(static certificate => certificate.HasPrivateKey)
            ?? throw new ServerConfigurationException($"Cannot load the certificates in '{file.Location}': none has a private key");
        all.Remove(own);
        others.AddRange(all);
        return own;
    }

    /// <summary>
    /// Returns the TLS versions to offer. As in Java, TLS 1.3 is left out if the configured cipher suites include none for TLS 1.3.
    /// Offering that version without a suite would make .NET fail every handshake.
    /// </summary>
    private SslProtocols Protocols() => _options.Protocols.HasFlag(SslProtocols.Tls12) && _options.CipherSuites is { } suites
        && !suites.Any(static suite => suite is >= TlsCipherSuite.TLS_AES_128_GCM_SHA256 and <= TlsCipherSuite.TLS_AES_128_CCM_8_SHA256)
            ? SslProtocols.Tls12
            : _options.Protocols;

    private CipherSuitesPolicy? SuitesPolicy()
    {
        if (_options.CipherSuites is not { } suites)
            return null;
        if (OperatingSystem.IsWindows())
            throw new PlatformNotSupportedException(
                "the ciphersuites setting is not supported on Windows, where the system policy chooses the cipher suites");
        return new CipherSuitesPolicy(suites);
    }

    private X509ChainPolicy Policy(string usage)
    {
        X509ChainPolicy policy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = _options.ChecksRevocation ? X509RevocationMode.Online : X509RevocationMode.NoCheck,
            RevocationFlag = X509RevocationFlag.ExcludeRoot,
            UrlRetrievalTimeout = RevocationTimeout,

            // Never download issuer certificates, because an untrusted certificate can name any URL.
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(_roots);
        policy.ApplicationPolicy.Add(new Oid(usage));
        return policy;
    }

    /// <summary>Validates a client certificate. Once a callback is set, .NET leaves it to the callback to reject a missing one.</summary>
    private bool Validate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) => certificate is null
        ? _options.ClientCertificates == ClientCertificates.Want
        : errors == SslPolicyErrors.None || (_options.AdmitsBackups && IsValidForBackups(certificate, chain));

    private bool IsValidForBackups(X509Certificate certificate, X509Chain? presented)
    {
        if (certificate is not X509Certificate2 client || presented is null || !BackupCertificate.Is(client))
            return false;

        using X509Chain chain = new() { ChainPolicy = Policy(BackupCertificate.Usage) };
        chain.ChainPolicy.ExtraStore.AddRange(presented.ChainPolicy.ExtraStore);
        return chain.Build(client);
    }
}
