using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Server.Configuration;

internal static class WildcardAddress
{
    /// <summary>The IPv6 wildcard, which also accepts IPv4, or the IPv4 wildcard on a kernel without IPv6.</summary>
    public static IPAddress Address => Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;

    /// <summary>Whether a listener already accepts connections to an endpoint, so that a second bind would fail.</summary>
    public static bool Covers(EndPoint? listener, IPEndPoint endpoint) =>
        listener is IPEndPoint open && open.Port == endpoint.Port
        && (open.Address.Equals(endpoint.Address) || open.Address.Equals(IPAddress.IPv6Any)
            || (open.Address.Equals(IPAddress.Any) && endpoint.Address.AddressFamily == AddressFamily.InterNetwork));

    /// <summary>
    /// Gives each other member that has a wildcard in <paramref name="list"/> its addresses from <paramref name="known"/>, if any. The result
    /// is only for connections between members, so a replaced line has no client address.
    /// </summary>
    public static QuorumConfiguration Replace(QuorumConfiguration list, QuorumConfiguration known, long ownId)
    {
        string lines = string.Concat(
            from member in list.Members
            where member.Id != ownId && HasWildcard(member)
            join line in known.Members on member.Id equals line.Id
            where !HasWildcard(line)
            let replaced = new QuorumMember(member.Id, member.Role, line.Addresses, clientAddress: null)
            select Invariant($"\nserver.{member.Id}={replaced}"));

        // The last line for a server applies, and the groups and weights stay as they are.
        return lines.Length == 0 ? list : QuorumConfiguration.Parse(list + lines);
    }

    public static string ExplainUnreachable(long server, HostPort address) =>
        Invariant($"{address.Host}: a wildcard address cannot be dialed. List the real address as server.{server} on this member, and restart it. ")
        + "To listen on all interfaces, use quorumListenOnAllIPs=true instead of a wildcard";

    private static bool HasWildcard(QuorumMember member) => member.Addresses.Any(static address => address.Quorum.IsWildcard);
}
