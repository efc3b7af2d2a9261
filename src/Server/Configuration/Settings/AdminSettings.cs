using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using Coordination.Server.Operations;

namespace Coordination.Server.Configuration;

internal static class AdminSettings
{
    private const string PrometheusProvider = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
    private const string DefaultProvider = "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider";
    private const string NullProvider = "org.apache.zookeeper.metrics.impl.NullMetricsProvider";

    public static SettingGroup Http { get; } = new("HTTP",
    [
        Setting.Switch("admin.enableServer", o => o.Admin.IsOn, (o, v) => o.Admin.Enabled = v,
            "Whether the [AdminServer](../server/admin-server.md) runs. `no` always wins.")
            with { Default = "yes if `admin.serverPort` is set" },
        Address("admin.serverAddress", o => o.Admin.ListenAddress, (o, v) => o.Admin.ListenAddress = v, "The address of the AdminServer."),
        Setting.Number("admin.serverPort", "", (0, ushort.MaxValue), o => o.Admin.EffectivePort, (o, v) => o.Admin.Port = (int)v,
            "The port of the AdminServer. 0 picks a free port."),
        Setting.Milliseconds("admin.idleTimeout", (0, int.MaxValue), o => o.Admin.IdleTimeout, (o, v) => o.Admin.IdleTimeout = v,
            "How long a connection to the AdminServer can stay open without a request. 0 means no limit."),
        Setting.Optional("admin.commandURL", o => o.Admin.CommandPath, (o, v) => o.Admin.CommandPath = v ?? "/",
            "The path that precedes the name of a command."),
        Setting.Switch("admin.forceHttps", o => o.Admin.ForceHttps, (o, v) => o.Admin.ForceHttps = v,
            "Whether the AdminServer accepts only HTTPS. It uses the `ssl.quorum.*` stores."),
        Setting.Switch("admin.portUnification", o => o.Admin.PortUnification, (o, v) => o.Admin.PortUnification = v,
            "Whether the AdminServer accepts HTTPS as well as HTTP."),
        Setting.Switch("admin.needClientAuth", o => o.Admin.RequireClientCertificate, (o, v) => o.Admin.RequireClientCertificate = v,
            "Whether an HTTPS client must present a certificate that `ssl.quorum.trustStore.location` trusts."),
        Setting.Switch("coordination.adminProbesWithoutCertificate", o => o.Admin.AllowProbesWithoutCertificate,
            (o, v) => o.Admin.AllowProbesWithoutCertificate = v, "Whether `/health/live` and `/health/ready` are exempt from `admin.needClientAuth`."),
        Setting.Secret("coordination.adminUsers", o => string.Join(';', o.Admin.Users),
            (o, v) => o.Admin.Users = v?.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [],
            "Who may run the [protected commands](../server/admin-server.md#authorization): `super`, `digest:user:hash` or `x509:subject`, separated "
            + "by semicolons.")
            with { Default = "`super`" },
        Setting.Switch("admin.snapshot.enabled", o => o.Admin.AllowSnapshot, (o, v) => o.Admin.AllowSnapshot = v,
            "Whether an authorized caller can run the `snapshot` command."),
        Setting.Switch("admin.restore.enabled", o => o.Admin.AllowRestore, (o, v) => o.Admin.AllowRestore = v,
            "Whether an authorized caller can run the `restore` command."),
        Setting.Milliseconds("admin.rateLimiterIntervalInMS", (0, int.MaxValue), o => o.Admin.RateLimitInterval,
            (o, v) => o.Admin.RateLimitInterval = v, "The shortest time between two `snapshot` commands, and between two `restore` commands."),
        Setting.Text("metricsProvider.className", o => o.Prometheus.IsOn ? PrometheusProvider : DefaultProvider, SetProvider,
            $"`{PrometheusProvider}` opens the [Prometheus endpoint](../server/monitoring.md#prometheus). Any other class keeps it closed.")
            with { Default = "Prometheus if `metricsProvider.httpPort` is set" },
        Address("metricsProvider.httpHost", o => o.Prometheus.ListenAddress, (o, v) => o.Prometheus.ListenAddress = v,
            "The address of the Prometheus endpoint."),
        Setting.Number("metricsProvider.httpPort", "", (0, ushort.MaxValue), o => o.Prometheus.EffectivePort, (o, v) => o.Prometheus.Port = (int)v,
            "The port of the Prometheus endpoint. 0 picks a free port."),
    ])
    { Check = Check };

    private static ServerSetting Address(
        string key, Func<CoordinationServerOptions, IPAddress> get, Action<CoordinationServerOptions, IPAddress> set, string meaning) => new()
        {
            Key = key,
            Range = "an IP address or a host name",
            Description = meaning,
            Default = "all interfaces; without a file or embedded: 127.0.0.1",
            Accepts = static text => ClientSettings.Resolve(text) is not null,
            Apply = (options, text) => set(options, ClientSettings.Resolve(text)!),
            Show = options => get(options).ToString(),
        };

    private static void SetProvider(CoordinationServerOptions options, string name)
    {
        options.Prometheus.Enabled = name == PrometheusProvider;
        options.Prometheus.UnknownProvider = name is PrometheusProvider or DefaultProvider or NullProvider ? null : name;
    }

    private static bool IsUser(string entry, ServerSecurityOptions security) => entry.Split(':', 2) switch
    {
        [AccessControl.SuperScheme] => true,
        ["digest", var id] => id.Split(':') is [[_, ..], var hash] && Base64.IsValid(hash, out int length)
            && length == CryptographicOperations.HashData(security.DigestAlgorithm, ReadOnlySpan<byte>.Empty).Length,
        [AccessControl.X509Scheme, [_, ..] subject] => DistinguishedNameText.IsValid(subject)
            && !subject.Replace("\\,", "", StringComparison.Ordinal).Contains(", ", StringComparison.Ordinal),
        _ => false,
    };

    private static void Check(CoordinationServerOptions options, ConfigurationReport report)
    {
        AdminServerOptions admin = options.Admin;
        if (options.Prometheus.UnknownProvider is { } name)
            report.Warn($"metricsProvider.className={name} has no effect: the server cannot load Java classes. Use {PrometheusProvider} or mntr");
        if (!admin.IsOn)
            return;

        // The message does not quote the entry, which may contain a password.
        foreach ((int index, string user) in admin.Users.Index())
        {
            report.Require(IsUser(user, options.Security),
                Invariant($"entry {index + 1} of coordination.adminUsers must be super, digest:user:hash (not a password) or x509:subject (no ")
                + "space after a comma). Separate the entries with semicolons");
        }

        report.Require(!admin.UsesTls || options.QuorumTls.HasCertificate,
            $"admin.{(admin.ForceHttps ? "forceHttps" : "portUnification")} requires a certificate: set ssl.quorum.keyStore.location");
        report.Require(!admin.RequireClientCertificate || admin.UsesTls,
            "admin.needClientAuth requires admin.forceHttps or admin.portUnification, because plain HTTP has no client certificates");
        report.Require(
            !admin.RequireClientCertificate || options.QuorumTls.TrustStore.Location is not null || options.QuorumTls.TrustedRoots.Count > 0,
            "admin.needClientAuth requires trusted certificates: set ssl.quorum.trustStore.location");
        if (admin is { RequireClientCertificate: true, PortUnification: true, ForceHttps: false })
            report.Warn(
                "admin.needClientAuth applies only to HTTPS, and admin.portUnification also accepts HTTP. Set admin.forceHttps to reject HTTP");
    }
}
