using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli;

/// <summary>Connects to the AdminServer with the TLS settings and credentials of the client connection.</summary>
internal static class AdminHttp
{
    /// <summary>The keys that this process has loaded. They are released when it ends.</summary>
    public static LoadedKeys Keys { get; } = new();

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
        CertificateChainPolicy = Load(
            tls.AuthoritiesFile, static file => CertificateLoader.TrustOnly(CertificateLoader.LoadPublic(SettingsFile.ReadText(file), "It"))),
        ClientCertificateContext = Load(tls.CertificateFile, file => Keys.Load(file, tls.KeyFile, tls.KeyPassword)),
        RemoteCertificateValidationCallback = tls.ServerName is not { } name ? null : (_, certificate, _, errors) =>
            (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None
            && certificate is X509Certificate2 server && server.MatchesHostname(name),
    };

    private static T? Load<T>(string? file, Func<string, T> read)
        where T : class
    {
        try
        {
            return file is null ? null : read(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw CliException.Usage($"Cannot use the certificate file {file}. {e.Message}", e);
        }
    }
}
