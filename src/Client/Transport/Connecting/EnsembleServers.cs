using Coordination.Protocol;

namespace Coordination.Client;

internal static class EnsembleServers
{
    /// <summary>
    /// Returns each member's client address, or null if any member lacks one, in which case the client keeps its server list.
    /// </summary>
    public static ServerAddress[]? Of(QuorumConfiguration configuration)
    {
        var servers = new List<ServerAddress>();
        foreach (QuorumMember member in configuration.Members)
        {
            if (member.ClientAddress is not { Port: > 0 } client)
                return null;
            servers.Add(new(client.IsWildcard ? member.Addresses[0].Host : client.Host, client.Port));
        }

        return servers.Count == 0 ? null : [.. servers];
    }
}
