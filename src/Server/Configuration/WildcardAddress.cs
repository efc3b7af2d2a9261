using System.Net;
using System.Net.Sockets;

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
}
