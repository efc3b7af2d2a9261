using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Matches connection string addresses to ensemble members, although the member list may name the same host differently.</summary>
internal static class MemberMatcher
{
    /// <summary>The address where a member accepts plain-text clients, if the member list has it.</summary>
    public static ServerAddress? ClientAddressOf(QuorumMember member) => member.ClientAddress is { Port: > 0 } client
        ? new ServerAddress(client.IsWildcard ? member.Addresses[0].Host : client.Host, client.Port)
        : null;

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

        string[] hosts = [.. probes.Select(static probe => probe.Address.Host).Concat(configuration.Members.Select(HostOf))
            .Distinct(StringComparer.OrdinalIgnoreCase)];
        IPAddress[][] resolved = await Task.WhenAll(hosts.Select(host => ResolveAsync(host, timeout, time, cancellationToken)));
        Dictionary<string, IPAddress[]> addresses = hosts.Zip(resolved).ToDictionary(StringComparer.OrdinalIgnoreCase);
        bool SameHost(string one, string other) =>
            string.Equals(one, other, StringComparison.OrdinalIgnoreCase) || addresses[one].Intersect(addresses[other]).Any();

        foreach (ServerProbe probe in probes.Where(static probe => probe.Id is null))
        {
            // The member list has no secure ports, so with TLS only the host can identify a member.
            QuorumMember[] candidates = [.. configuration.Members.Where(member => SameHost(HostOf(member), probe.Address.Host)
                && (tls || ClientAddressOf(member) is not { } client || client.Port == probe.Address.Port))];
            if (candidates is [var only])
                probe.Id = only.Id;
        }
    }

    private static string HostOf(QuorumMember member) => ClientAddressOf(member)?.Host ?? member.Addresses[0].Host;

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
