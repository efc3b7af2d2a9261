using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Client;

/// <summary>
/// Builds the <see cref="SslStream"/> options for each connection. The application's callback runs last, so it can override the
/// certificates that were loaded from files.
/// </summary>
internal sealed class TlsSettings(TlsOptions options, Action<SslClientAuthenticationOptions>? configure)
{
    public static TlsSettings? Of(TlsOptions options, Action<SslClientAuthenticationOptions>? configure) =>
        options.Enabled || configure is not null ? new(options, configure) : null;

    public SslClientAuthenticationOptions For(string host)
    {
        var tls = new SslClientAuthenticationOptions
        {
            TargetHost = options.ServerName ?? host,
            EnabledSslProtocols = SslProtocols.None,
            AllowRenegotiation = false,
        };
        if (options.AuthoritiesFile is { } authorities)
            tls.CertificateChainPolicy = TrustOnly(authorities);
        if (options.CertificateFile is { } certificate)
            tls.ClientCertificateContext = ReadCertificate(certificate);
        configure?.Invoke(tls);
        return tls;
    }

    private static X509ChainPolicy TrustOnly(string file)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.ImportFromPemFile(file);
        return policy.CustomTrustStore.Count > 0 ? policy : throw new CryptographicException($"{file} contains no PEM certificate.");
    }

    private SslStreamCertificateContext ReadCertificate(string file)
    {
        X509Certificate2Collection all = [];
        X509Certificate2 own;
        if (Path.GetExtension(file).ToUpperInvariant() is ".PFX" or ".P12")
        {
            all = X509CertificateLoader.LoadPkcs12CollectionFromFile(file, options.KeyPassword);
            own = all.FirstOrDefault(static certificate => certificate.HasPrivateKey)
                ?? throw new CryptographicException($"{file} contains no certificate with a private key.");
        }
        else
        {
            all.ImportFromPemFile(file);
            using X509Certificate2 inMemory = options.KeyPassword is { } password
                ? X509Certificate2.CreateFromEncryptedPemFile(file, password, options.KeyFile)
                : X509Certificate2.CreateFromPemFile(file, options.KeyFile);

            // Reload the key from PKCS#12, because TLS on Windows rejects an ephemeral key.
            own = X509CertificateLoader.LoadPkcs12(inMemory.Export(X509ContentType.Pkcs12), password: null);
        }

        return SslStreamCertificateContext.Create(own, all, offline: true);
    }
}
