using System.Net;
using System.Net.Sockets;
using Coordination.Server.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Hosting;

/// <summary>
/// Resolves a member's own host name and keeps the addresses that belong to this machine. In a new container, the name often does not
/// resolve at first, or still resolves to the address of the previous container.
/// </summary>
internal sealed class OwnAddresses(ServerEnvironment environment)
{
    private const int FirstPauseMilliseconds = 100;
    private const int LongestPauseMilliseconds = 1000;

    /// <summary>The number of lookups, about a minute's worth, after which the same warning is logged again.</summary>
    private const int TriesPerWarning = 60;

    private readonly ILogger _logger = environment.Loggers.CreateLogger("Coordination.Server");

    /// <returns>The local addresses, and the reason to report if there are none.</returns>
    public async Task<(IPAddress[] Local, string Reason)> FindAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] all = await ResolveAsync(host, cancellationToken);
            return (Array.FindAll(all, IsLocal), $"it resolves to {Describe(all)}, which is not an address of this machine");
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return ([], $"it cannot be resolved ({e.Message})");
        }
    }

    /// <summary>Resolves a host name repeatedly until the result includes an address of this machine.</summary>
    public async Task<IPAddress[]> WaitAsync(string host, CancellationToken cancellationToken)
    {
        string? reported = null;
        for (int tries = 0, pause = FirstPauseMilliseconds; ; tries++, pause = Math.Min(2 * pause, LongestPauseMilliseconds))
        {
            (IPAddress[] local, string reason) = await FindAsync(host, cancellationToken);
            if (local.Length > 0)
            {
                string addresses = Describe(local);
                if (reported is not null)
                    NetworkLog.LogOwnNameResolved(_logger, host, addresses);
                return local;
            }

            if (!string.Equals(reason, reported, StringComparison.Ordinal) || tries % TriesPerWarning == 0)
                NetworkLog.LogOwnNameUnusable(_logger, host, reported = reason);
            await Task.Delay(TimeSpan.FromMilliseconds(pause), TimeProvider.System, cancellationToken);
        }
    }

    /// <summary>
    /// Explains why members on other machines cannot reach a host name that resolves only to loopback here, as Debian's
    /// <c>/etc/hosts</c> arranges. Returns null otherwise. An explicit loopback host is deliberate, for example for a local proxy.
    /// </summary>
    public async Task<string?> ExplainLoopbackAsync(string host, IPAddress[] local, IEnumerable<string> others, CancellationToken cancellationToken)
    {
        bool isExplicit = IPAddress.TryParse(host, out _) || host.Equals("localhost", StringComparison.OrdinalIgnoreCase);
        if (isExplicit || !Array.TrueForAll(local, IPAddress.IsLoopback))
            return null;

        foreach (string other in others)
        {
            try
            {
                if (!Array.Exists(await ResolveAsync(other, cancellationToken), IPAddress.IsLoopback))
                {
                    return $"Its name '{host}' resolves to the loopback address {Describe(local)} on its own machine, so it listens only there, "
                        + $"where '{other}' cannot reach it. Correct /etc/hosts, or set quorumListenOnAllIPs=true, and restart it.";
                }
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                // The peer check reports a member whose name does not resolve.
            }
        }

        return null;
    }

    // Stop waiting on cancellation, because not every platform can cancel a DNS lookup.
    private async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken) =>
        IPAddress.TryParse(host, out IPAddress? literal)
            ? [literal]
            : await environment.Resolve(host, cancellationToken).WaitAsync(cancellationToken);

    private static string Describe(IPAddress[] addresses) =>
        string.Join(", ", addresses.Select(static ip => Invariant($"{ip}")).Order(StringComparer.Ordinal));

    /// <summary>Whether an address is local. A trial bind also detects addresses that no interface lists, such as 127.0.0.2.</summary>
    private static bool IsLocal(IPAddress address)
    {
        try
        {
            using Socket socket = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException e)
        {
            // Only these two errors show that the address is not local. Any other error is reported when the real port is bound.
            return e.SocketErrorCode is not (SocketError.AddressNotAvailable or SocketError.AddressFamilyNotSupported);
        }
    }
}
