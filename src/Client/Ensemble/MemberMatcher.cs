using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Matches connection string addresses to ensemble members, although the member list may name the same host differently.</summary>
internal static class MemberMatcher
{
    /// <summary>Sets the member ID of each unidentified probe whose address matches exactly one member.</summary>
    public static async Task IdentifyAsync(
        IReadOnlyList<ServerProbe> probes,
        QuorumConfiguration configuration,
        bool tls,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken cancellationToken)
    {
        if (probes.All(static probe => probe.Id is not null))
            return;

        string[] hosts = [.. probes.Select(static probe => probe.Address.Host).Concat(configuration.Members.Select(member => HostOf(member, tls)))
            .Distinct(StringComparer.OrdinalIgnoreCase)];
        IPAddress[][] resolved = await Task.WhenAll(hosts.Select(host => ResolveAsync(host, timeout, time, cancellationToken)));
        Dictionary<string, IPAddress[]> addresses = hosts.Zip(resolved).ToDictionary(StringComparer.OrdinalIgnoreCase);
        bool SameHost(string one, string other) =>
            string.Equals(one, other, StringComparison.OrdinalIgnoreCase) || addresses[one].Intersect(addresses[other]).Any();

        foreach (ServerProbe probe in probes.Where(static probe => probe.Id is null))
        {
            // If the member list lacks the port, only the host can identify a member.
            QuorumMember[] candidates = [.. configuration.Members.Where(member => SameHost(HostOf(member, tls), probe.Address.Host)
                && (EnsembleServers.AddressOf(member, tls) is not { } client || client.Port == probe.Address.Port))];
            if (candidates is [var only])
                probe.Id = only.Id;
        }
    }

    private static string HostOf(QuorumMember member, bool tls) =>
        (EnsembleServers.AddressOf(member, tls) ?? EnsembleServers.AddressOf(member, tls: false))?.Host ?? member.Addresses[0].Host;

    private static async Task<IPAddress[]> ResolveAsync(string host, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            return await Dns.GetHostAddressesAsync(host, cancellationToken).WaitAsync(timeout, time, cancellationToken);
        }
        catch (Exception e) when (e is SocketException or TimeoutException or ArgumentException)
        {
            return [];
        }
    }
}
