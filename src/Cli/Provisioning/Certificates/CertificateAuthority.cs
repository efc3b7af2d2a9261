using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Network;

namespace Coordination.Cli.Certificates;

/// <summary>A certificate authority that issues PEM certificates with P-256 keys.</summary>
internal sealed class CertificateAuthority : IDisposable
{
    /// <summary>The longest validity that macOS accepts for a server certificate.</summary>
    public const int CertificateDays = 825;

    public const string MembersName = "Coordination members";
    public const string ClientsName = "Coordination clients";

    public const string RetiredFileName = "retired.pem";

    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    // Java accepts at most ten certificates in a handshake.
    private const int MaxCrossCertificates = 8;

    private readonly ECDsa _key;
    private readonly X509Certificate2 _root;

    // Backdate the certificates by a day, so that machines whose clocks are behind accept them too.
    private readonly DateTimeOffset _start = DateTimeOffset.UtcNow.AddDays(-1);

    // The random suffix distinguishes the root certificates of two ensembles in one trust store.
    public CertificateAuthority(string name)
        : this(new X500DistinguishedName($"CN={name} {RandomNumberGenerator.GetHexString(8)}"))
    {
    }

    private CertificateAuthority(X500DistinguishedName subject)
    {
        _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, _key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        _root = request.CreateSelfSigned(_start, _start.AddYears(10));
    }

    private CertificateAuthority(X509Certificate2 root, ECDsa key)
    {
        (_root, _key) = (root, key);
        _start = _start < new DateTimeOffset(root.NotBefore) ? new(root.NotBefore) : _start;
    }

    /// <summary>When a new certificate expires, which is never after the authority itself.</summary>
    public DateTimeOffset CertificateExpiry => ((DateTimeOffset[])[_start.AddDays(CertificateDays), new(_root.NotAfter)]).Min();

    /// <summary>The root certificate, for trust stores.</summary>
    public string RootPem => _root.ExportCertificatePem() + "\n";

    /// <summary>The root certificate, its cross-certificates and its private key.</summary>
    public string SecretPem => RootPem + CrossPem + _key.ExportPkcs8PrivateKeyPem() + "\n";

    /// <summary>The chain from this authority's key to the roots of its predecessors, newest first.</summary>
    private X509Certificate2[] CrossCertificates { get; set; } = [];

    private string CrossPem => string.Concat(CrossCertificates.Select(static certificate => certificate.ExportCertificatePem() + "\n"));

    private X509Certificate2Collection Retired { get; init; } = [];

    /// <summary>Loads an authority from a file with its <see cref="SecretPem"/>.</summary>
    public static CertificateAuthority Load(string file)
    {
        try
        {
            string pem = CertificateFile.ReadText(file);
            var root = X509Certificate2.CreateFromPem(pem, pem);
            if (root.NotAfter.ToUniversalTime() <= DateTime.UtcNow)
                throw CliException.Usage($"The certificate authority in {file} has expired.");
            return new(root, root.GetECDsaPrivateKey() ?? throw new CryptographicException("Its key is not an ECDSA key."))
            {
                CrossCertificates = [.. TrustFile.Parse(pem).Skip(1)],
                Retired = TrustFile.Read(Path.Combine(Path.GetDirectoryName(file)!, RetiredFileName)),
            };
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw CliException.Usage($"{file} is not a certificate authority from 'coordination init'. {e.Message}", e);
        }
    }

    /// <summary>
    /// Creates an authority with a new key, whose server certificates are also valid for a client that trusts only this one. It keeps the
    /// name, because a root with a path length of 0 allows only self-issued certificates between itself and a server (RFC 5280, 4.2.1.9).
    /// </summary>
    public CertificateAuthority CreateSuccessor()
    {
        var successor = new CertificateAuthority(_root.SubjectName);
        var request = new CertificateRequest(_root.SubjectName, successor._root.PublicKey, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in successor._root.Extensions)
            request.CertificateExtensions.Add(extension);
        request.CertificateExtensions.Add(KeyIdentifier());

        // The old root limits the chain's validity. An expired certificate in a handshake could disturb the clients that no longer need it.
        X509Certificate2 cross = request.Create(
            _root.SubjectName, X509SignatureGenerator.CreateForECDsa(_key), _start, _start.AddYears(100), RandomNumberGenerator.GetBytes(16));
        successor.CrossCertificates = [.. CrossCertificates.Prepend(cross).Take(MaxCrossCertificates)];
        return successor;
    }

    /// <summary>Whether this authority signed the certificate, which may have expired.</summary>
    public bool HasIssued(X509Certificate2 certificate) => AnyHasIssued([_root], certificate);

    /// <summary>Whether an earlier authority of this ensemble signed the certificate.</summary>
    public bool HasReplacedIssuerOf(X509Certificate2 certificate) => Retired.Count > 0 && AnyHasIssued(Retired, certificate);

    public static bool AnyHasIssued(X509Certificate2Collection roots, X509Certificate2 certificate)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.AddRange(roots);
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;

        // A longer chain leads through a cross-certificate, which the operating system may have cached.
        return chain.Build(certificate) && chain.ChainElements.Count <= 2;
    }

    /// <summary>Returns a certificate and its private key. If no hosts are given, it is valid only as a client certificate.</summary>
    public string Issue(string subject, params IReadOnlyCollection<string> hosts) => Issue(new X500DistinguishedName(subject), hosts);

    public string Issue(X500DistinguishedName subject, IReadOnlyCollection<string> hosts) => Issue(subject, hosts, ClientUse);

    /// <summary>Returns a certificate that can only download snapshots, and its private key.</summary>
    public string IssueForBackups(X500DistinguishedName subject) => Issue(subject, [], BackupCertificate.Usage);

    /// <summary>Returns a certificate with the same names and purpose, and its new private key.</summary>
    public string Reissue(X509Certificate2 old) =>
        BackupCertificate.Is(old) ? IssueForBackups(old.SubjectName) : Issue(old.SubjectName, CertificateFile.HostsOf(old));

    private string Issue(X500DistinguishedName subject, IReadOnlyCollection<string> hosts, string use)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        OidCollection uses = [new Oid(use)];
        if (hosts.Count > 0)
        {
            uses.Add(new Oid(ServerUse));
            request.CertificateExtensions.Add(AlternativeNames(hosts));
        }

        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(uses, critical: false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        request.CertificateExtensions.Add(KeyIdentifier());
        using X509Certificate2 certificate = request.Create(_root, _start, CertificateExpiry, RandomNumberGenerator.GetBytes(16));
        return $"{certificate.ExportCertificatePem()}\n{(hosts.Count > 0 ? CrossPem : "")}{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    public void Dispose()
    {
        _root.Dispose();
        _key.Dispose();
    }

    private X509AuthorityKeyIdentifierExtension KeyIdentifier() =>
        X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_root, includeKeyIdentifier: true, includeIssuerAndSerial: false);

    private static X509Extension AlternativeNames(IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts)
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        return names.Build();
    }
}
