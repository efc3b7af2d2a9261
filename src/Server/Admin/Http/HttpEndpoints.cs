using System.Diagnostics.CodeAnalysis;
using System.Net;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Backup;

namespace Coordination.Server.Admin;

/// <summary>The AdminServer's port and the Prometheus port. If both are off, this class is not created and no HTTP code loads.</summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "StopAsync disposes them.")]
internal sealed class HttpEndpoints
{
    private readonly AdminLog _log;
    private readonly TlsCertificates? _certificates;
    private readonly AdminServer? _admin;
    private readonly HttpPort? _adminPort;
    private readonly HttpPort? _metricsPort;
    private readonly Action<string>? _metricsUnavailable;

    /// <summary>Creates the listeners without opening their ports. Call it before the event loop starts.</summary>
    /// <exception cref="ServerConfigurationException">The certificates for HTTPS cannot be used.</exception>
    public HttpEndpoints(CommandContext server, ReplicaLoop loop, StatusSource status, IBackupService backups, ServerLog log, TimeProvider time)
    {
        (AdminServerOptions admin, PrometheusOptions prometheus) = (server.Options.Admin, server.Options.Prometheus);
        _log = log.Admin;
        server.Statistics.Namespaces = new NamespaceTraffic();
        if (admin.UsesTls)
            _certificates = new TlsCertificates(
                server.Options.QuorumTls.ForHttps(admin.HandshakeCertificates).WithSuperUserOf(server.Options.Security), log, time);
        if (admin.IsOn)
        {
            _admin = new AdminServer(server, loop, status, new AdminAuthorizer(server, _log), new BackupCommands(backups, admin));
            HttpsConnections? https = _certificates is null
                ? null
                : new(_certificates, loop.Revocations, acceptsPlainText: !admin.ForceHttps, _log, time);
            _adminPort = new HttpPort(
                new(admin.ListenAddress, admin.EffectivePort), admin.IdleTimeout, https, _admin.HandleAsync, _log.RequestFailed);
        }

        if (prometheus.IsOn)
        {
            // If metricsProvider.httpPort is set without metricsProvider.className, only warn when the port cannot be opened. Apache does
            // not open the port for such a configuration, so it would start.
            _metricsUnavailable = prometheus.Enabled is null ? log.Configuration : null;

            // The idle timeout is longer than the usual scrape intervals, so that Prometheus keeps its connection.
            _metricsPort = new HttpPort(
                new(prometheus.ListenAddress, prometheus.EffectivePort), TimeSpan.FromSeconds(130), https: null,
                new PrometheusEndpoint(status, loop.Faulted).HandleAsync, _log.RequestFailed);
        }
    }

    public IPEndPoint? AdminEndpoint => _adminPort?.Endpoint;

    public IPEndPoint? MetricsEndpoint => _metricsPort?.Endpoint;

    public TlsCertificates? Certificates => _certificates;

    /// <exception cref="IOException">A port cannot be opened.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _certificates?.BeginWatching();
        if (_adminPort is not null)
        {
            await _adminPort.StartAsync("admin.serverPort", cancellationToken);
            _log.AdminServerStarted(_certificates is null ? "http" : "https", _adminPort.Endpoint);
        }

        if (_metricsPort is null)
            return;

        try
        {
            await _metricsPort.StartAsync("metricsProvider.httpPort", cancellationToken);
            _log.PrometheusStarted(_metricsPort.Endpoint);
        }
        catch (IOException e) when (_metricsUnavailable is not null)
        {
            _metricsUnavailable($"{e.Message.TrimEnd('.')}. Continuing without the Prometheus endpoint");
        }
    }

    /// <inheritdoc cref="AdminServer.BeginStop"/>
    public void BeginStop() => _admin?.BeginStop();

    public async Task StopAsync(TimeSpan timeout)
    {
        using CancellationTokenSource limit = new(timeout, TimeProvider.System);
        foreach (HttpPort port in new[] { _adminPort, _metricsPort }.OfType<HttpPort>())
        {
            using (port)
                await port.StopAsync(limit.Token);
        }

        if (_certificates is not null)
            await _certificates.DisposeAsync();
    }
}
