using Coordination.Protocol;

namespace Coordination.Client;

internal static class EnsembleServers
{
    /// <summary>
    /// Returns each member's client address, or null if any member lacks one, in which case the client keeps its server list.
    /// </summary>
    public static ServerAddress[]? Of(QuorumConfiguration configuration, bool tls = false)
    {
        var servers = new List<ServerAddress>();
        foreach (QuorumMember member in configuration.Members)
        {
            if (AddressOf(member, tls) is not { } address)
                return null;
            servers.Add(address);
        }

        return servers.Count == 0 ? null : [.. servers];
    }

    /// <summary>The address where a member accepts TLS or plain-text clients, if the member list has it.</summary>
    public static ServerAddress? AddressOf(QuorumMember member, bool tls) =>
        (tls ? member.SecureClientAddress : member.ClientAddress) is { Port: > 0 } client
            ? new ServerAddress(client.IsWildcard ? member.Addresses[0].Host : client.Host, client.Port)
            : null;
}
