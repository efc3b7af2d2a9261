using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Client;

namespace Coordination.Cli;

/// <summary>Connects to the AdminServer with the TLS settings and credentials of the client connection.</summary>
internal static class AdminHttp
{
    /// <summary>Returns the base URLs. An address without a scheme uses HTTPS if the connection uses TLS.</summary>
    public static IReadOnlyList<Uri> ParseUrls(ConnectionContext settings)
    {
        return [.. (settings.Admin ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(Parse)];

        Uri Parse(string text)
        {
            if (text.Contains('@'))
                throw CliException.Usage("An AdminServer URL must not contain credentials. Pass --user instead.");

            string url =
                text.Contains("://", StringComparison.Ordinal) ? text : $"{(ClientSettings.UsesTls(settings) ? "https" : "http")}://{text}";
            url = url.TrimEnd('/');
            url = url.EndsWith("/commands", StringComparison.Ordinal) ? url[..^"commands".Length] : url + "/";
            return Uri.TryCreate(url, UriKind.Absolute, out Uri? parsed) && parsed.Scheme is "http" or "https"
                ? parsed
                : throw CliException.Usage($"'{text}' is not an AdminServer URL. Write it as http://HOST:8080 or https://HOST:8080.");
        }
    }

    public static HttpClient CreateClient(CoordinationOptions options)
    {
        var handler = new SocketsHttpHandler
        {
            SslOptions = ReadTls(options.Tls),
            ConnectTimeout = options.ConnectTimeout,
            AllowAutoRedirect = false,

            // Bypass HTTP proxies, as the client connection does. A proxy would also see the password.
            UseProxy = false,
            RequestHeaderEncodingSelector = static (_, _) => Encoding.UTF8,
        };
        var client = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        if (options.Credentials is [var digest, ..])
            client.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", $"digest {digest.Data}");
        else if (options.Tls.CertificateFile is not null)
            client.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", "x509");
        return client;
    }

    /// <summary>Loads the certificate files, or throws with the name of the file that cannot be used.</summary>
    public static SslClientAuthenticationOptions ReadTls(TlsOptions tls) => new()
    {
        CertificateChainPolicy = Load(tls.AuthoritiesFile, ReadAuthorities),
        ClientCertificateContext = Load(tls.CertificateFile, file => ReadCertificate(file, tls)),
        RemoteCertificateValidationCallback = tls.ServerName is not { } name ? null : (_, certificate, _, errors) =>
            (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None
            && certificate is X509Certificate2 server && server.MatchesHostname(name),
    };

    private static T? Load<T>(string? file, Func<string, T> read)
        where T : class
    {
        try
        {
            // Check the size first, because the certificate loaders and the client would read a file of any size.
            _ = file is null ? null : InputFile.ReadSmall(file);
            return file is null ? null : read(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw CliException.Usage($"Cannot use the certificate file {file}. {e.Message}", e);
        }
    }

    private static X509ChainPolicy ReadAuthorities(string file)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.ImportFromPemFile(file);
        return policy.CustomTrustStore.Count > 0 ? policy : throw new CryptographicException("It contains no PEM certificate.");
    }

    private static SslStreamCertificateContext ReadCertificate(string file, TlsOptions tls)
    {
        if (Path.GetExtension(file).ToUpperInvariant() is ".PFX" or ".P12")
        {
            X509Certificate2Collection bundle = X509CertificateLoader.LoadPkcs12CollectionFromFile(file, tls.KeyPassword);
            X509Certificate2 own = bundle.FirstOrDefault(static certificate => certificate.HasPrivateKey)
                ?? throw new CryptographicException("It contains no private key.");
            return SslStreamCertificateContext.Create(own, bundle, offline: true);
        }

        _ = tls.KeyFile is null ? null : InputFile.ReadSmall(tls.KeyFile);
        X509Certificate2Collection chain = [];
        chain.ImportFromPemFile(file);
        using X509Certificate2 pem = tls.KeyPassword is { } password
            ? X509Certificate2.CreateFromEncryptedPemFile(file, password, tls.KeyFile)
            : X509Certificate2.CreateFromPemFile(file, tls.KeyFile);

        // Export to PKCS#12 and load again, because TLS on Windows rejects a private key that exists only in memory.
        return SslStreamCertificateContext.Create(
            X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), null), chain, offline: true);
    }
}
