using System.Net;

namespace Coordination.Server;

public sealed partial class CoordinationServerOptions
{
    private string? _lastRead;

    /// <summary>
    /// Whether the server listens on <see cref="Port"/>. If false, it listens only on the <see cref="Tls"/> port. Ignored if there is no
    /// TLS port. If a configuration section has a TLS port, and neither this property nor <see cref="Port"/> is set, the plain-text port
    /// listens only on loopback. If the port is open beside a TLS port only by default, the server can warn. Set true to keep it open
    /// without that warning.
    /// </summary>
    /// <value>Default: true. With a <c>zoo.cfg</c>, true only if the file sets <c>clientPort</c>.</value>
    public bool PlainPort
    {
        get => NoteRead(nameof(PlainPort), field);
        set
        {
            NoteAssignment(nameof(PlainPort), isUnchanged: value == field);
            field = value;
        }
    } = true;

    /// <summary>The TLS settings for client connections.</summary>
    /// <value>Default: TLS is off.</value>
    public ServerTlsOptions Tls { get; } = new();

    /// <summary>The authentication and authorization settings.</summary>
    /// <value>Default: no superuser.</value>
    public ServerSecurityOptions Security { get; } = new();

    /// <summary>Whether to open <see cref="Port"/>. <see cref="PlainPort"/> is ignored if the TLS settings need that port.</summary>
    internal bool ListensOnClientPort => PlainPort || Tls.OnClientPort || Tls.Port is null;

    internal bool AuthenticatesMembers => QuorumTls is { Enabled: true, PortUnification: false } || QuorumSasl.RequireIncoming;

    /// <summary>Whether a key, a member line or code has set <see cref="Port"/> or <see cref="PlainPort"/>.</summary>
    internal bool IsPlainPortChosen { get; set; }

    /// <summary>Like <see cref="IsPlainPortChosen"/>, but without the defaults that options binding writes back.</summary>
    internal bool IsPlainPortDeliberate { get; private set; }

    internal bool SectionHasTlsPort { get; set; }

    /// <summary>Whether the plain-text port is open although the same keys in a <c>zoo.cfg</c> would accept only TLS.</summary>
    internal bool HasUnrequestedPlainPort => SectionHasTlsPort && !IsPlainPortChosen && Tls is { Port: not null, OnClientPort: false };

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

    private T NoteRead<T>(string property, T value)
    {
        _lastRead = property;
        return value;
    }

    /// <summary>For a property without a key, the configuration binder reads the value and at once assigns it again.</summary>
    private void NoteAssignment(string property, bool isUnchanged)
    {
        bool isWrittenBack = isUnchanged && _lastRead == property;
        _lastRead = null;
        IsPlainPortChosen = true;
        IsPlainPortDeliberate |= !isWrittenBack;
    }
}
