using Coordination.Server.Configuration;

namespace Coordination.Server;

public sealed partial class CoordinationServerOptions
{
    private readonly ExplicitValue<bool> _plainPort = new();

    /// <summary>
    /// Whether the server listens on <see cref="Port"/> beside the <see cref="Tls"/> port. Ignored if there is no TLS port.
    /// </summary>
    /// <value>
    /// Default: false if there is a TLS port and <see cref="Port"/> is not set. With a <c>zoo.cfg</c>, true only if the file sets
    /// <c>clientPort</c>.
    /// </value>
    public bool PlainPort { get => _plainPort.Get(HasPlainPortByDefault); set => _plainPort.Set(value, HasPlainPortByDefault); }

    /// <summary>The TLS settings for client connections.</summary>
    /// <value>Default: TLS is off.</value>
    public ServerTlsOptions Tls { get; } = new();

    /// <summary>The authentication and authorization settings.</summary>
    /// <value>Default: no superuser.</value>
    public ServerSecurityOptions Security { get; } = new();

    /// <summary>Whether to open <see cref="Port"/>. <see cref="PlainPort"/> is ignored if the TLS settings need that port.</summary>
    internal bool ListensOnClientPort => PlainPort || Tls.OnClientPort || Tls.Port is null;

    internal bool AuthenticatesMembers => QuorumTls is { Enabled: true, PortUnification: false } || QuorumSasl.RequireIncoming;

    /// <summary>Whether TLS for clients is on, or may be turned on when this server finds its entry in the member list.</summary>
    internal bool ExpectsTls => Tls.IsOn || Ensemble.Servers.Values.Any(static member => member?.SecureClientAddress is not null);

    /// <summary>The TLS settings for connections between members.</summary>
    /// <value>Default: TLS is off.</value>
    public QuorumTlsOptions QuorumTls { get; } = new();

    /// <summary>The SASL settings for connections between members.</summary>
    /// <value>Default: SASL is off.</value>
    public QuorumSaslOptions QuorumSasl { get; } = new();

    /// <summary>
    /// Whether the server logs who changed which znode, in Apache ZooKeeper's audit format. The logger category is
    /// <c>Coordination.Server.Audit</c>.
    /// </summary>
    /// <value>Default: false.</value>
    public bool AuditEnabled { get; set; }

    private bool HasPlainPortByDefault => Tls.Port is null || _port.Chosen is not null;

    /// <summary>Sets the plain-text port from a key or a member line, which opens it beside a TLS port too.</summary>
    internal void UsePlainPort(int port) => (_port.Chosen, _plainPort.Chosen) = (port, true);
}
