using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Testing;

/// <summary>A certificate authority for tests. It uses P-256 keys, which are fast to generate and which every client accepts.</summary>
public sealed class TestAuthority : IDisposable
{
    /// <summary>The extended key usage of a server certificate.</summary>
    public const string ServerUse = "1.3.6.1.5.5.7.3.1";

    /// <summary>The extended key usage of a client certificate.</summary>
    public const string ClientUse = "1.3.6.1.5.5.7.3.2";

    private readonly X509Certificate2 _issuer;

    /// <summary>Creates an authority with a self-signed root certificate.</summary>
    public TestAuthority(string subject = "CN=Test Root")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = AuthorityRequest(new X500DistinguishedName(subject), key);
        _issuer = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-30), DateTimeOffset.UtcNow.AddDays(30));
        Root = X509CertificateLoader.LoadCertificate(_issuer.RawData);
    }

    private TestAuthority(X509Certificate2 issuer)
    {
        _issuer = issuer;
        Root = X509CertificateLoader.LoadCertificate(issuer.RawData);
    }

    /// <summary>The authority's own certificate, without its key.</summary>
    public X509Certificate2 Root { get; }

    /// <summary>Issues the root again, with the same name and key, to expire in <paramref name="until"/> days.</summary>
    public X509Certificate2 ReissueRoot(int until)
    {
        using ECDsa key = _issuer.GetECDsaPrivateKey()!;
        return AuthorityRequest(_issuer.SubjectName, key).CreateSelfSigned(new DateTimeOffset(_issuer.NotBefore), DateTimeOffset.UtcNow.AddDays(until));
    }

    /// <summary>Creates an intermediate authority. Its <see cref="Root"/> is the intermediate certificate.</summary>
    public TestAuthority Certify(string subject)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = AuthorityRequest(new X500DistinguishedName(subject), key);

        // Reuse the issuer's validity period, because a certificate must not expire after its issuer.
        using X509Certificate2 certificate = request.Create(
            _issuer, new DateTimeOffset(_issuer.NotBefore), new DateTimeOffset(_issuer.NotAfter), RandomNumberGenerator.GetBytes(8));
        return new TestAuthority(certificate.CopyWithPrivateKey(key));
    }

    /// <summary>
    /// Issues a certificate with a private key for a server or client on this machine. <paramref name="use"/> is its extended key usage.
    /// <paramref name="from"/> and <paramref name="until"/> are its validity period, in days from now.
    /// </summary>
    public X509Certificate2 Issue(string subject, Action<CertificateRequest>? configure = null, string? use = null, int from = -1, int until = 10) =>
        Issue(new X500DistinguishedName(subject), configure, use, from, until);

    /// <summary>Issues a certificate for an already encoded subject name.</summary>
    public X509Certificate2 Issue(X500DistinguishedName subject, Action<CertificateRequest>? configure = null, string? use = null, int from = -1, int until = 10)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        if (use is not null)
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(use)], false));
        if (configure is null)
            AddLocalNames(request);
        else
            configure(request);
        using X509Certificate2 certificate = request.Create(
            _issuer, DateTimeOffset.UtcNow.AddDays(from), DateTimeOffset.UtcNow.AddDays(until), RandomNumberGenerator.GetBytes(8));

        // Round-trips through PKCS #12, because TLS on Windows rejects ephemeral keys.
        using X509Certificate2 withKey = certificate.CopyWithPrivateKey(key);
        return X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), null, X509KeyStorageFlags.Exportable);
    }

    /// <summary>Adds <c>localhost</c> and the loopback addresses as subject alternative names.</summary>
    public static void AddLocalNames(CertificateRequest request)
    {
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("localhost");
        names.AddIpAddress(IPAddress.Loopback);
        names.AddIpAddress(IPAddress.IPv6Loopback);
        request.CertificateExtensions.Add(names.Build());
    }

    /// <summary>Writes a certificate, any additional certificates and the private key to a PEM file. A password encrypts the key.</summary>
    public static void WritePem(string path, X509Certificate2 certificate, string? password = null, params X509Certificate2[] others)
    {
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        string keyText = password is null
            ? key.ExportPkcs8PrivateKeyPem()
            : key.ExportEncryptedPkcs8PrivateKeyPem(password, new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 10_000));
        File.WriteAllText(path, string.Join('\n', others.Select(static other => other.ExportCertificatePem()).Prepend(certificate.ExportCertificatePem()).Append(keyText)) + "\n");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _issuer.Dispose();
        Root.Dispose();
    }

    private static CertificateRequest AuthorityRequest(X500DistinguishedName subject, ECDsa key)
    {
        CertificateRequest request = new(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request;
    }
}
