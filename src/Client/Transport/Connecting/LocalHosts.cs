using System.Net;
using System.Net.NetworkInformation;

namespace Coordination.Client;

/// <summary>Determines, without a DNS lookup, whether a host in the connection string is this machine.</summary>
internal static class LocalHosts
{
    /// <summary>
    /// Returns true if the host is a loopback address, one of this machine's addresses, or its name with or without a domain.
    /// </summary>
    public static bool Has(string host)
    {
        if (!IPAddress.TryParse(host, out IPAddress? address))
            return host == "localhost" || string.Equals(FirstLabel(host), FirstLabel(Environment.MachineName), StringComparison.OrdinalIgnoreCase);

        return IPAddress.IsLoopback(address) || NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(static network => network.GetIPProperties().UnicastAddresses)
            .Any(own => own.Address.Equals(address));
    }

    private static string FirstLabel(string name) => name.Split('.')[0];
}
