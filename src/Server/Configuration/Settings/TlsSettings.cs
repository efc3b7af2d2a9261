using System.Net.Security;
using System.Security.Authentication;

namespace Coordination.Server.Configuration;

internal static class TlsSettings
{
    private const string X509Provider = "org.apache.zookeeper.server.auth.X509AuthenticationProvider";

    public static SettingGroup Tls { get; } = new("TLS",
    [
        Setting.Number("secureClientPort", "", (-1, 65535), o => o.Tls.Port ?? -1, (o, v) => o.Tls.Port = v < 0 ? null : (int)v,
            "The TCP port that accepts only TLS. -1 disables it. Without `clientPort`, this is the only client port."),
        new()
        {
            Key = "secureClientPortAddress",
            Range = "an IP address or a host name",
            Description = "The address of the TLS port.",
            Default = "all interfaces; without a file or embedded: `clientPortAddress`",
            Accepts = static text => text.Length == 0 || ClientSettings.Resolve(text) is not null,
            Apply = static (options, text) => options.Tls.ListenAddress = text.Length == 0 ? null : ClientSettings.Resolve(text),
            Show = static options => options.Tls.ListenAddress?.ToString() ?? "",
        },
        Setting.Switch("client.portUnification", o => o.Tls.OnClientPort, (o, v) => o.Tls.OnClientPort = v,
            "Whether `clientPort` accepts TLS as well as plaintext."),
        .. Store("ssl.keyStore", o => o.Tls.KeyStore, "the server's certificate, chain and private key"),
        KeyPath("ssl.keyStore", o => o.Tls.KeyStore),
        .. Store("ssl.trustStore", o => o.Tls.TrustStore, "the trusted roots for client certificates"),
        .. Handshake("ssl", o => o.Tls, "client"),
        Setting.Switch("ssl.clientHostnameVerification", o => o.Tls.VerifyClientAddress, (o, v) => o.Tls.VerifyClientAddress = v,
            "Whether a client certificate must contain the client's IP address. The server does no DNS lookups."),
        Setting.Switch("ssl.hostnameVerification", o => o.Tls.VerifyNames, (o, v) => o.Tls.VerifyNames = v,
            "`no` disables `ssl.clientHostnameVerification`."),
        Setting.Switch("client.certReload", o => o.Tls.ReloadCertificates, (o, v) => o.Tls.ReloadCertificates = v,
            "Whether certificate files are reloaded when they change. If a changed file is invalid, the server logs an error and keeps "
            + "the previous certificates."),
        Setting.Milliseconds("ssl.handshakeDetectionTimeoutMillis", (1, int.MaxValue), o => o.Tls.DetectionTimeout, (o, v) => o.Tls.DetectionTimeout = v,
            "On a port that accepts both TLS and plaintext, how long the server waits for a client's first bytes."),
        Setting.Milliseconds("coordination.tlsHandshakeTimeoutMs", (1, int.MaxValue), o => o.Tls.HandshakeTimeout, (o, v) => o.Tls.HandshakeTimeout = v,
            "The time limit for a TLS handshake."),
        Setting.Number("netty.server.outstandingHandshake.limit", "handshakes", (-1, 1_000_000), o => o.Tls.MaxHandshakes,
            (o, v) => o.Tls.MaxHandshakes = v <= 0 ? ServerTlsOptions.DefaultMaxHandshakes : (int)v,
            "The maximum number of concurrent handshakes. Further clients wait, and can replace a handshake that has run for two "
            + "seconds. 0 or less means 250.")
            with { Aliases = ["outstandingHandshake.limit"] },
        Only("ssl.authProvider", "x509"),
        Only("authProvider.x509", X509Provider),
    ]);

