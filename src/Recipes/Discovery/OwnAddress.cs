using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Coordination.Recipes;

/// <summary>An address of this machine. An instance registers one if neither its options nor its URLs name an address.</summary>
/// <param name="Interface">The name of its network interface.</param>
/// <param name="HasGateway">Whether that interface has a gateway.</param>
internal sealed record OwnAddress(IPAddress Address, string Interface, bool HasGateway)
{
    // The names that Docker, Podman, CNI, nerdctl, LXC and Incus give their bridges. Other bridges, such as br0, can lead to other machines.
    private static readonly string[] BridgeNames =
        ["docker", "docker_gwbridge", "vEthernet (nat)", "podman", "cni-podman", "cni", "nerdctl", "lxcbr", "lxdbr", "incusbr"];

    // Docker names the bridge of a user-defined network after 12 digits of its ID.
    private bool IsContainerBridge => BridgeNames.Contains(Interface.TrimEnd([.. "0123456789"]))
        || (Interface is ['b', 'r', '-', .. { Length: 12 } id] && id.All(char.IsAsciiHexDigitLower));

    /// <summary>Reads the addresses of the network interfaces that are up, in the operating system's order.</summary>
    public static IEnumerable<OwnAddress> ReadCandidates() =>
        from card in NetworkInterface.GetAllNetworkInterfaces()
        where card.OperationalStatus == OperationalStatus.Up && card.NetworkInterfaceType != NetworkInterfaceType.Loopback
        let properties = card.GetIPProperties()
        from unicast in properties.UnicastAddresses
        select new OwnAddress(unicast.Address, card.Name, properties.GatewayAddresses.Any(static gateway => IsSpecified(gateway.Address)));

    /// <summary>Returns whether an address is one that a web server binds for <c>localhost</c>.</summary>
    public static bool IsLocalhost(IPAddress address) => address.Equals(IPAddress.Loopback) || address.Equals(IPAddress.IPv6Loopback);

    /// <summary>Returns whether an address is known to belong to this machine.</summary>
    public static bool IsOwn(string address, IEnumerable<OwnAddress>? candidates)
    {
        try
        {
            return IPAddress.TryParse(address, out IPAddress? parsed)
                ? IPAddress.IsLoopback(parsed) || (candidates ?? ReadCandidates()).Any(own => own.Address.Equals(parsed))
                : address.Equals("localhost", StringComparison.OrdinalIgnoreCase);
        }
        catch (NetworkInformationException)
        {
            // An application in a sandbox that hides the interfaces can still register a configured address.
            return false;
        }
    }

    /// <summary>
    /// Prefers an IPv4 address that is not link-local, then such an IPv6 address, and then a link-local IPv4 address. Among equals, the
    /// first candidate wins. A container bridge without a gateway comes last.
    /// </summary>
    /// <param name="isListening">Whether the application is known to accept calls on an IPv6 address.</param>
    /// <returns>Null if no candidate is usable.</returns>
    public static IPAddress? Choose(IEnumerable<OwnAddress> candidates, Func<IPAddress, bool> isListening)
    {
        ILookup<bool, IPAddress> isLast = candidates.ToLookup(static own => own.IsContainerBridge && !own.HasGateway, static own => own.Address);
        return Choose(isLast[false], isListening) ?? Choose(isLast[true], isListening);
    }

    private static IPAddress? Choose(IEnumerable<IPAddress> candidates, Func<IPAddress, bool> isListening)
    {
        IPAddress[] external = [.. candidates.Where(static address => !IPAddress.IsLoopback(address))];
        return Array.Find(external, static address => IsIPv4(address) && address.GetAddressBytes() is not [169, 254, ..])
            ?? Array.Find(external, address => !IsIPv4(address) && !address.IsIPv6LinkLocal && isListening(address))
            ?? Array.Find(external, IsIPv4);
    }

    private static bool IsSpecified(IPAddress address) => !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any);

    private static bool IsIPv4(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork;
}
