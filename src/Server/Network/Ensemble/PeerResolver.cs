using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Server.Network.Ensemble;

/// <summary>Holds a <see cref="PeerHost"/> for each host in the member list. All connections to other members share it.</summary>
/// <param name="lookUp">Resolves a name. The default is the system's resolver.</param>
internal sealed class PeerResolver(Func<string, IPAddress[]>? lookUp = null)
{
    private volatile Dictionary<string, PeerHost> _hosts = [];

    /// <summary>Sets the hosts to remember, and looks them up now, because DNS may be down when they are first needed.</summary>
    public void SetHosts(IEnumerable<string> names)
    {
        _hosts = names.Distinct(StringComparer.OrdinalIgnoreCase).ToDictionary(static name => name, HostOf, StringComparer.OrdinalIgnoreCase);
        foreach (PeerHost host in _hosts.Values)
            host.Refresh();
    }

    /// <summary>Returns a host. One that is not in the member list is not remembered, because a peer can advertise any name.</summary>
    public PeerHost HostOf(string name) => _hosts.GetValueOrDefault(name) ?? new PeerHost(name, lookUp ?? Dns.GetHostAddresses);

    /// <inheritdoc cref="PeerHost.Forget"/>
    public void Forget(IPAddress address)
    {
        foreach (PeerHost host in _hosts.Values)
            host.Forget(address);
    }

    /// <summary>Returns the best match between an address and any of a member's hosts.</summary>
    public async Task<HostMatch> MatchAsync(IEnumerable<string> hosts, IPAddress address, CancellationToken cancellationToken)
    {
        HostMatch[] matches = await Task.WhenAll(hosts.Select(host => HostOf(host).MatchAsync(address, cancellationToken))).ConfigureAwait(false);
        return matches.DefaultIfEmpty(HostMatch.Unresolved).Max();
    }

    /// <summary>Connects to the first address of a host that accepts, in the order that an election would try them.</summary>
    /// <exception cref="IOException">No address accepts the connection.</exception>
    public async Task<Socket> ConnectAsync(HostPort address, CancellationToken cancellationToken)
    {
        HostAddresses found = await HostOf(address.Host).FindAsync(cancellationToken).ConfigureAwait(false);
        string failure = found.Failure;
        foreach (IPAddress ip in found.Addresses)
        {
            try
            {
                return await ConnectAsync(new IPEndPoint(ip, address.Port), found, cancellationToken).ConfigureAwait(false);
            }
            catch (SocketException e)
            {
                failure = e.Message;
            }
        }

        throw new IOException(failure);
    }

    /// <summary>Connects to one of a host's addresses. Fails early if the host has moved, because its old address may never answer.</summary>
    public static async Task<Socket> ConnectAsync(IPEndPoint remote, HostAddresses found, CancellationToken cancellationToken)
    {
        Socket socket = new(remote.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            Task connecting = socket.ConnectAsync(remote, cancellationToken).AsTask();
            if (await Task.WhenAny(connecting, found.Outdated).ConfigureAwait(false) != connecting)
            {
                socket.Dispose();
                await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                throw new IOException("the host's address has changed");
            }

            await connecting.ConfigureAwait(false);

            // On loopback, a socket can connect to itself if nothing listens on the port.
            return Equals(socket.LocalEndPoint, socket.RemoteEndPoint) ? throw new SocketException((int)SocketError.ConnectionRefused) : socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
