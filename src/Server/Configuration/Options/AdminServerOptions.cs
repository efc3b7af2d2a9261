using System.Net;

namespace Coordination.Server;

/// <summary>
/// The AdminServer: Apache ZooKeeper's HTTP commands, and the probes <c>/health/live</c> and <c>/health/ready</c>. It has its own listener
/// and does not use the application's Kestrel. It is off until you set <see cref="Port"/> or <see cref="Enabled"/>.
/// </summary>
public sealed class AdminServerOptions
{
    /// <summary>Whether the AdminServer runs (<c>admin.enableServer</c>).</summary>
    /// <value>Null runs it only if <see cref="Port"/> is set. Default: null.</value>
    public bool? Enabled { get; set; }

    /// <summary>The address to listen on (<c>admin.serverAddress</c>).</summary>
    /// <value>An address of this machine, or a wildcard. Default: 127.0.0.1. With a <c>zoo.cfg</c>, all interfaces.</value>
    public IPAddress ListenAddress { get; set; } = IPAddress.Loopback;

    /// <summary>The port to listen on (<c>admin.serverPort</c>). 0 picks a free port.</summary>
    /// <value>0 to 65535, or null for 8080. Default: null.</value>
    public int? Port { get; set; }

    /// <summary>How long a connection can stay open without a request (<c>admin.idleTimeout</c>).</summary>
    /// <value>0 ms to 24 days; 0 means no limit. Default: 30 s.</value>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The path that precedes the name of a command (<c>admin.commandURL</c>).</summary>
    /// <value>A URL path. Default: <c>/commands</c>.</value>
    public string CommandPath { get; set; } = "/commands";

    /// <summary>Whether the port accepts only HTTPS, with the <c>ssl.quorum.*</c> certificates (<c>admin.forceHttps</c>).</summary>
    /// <value>Default: false.</value>
    public bool ForceHttps { get; set; }

    /// <summary>
    /// Whether the port accepts HTTPS as well as HTTP (<c>admin.portUnification</c>). <see cref="ForceHttps"/> takes precedence.
    /// </summary>
    /// <value>Default: false.</value>
    public bool PortUnification { get; set; }

    /// <summary>Whether an HTTPS client must present a trusted certificate (<c>admin.needClientAuth</c>).</summary>
    /// <value>Default: false.</value>
    public bool RequireClientCertificate { get; set; }

    /// <summary>
    /// Whether the health probes are exempt from <see cref="RequireClientCertificate"/> (<c>coordination.adminProbesWithoutCertificate</c>).
    /// Kubernetes needs this, because its probes present no certificate.
    /// </summary>
    /// <value>Default: false.</value>
    public bool AllowProbesWithoutCertificate { get; set; }

    /// <summary>
    /// The users that can run the commands that need authorization (<c>coordination.adminUsers</c>). Each entry is <c>super</c> for the
    /// superuser, <c>digest:user:hash</c> or <c>x509:subject</c>.
    /// </summary>
    /// <value>An empty list admits only the superuser. Default: empty.</value>
    public IReadOnlyList<string> Users { get; set; } = [];

    /// <summary>Whether an authorized caller can take and download a snapshot (<c>admin.snapshot.enabled</c>).</summary>
    /// <value>Default: true.</value>
    public bool AllowSnapshot { get; set; } = true;

    /// <summary>Whether an authorized caller can restore a snapshot (<c>admin.restore.enabled</c>).</summary>
    /// <value>Default: true.</value>
    public bool AllowRestore { get; set; } = true;

    /// <summary>The shortest time between two snapshots, and between two restores (<c>admin.rateLimiterIntervalInMS</c>).</summary>
    /// <value>0 ms to 24 days. Default: 5 min.</value>
    public TimeSpan RateLimitInterval { get; set; } = TimeSpan.FromMinutes(5);

    internal bool IsOn => Enabled ?? Port is not null;

    internal int EffectivePort => Port ?? 8080;

    /// <summary>The default is not in <see cref="Users"/>, because the configuration binder would add to it instead of replacing it.</summary>
    internal IReadOnlyList<string> EffectiveUsers => Users is [] ? ["super"] : Users;

    internal bool UsesTls => IsOn && (ForceHttps || PortUnification);

    /// <summary>What the handshake demands. With <see cref="ClientCertificates.Want"/>, each request is checked instead.</summary>
    internal ClientCertificates HandshakeCertificates => (RequireClientCertificate, AllowProbesWithoutCertificate) switch
    {
        (false, _) => ClientCertificates.None,
        (true, true) => ClientCertificates.Want,
        (true, false) => ClientCertificates.Need,
    };

    /// <summary>The text of the <c>zoo.cfg</c> that the server started with. It can contain passwords.</summary>
    internal string? ConfigurationText { get; set; }
}
