using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server;

/// <summary>A member of an ensemble. Corresponds to a <c>server.N</c> line in a <c>zoo.cfg</c>.</summary>
public sealed class EnsembleMemberOptions
{
    /// <summary>The host name or address at which the other members reach this member.</summary>
    /// <value>A host name or an IP address. Default: none; you must set it.</value>
    public string Host { get; set; } = "";

    /// <summary>The port on which the member accepts the other members while it is the leader.</summary>
    /// <value>0 to 65535. Default: 2888.</value>
    public int QuorumPort { get; set; } = 2888;

    /// <summary>The port on which the member receives election votes.</summary>
    /// <value>0 to 65535, not the same as <see cref="QuorumPort"/>. Default: 3888.</value>
    public int ElectionPort { get; set; } = 3888;

    /// <summary>Whether the member is a voting participant or an observer.</summary>
    /// <value>Default: <see cref="QuorumRole.Participant"/>.</value>
    public QuorumRole Role { get; set; }

    /// <summary>
    /// The address at which the member serves clients: <c>host:port</c>, or <c>port</c> for all interfaces. It overrides the member's
    /// <see cref="CoordinationServerOptions.ListenAddress"/> and <see cref="CoordinationServerOptions.Port"/>. Clients that track the
    /// member list use this address.
    /// </summary>
    /// <value>A port, a host and port, or null to use the member's own options. Default: null.</value>
    public string? ClientAddress { get; set; }

    /// <summary>
    /// The address at which the member serves clients with TLS: <c>host:port</c> or <c>port</c>. It overrides the member's
    /// <see cref="ServerTlsOptions.Port"/>. All members must run Coordination, or Apache ZooKeeper 3.10 or later.
    /// </summary>
    /// <value>A port, a host and port, or null to use the member's own options. Default: null.</value>
    public string? SecureClientAddress { get; set; }

    /// <summary>Parses the value of a <c>server.N</c> line.</summary>
    /// <param name="text"><c>host:quorumPort:electionPort[:role][;[[clientHost:]clientPort][;[tlsHost:]tlsPort]]</c>.</param>
    /// <returns>The parsed member.</returns>
    /// <exception cref="FormatException">The text is not in this format.</exception>
    public static EnsembleMemberOptions Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var member = QuorumMember.Parse(0, text);
        if (member.Addresses.Count > 1)
            throw new FormatException("the member has more than one address, and multiAddress.enabled is not supported");

        QuorumAddress address = member.Addresses[0];
        return new EnsembleMemberOptions
        {
            Host = address.Host,
            QuorumPort = address.QuorumPort,
            ElectionPort = address.ElectionPort,
            Role = member.Role,
            ClientAddress = member.ClientAddress?.ToString(),
            SecureClientAddress = member.SecureClientAddress?.ToString(),
        };
    }

    /// <summary>Formats the member as the value of a <c>server.N</c> line.</summary>
    /// <returns>The formatted member.</returns>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{new QuorumAddress(Host, QuorumPort, ElectionPort)}:{Role.ToString().ToLowerInvariant()};{ClientAddress};{SecureClientAddress}")
        .TrimEnd(';');
}
