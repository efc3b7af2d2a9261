using System.Net;

namespace Coordination.Server;

/// <summary>
/// The Prometheus endpoint <c>/metrics</c>, with Apache ZooKeeper's metric names. It has its own listener, without TLS or authentication.
/// It is off until you set <see cref="Port"/> or <see cref="Enabled"/>.
/// </summary>
public sealed class PrometheusOptions
{
    /// <summary>Whether the endpoint is open (<c>metricsProvider.className</c>).</summary>
    /// <value>
    /// With null, the endpoint opens only if <see cref="Port"/> is set, and a port that is in use causes a warning instead of a startup
    /// failure. Default: null.
    /// </value>
    public bool? Enabled { get; set; }

    /// <summary>The address to listen on (<c>metricsProvider.httpHost</c>).</summary>
    /// <value>An address of this machine, or a wildcard. Default: 127.0.0.1. With a <c>zoo.cfg</c>, all interfaces.</value>
    public IPAddress ListenAddress { get; set; } = IPAddress.Loopback;

    /// <summary>The port to listen on (<c>metricsProvider.httpPort</c>). 0 picks a free port.</summary>
    /// <value>0 to 65535, or null for 7000. Default: null.</value>
    public int? Port { get; set; }

    internal bool IsOn => Enabled ?? Port is not null;

    internal int EffectivePort => Port ?? 7000;

    /// <summary>The value of <c>metricsProvider.className</c> if it names an unsupported Java class.</summary>
    internal string? UnknownProvider { get; set; }
}
