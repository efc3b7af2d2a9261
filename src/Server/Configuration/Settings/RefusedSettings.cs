using System.Security.Authentication;

namespace Coordination.Server.Configuration;

/// <summary>Keys that prevent startup, because ignoring them would leave the server unprotected or put its data at risk.</summary>
internal static class RefusedSettings
{
    private const string Members = "ensemble members must be listed in the configuration file";
    private const string Revocation = "with TLS, this JVM option asks for revocation checks; set ssl.crl=true or ssl.quorum.crl=true instead";
    private const string Supplier = "with TLS, a Java class cannot supply the TLS context; use the key store and trust store settings";
    private const string Covered = "TLS is off, or the ssl.* settings apply instead";

    private static readonly RejectionCondition NoRevocationChecks = new(
        static (options, _) => Uses(options, static tls => !tls.CheckRevocation && !tls.UsesOcsp), Covered);

    /// <summary>The refused keys. The first entry whose pattern matches a key applies.</summary>
    public static IReadOnlyList<UnsupportedSetting> Table { get; } =
    [
        new("server.N", Members),
        new("group.N", Members),
        new("weight.N", Members),
        new("authProvider.*", "only Apache ZooKeeper's SASL, X509, digest and IP providers are available, and a Java class cannot be loaded"),
        new("ssl.context.supplier.class", Supplier) { Condition = new(static (options, _) => options.ExpectsTls, "TLS is off") },
        new("ssl.quorum.context.supplier.class", Supplier)
        {
            Condition = new(static (options, _) => options.QuorumTls.IsOn || options.Admin.UsesTls, "TLS between members is off"),
        },
        new("com.sun.net.ssl.checkRevocation", Revocation) { Condition = NoRevocationChecks },
        new("com.sun.security.enableCRLDP", Revocation) { Condition = NoRevocationChecks },
        new("ocsp.enable", Revocation) { Condition = NoRevocationChecks },
        new("jdk.tls.server.protocols", "with TLS, this JVM option cannot exclude TLS 1.2; set ssl.enabledProtocols instead")
        {
            Condition = new(
                static (options, value) => !value.Contains("TLSv1.2", StringComparison.Ordinal)
                    && Uses(options, static tls => tls.Protocols.HasFlag(SslProtocols.Tls12)),
                Covered),
        },
        new("jdk.tls.server.cipherSuites", "with TLS, this JVM option cannot restrict cipher suites; set ssl.ciphersuites instead")
        {
            Condition = new(static (options, _) => Uses(options, static tls => tls.CipherSuites is null), Covered),
        },
        new("metricsProvider.ssl.*", "the Prometheus endpoint has no TLS"),
        new("metricsProvider.httpsPort", "the Prometheus endpoint has no TLS", "-1"),
        new("emulate353TTLNodes", "with extendedTypesEnabled, TTL znodes in the 3.5.3 format would be misread; let Apache ZooKeeper expire them")
        {
            Condition = new(static (options, _) => options.ExtendedTypes, "extendedTypesEnabled is off"),
        },
    ];

    /// <summary>Whether client TLS or quorum TLS is on and its options satisfy the predicate.</summary>
    private static bool Uses(CoordinationServerOptions options, Func<ServerTlsOptions, bool> matches) =>
        (options.ExpectsTls && matches(options.Tls)) || (options.QuorumTls.IsOn && matches(options.QuorumTls.Common));
}