    /// <summary>The TLS handshake settings that the client port and the quorum ports have in common.</summary>
    /// <param name="prefix"><c>ssl</c> or <c>ssl.quorum</c>.</param>
    /// <param name="tls">Selects the options that the keys set.</param>
    /// <param name="party">What the documentation calls the other end of a connection.</param>
    public static IEnumerable<ServerSetting> Handshake(string prefix, Func<CoordinationServerOptions, ServerTlsOptions> tls, string party) =>
    [
        Setting.Choice($"{prefix}.clientAuth", o => tls(o).ClientCertificates, (o, v) => tls(o).ClientCertificates = v,
            $"Whether a {party} certificate is required (`need`), optional (`want`) or not requested (`none`)."),
        new()
        {
            Key = $"{prefix}.protocol",
            Range = "TLS, TLSv1.2 or TLSv1.3",
            Description = "`TLSv1.2` allows only that version. The other values allow TLS 1.2 and 1.3. "
                + $"`{prefix}.enabledProtocols` takes precedence.",
            Accepts = static text => text is "TLS" or "TLSv1.2" or "TLSv1.3",
            Apply = (o, text) => tls(o).UseDefaultProtocols(text == "TLSv1.2" ? SslProtocols.Tls12 : SslProtocols.Tls12 | SslProtocols.Tls13),
            Show = o => tls(o).Protocols == SslProtocols.Tls12 ? "TLSv1.2" : "TLSv1.3",
        },
        new()
        {
            Key = $"{prefix}.enabledProtocols",
            Range = "TLSv1.2, TLSv1.3, or both separated by a comma",
            Description = "The allowed TLS versions. Older versions in the list are ignored.",
            Accepts = static text => ParseProtocols(text) is not null,
            Apply = (o, text) =>
            {
                tls(o).Protocols = ParseProtocols(text)!.Value;
                if (Array.Exists(Names(text), IsObsoleteProtocol))
                    o.Warnings.Add($"{prefix}.enabledProtocols: versions before TLSv1.2 are not supported and are ignored");
            },
            Show = o => ShowProtocols(tls(o).Protocols),
        },
        new()
        {
            Key = $"{prefix}.ciphersuites",
            Range = "cipher suite names separated by commas",
            Description = "The allowed cipher suites. On Windows, only the system policy can choose them.",
            Default = "the system's defaults",
            Accepts = static text => Suites(text).All(static name => Enum.TryParse(name, out TlsCipherSuite _)),
            Apply = (o, text) => tls(o).CipherSuites = text.Length == 0 ? null : [.. Suites(text).Select(Enum.Parse<TlsCipherSuite>)],
            Show = o => string.Join(',', tls(o).CipherSuites ?? []),
        },
        Setting.Switch($"{prefix}.crl", o => tls(o).CheckRevocation, (o, v) => tls(o).CheckRevocation = v,
            $"Whether {party} certificates are checked online for revocation. A certificate whose status is unknown is rejected."),
        Setting.Switch($"{prefix}.ocsp", o => tls(o).UsesOcsp, (o, v) => tls(o).UsesOcsp = v,
            $"The same as `{prefix}.crl`. The system decides whether to use a CRL or OCSP."),
    ];

    /// <summary>The settings of a key store or a trust store: location, password, password path and type.</summary>
    public static IEnumerable<ServerSetting> Store(string key, Func<CoordinationServerOptions, CertificateStoreFile> file, string meaning) =>
    [
        Setting.Optional($"{key}.location", o => file(o).Location, (o, v) => file(o).Location = v, $"The file that contains {meaning}."),
        Setting.Secret($"{key}.password", o => file(o).Password, (o, v) => file(o).Password = v, "The store's password."),
        Setting.Optional($"{key}.passwordPath", o => file(o).PasswordPath, (o, v) => file(o).PasswordPath = v,
            "A file that contains the store's password. Takes precedence over the password setting."),
        new()
        {
            Key = $"{key}.type",
            Range = "PEM, PKCS12 or JKS",
            Description = "The store's format.",
            Default = "from the file extension: `.pem`, `.p12` or `.jks`",
            Accepts = static text => text.Length == 0 || text.ToUpperInvariant() is "PEM" or "PKCS12" or "JKS",
            Apply = (options, text) => file(options).Type = text.Length == 0 ? null : text,
            Show = options => file(options).Type ?? "",
        },
    ];

    /// <summary>The setting for a separate private key file, as in a Kubernetes TLS Secret. Apache ZooKeeper has no such setting.</summary>
    public static ServerSetting KeyPath(string store, Func<CoordinationServerOptions, CertificateStoreFile> file) =>
        Setting.Optional($"coordination.{store}.keyPath", o => file(o).KeyPath, (o, v) => file(o).KeyPath = v,
            $"A PEM file that contains the private key, if `{store}.location` is a PEM file without it.");

    /// <summary>A setting that selects a provider in Apache ZooKeeper. This server accepts only the given value.</summary>
    private static ServerSetting Only(string key, string value) => new()
    {
        Key = key,
        Range = value,
        Description = "Accepted for compatibility with Apache ZooKeeper. Only this provider is supported.",
        Accepts = text => text == value,
        Apply = static (_, _) => { },
        Show = _ => value,
    };

    private static string[] Names(string text) => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses a list of cipher suites, skipping the renegotiation signal that Java lists as if it were a suite.</summary>
    private static IEnumerable<string> Suites(string text) => Names(text).Where(static name => name != "TLS_EMPTY_RENEGOTIATION_INFO_SCSV");

    private static bool IsObsoleteProtocol(string name) => name is "TLSv1" or "TLSv1.1" or "SSLv3" or "SSLv2Hello";

    private static SslProtocols? ParseProtocols(string text)
    {
        SslProtocols all = SslProtocols.None;
        foreach (string name in Names(text).Where(static name => !IsObsoleteProtocol(name)))
        {
            if (name is not ("TLSv1.2" or "TLSv1.3"))
                return null;
            all |= name == "TLSv1.2" ? SslProtocols.Tls12 : SslProtocols.Tls13;
        }

        return all == SslProtocols.None ? null : all;
    }

    private static string ShowProtocols(SslProtocols protocols) => string.Join(',', new[]
    {
        protocols.HasFlag(SslProtocols.Tls12) ? "TLSv1.2" : "",
        protocols.HasFlag(SslProtocols.Tls13) ? "TLSv1.3" : "",
    }.Where(static name => name.Length > 0));
}
