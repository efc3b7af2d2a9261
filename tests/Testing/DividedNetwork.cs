using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Testing;

/// <summary>
/// A private network in which each host is a network namespace, connected to this machine by one bridge. A test can isolate a host, or
/// block a pair of hosts in one or both directions. Blocked packets are dropped silently. Requires root.
/// </summary>
public sealed class DividedNetwork : IAsyncDisposable
{
    private const string Ip = Peers.IpTool;
    private const string Bridge = Peers.BridgeTool;

    /// <summary>
    /// A MAC address that no host has. Mapping a host's IP address to it drops the packets for that host, because every host ignores them.
    /// </summary>
    private const string UnusedMacAddress = "02:00:00:00:00:01";

    /// <summary>
    /// The first of a range of loopback ports that act as machine-wide locks, one per address prefix. A network listens on its prefix's
    /// port, because two networks with the same prefix would have conflicting routes.
    /// </summary>
    private const int FirstClaim = 9_500;

    private static int _last;

    // Names are not reused, because a deleted namespace keeps its links until its last socket has timed out.
    private readonly string _name = string.Create(CultureInfo.InvariantCulture, $"cz{Environment.ProcessId % 1_000_000}n{Interlocked.Increment(ref _last):x}");
    private readonly Socket _claim;
    private readonly string _prefix;
    private readonly int _size;

    private DividedNetwork(int size)
    {
        _size = size;
        (_claim, _prefix) = ClaimPrefix();
    }

    /// <summary>Creates a network with hosts numbered from 1. Skips the test if namespaces are unavailable.</summary>
    public static async Task<DividedNetwork> CreateAsync(int size)
    {
        Peers.Require(Peer.Namespaces);
        DividedNetwork network = new(size);
        try
        {
            await network.BuildAsync();
            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    public string AddressOf(long host) => string.Create(CultureInfo.InvariantCulture, $"{_prefix}.{host}");

    /// <summary>Returns the command prefix that runs a program on a host.</summary>
    public IReadOnlyList<string> CommandPrefixOf(long host) => [Ip, "netns", "exec", Namespace(host)];

    /// <summary>Runs a program on a host, requires exit code 0, and returns its standard output.</summary>
    public Task<string> RunOnAsync(long host, params string[] command) => ProcessRunner.CheckAsync(Ip, ["netns", "exec", Namespace(host), .. command]);

    /// <summary>Disconnects a host from all other hosts and from this machine.</summary>
    public Task CutOffAsync(long host) => RunAsync(Ip, "link", "set", Port(host), "nomaster");

    /// <summary>Disconnects the given hosts from each other. All other hosts and this machine can still reach them.</summary>
    public async Task DivideAsync(params long[] hosts)
    {
        foreach (long host in hosts)
            await RunAsync(Bridge, "link", "set", "dev", Port(host), "isolated", "on");
    }

    /// <summary>Disconnects a host from all other hosts, but not from this machine.</summary>
    public async Task SeparateAsync(long host)
    {
        for (int other = 1; other <= _size; other++)
        {
            if (other == host)
                continue;
            await SilenceAsync(host, other);
            await SilenceAsync(other, host);
        }
    }

    /// <summary>Drops all packets from <paramref name="host"/> to <paramref name="by"/>. The opposite direction still works.</summary>
    public Task SilenceAsync(long host, long by) =>
        RunAsync(Ip, "-n", Namespace(host), "neigh", "replace", AddressOf(by), "lladdr", UnusedMacAddress, "dev", "eth0", "nud", "permanent");

    /// <summary>Kills the other hosts' TCP connections to a partitioned host. They see an error at once, but that host does not.</summary>
    /// <remarks>Requires a kernel with <c>CONFIG_INET_DIAG_DESTROY</c>, such as Debian's.</remarks>
    public async Task CloseConnectionsToAsync(long host)
    {
        for (int other = 1; other <= _size; other++)
        {
            if (other != host)
                await RunAsync(Ip, "netns", "exec", Namespace(other), "ss", "--tcp", "--kill", "dst", AddressOf(host));
        }
    }

    /// <summary>Restores all links.</summary>
    public async Task HealAsync()
    {
        for (int host = 1; host <= _size; host++)
        {
            await RunAsync(Ip, "link", "set", Port(host), "master", _name);
            await RunAsync(Bridge, "link", "set", "dev", Port(host), "isolated", "off");
            await RunAsync(Ip, "-n", Namespace(host), "neigh", "flush", "dev", "eth0", "nud", "permanent");
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        // Deleting a namespace also deletes both ends of its veth pair.
        for (int host = 1; host <= _size; host++)
            await ProcessRunner.RunAsync(Ip, ["netns", "del", Namespace(host)]);
        await ProcessRunner.RunAsync(Ip, ["link", "del", _name]);
        _claim.Dispose();
    }

    private static (Socket Claim, string Prefix) ClaimPrefix()
    {
        while (true)
        {
            int number = Random.Shared.Next(1, 255);
            Socket claim = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                claim.Bind(new IPEndPoint(IPAddress.Loopback, FirstClaim + number));
                claim.Listen();
                string prefix = string.Create(CultureInfo.InvariantCulture, $"10.231.{number}");
                if (!IsLeftBehind(prefix))
                    return (claim, prefix);
            }
            catch (SocketException)
            {
                // Another network has claimed this prefix.
            }

            claim.Dispose();
        }
    }

    /// <summary>Whether this machine already has an address with the prefix, such as one left behind by a killed test.</summary>
    private static bool IsLeftBehind(string prefix)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Parse($"{prefix}.254"), 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static async Task RunAsync(string tool, params string[] arguments) => await ProcessRunner.CheckAsync(tool, arguments);

    private async Task BuildAsync()
    {
        await RunAsync(Ip, "link", "add", _name, "type", "bridge");
        await RunAsync(Ip, "addr", "add", $"{_prefix}.254/24", "dev", _name);
        await RunAsync(Ip, "link", "set", _name, "up");
        for (int host = 1; host <= _size; host++)
        {
            string space = Namespace(host);
            await RunAsync(Ip, "netns", "add", space);
            await RunAsync(Ip, "link", "add", Port(host), "type", "veth", "peer", "name", "eth0", "netns", space);
            await RunAsync(Ip, "link", "set", Port(host), "master", _name, "up");
            await RunAsync(Ip, "-n", space, "addr", "add", $"{AddressOf(host)}/24", "dev", "eth0");
            await RunAsync(Ip, "-n", space, "link", "set", "eth0", "up");
            await RunAsync(Ip, "-n", space, "link", "set", "lo", "up");
        }
    }

    private string Namespace(long host) => string.Create(CultureInfo.InvariantCulture, $"{_name}-{host}");

    private string Port(long host) => string.Create(CultureInfo.InvariantCulture, $"{_name}p{host}");
}
