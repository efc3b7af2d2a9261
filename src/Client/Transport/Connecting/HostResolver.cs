using System.Net;
using System.Net.Sockets;

namespace Coordination.Client;

/// <summary>
/// Resolves hosts without blocking. IP literals are parsed immediately. Each name lookup gets its own thread, because the system resolver
/// can hang for many seconds. <see cref="HostAddresses"/> keeps the results.
/// </summary>
/// <param name="addressesOf">Performs a blocking lookup. Tests replace it.</param>
internal sealed class HostResolver(Func<string, IPAddress[]> addressesOf)
{
    public static HostResolver Default { get; } = new(Dns.GetHostAddresses);

    /// <summary>
    /// Starts a DNS lookup. The callback receives the addresses or an error message. It runs on the calling thread if the host is an IP
    /// literal or if no lookup thread can be started.
    /// </summary>
    public void Resolve(string host, Action<IPAddress[], string?> done)
    {
        if (IPAddress.TryParse(host, out IPAddress? literal))
        {
            done([literal], null);
            return;
        }

        if (!HelperThread.TryStart("coordination dns", () => LookUp(host, done), out string? failure))
            done([], failure);
    }

    private void LookUp(string host, Action<IPAddress[], string?> done)
    {
        try
        {
            IPAddress[] addresses = addressesOf(host);
            done(addresses, addresses.Length == 0 ? "the host name did not resolve to any address" : null);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            done([], e.Message);
        }
    }
}
