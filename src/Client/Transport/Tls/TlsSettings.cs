using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Builds the <see cref="SslStream"/> options for each connection. The application's callback runs last, so it can override the
/// certificates that were loaded from files.
/// </summary>
internal sealed class TlsSettings(TlsOptions options, Action<SslClientAuthenticationOptions>? configure)
{
    private volatile Authorities? _authorities;

    public CertificateFile? Certificate { get; } = options.CertificateFile is { } file ? new(file, options) : null;

    public static TlsSettings? Of(TlsOptions options, Action<SslClientAuthenticationOptions>? configure) =>
        options.Enabled || configure is not null ? new(options, configure) : null;

    /// <summary>Returns the options for a probe, which uses the same certificate as the session.</summary>
    public SslClientAuthenticationOptions For(string host) => For(host, Certificate?.Accepted ?? Certificate?.Read());

    public SslClientAuthenticationOptions For(string host, ClientCertificate? certificate)
    {
        var tls = new SslClientAuthenticationOptions
        {
            TargetHost = options.ServerName ?? host,
            EnabledSslProtocols = SslProtocols.None,
            AllowRenegotiation = false,
            ClientCertificateContext = certificate?.Context,
        };
        if (options.AuthoritiesFile is { } authorities)
            tls.CertificateChainPolicy = CertificateLoader.TrustOnly(ReadAuthorities(authorities));
        configure?.Invoke(tls);
        return tls;
    }

    private X509Certificate2Collection ReadAuthorities(string file)
    {
        try
        {
            string text = SettingsFile.ReadText(file);
            if (_authorities is { } known && known.Text == text)
                return known.Certificates;

            X509Certificate2Collection read = CertificateLoader.LoadPublic(text, file);
            _authorities = new(text, read);
            return read;
        }
        catch (Exception) when (_authorities is { } previous)
        {
            // The file can be missing or half-written while it is being replaced.
            return previous.Certificates;
        }
    }

    private sealed record Authorities(string Text, X509Certificate2Collection Certificates);
}
