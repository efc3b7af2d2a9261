using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>
/// Matches certificates against the hosts in the member list. It does no DNS lookups, because the owner of an address controls the answer
/// to a reverse lookup. Immutable.
/// </summary>
internal sealed class MemberNames(params QuorumConfiguration?[] configurations)
{
    private const string SubjectAlternativeName = "2.5.29.17";

    private readonly ILookup<long, string> _hosts = configurations
        .SelectMany(static configuration => configuration?.Members ?? [])
        .SelectMany(static member => member.Addresses, static (member, address) => (member.Id, address.Election))
        .Where(static pair => !pair.Election.IsWildcard)
        .Select(static pair => (pair.Id, pair.Election.Host))
        .Distinct()
        .ToLookup(static pair => pair.Id, static pair => pair.Host);

    public IEnumerable<string> HostsOf(long server) => _hosts[server];

    public static bool NamesAddress(X509Certificate2 certificate, IPAddress address) =>
        Matches(certificate, new IPAddress((address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).GetAddressBytes()).ToString(), false);

    public bool NamesMember(X509Certificate2 certificate, long server, bool allowWildcards) =>
        _hosts[server].Any(host => Matches(certificate, host, allowWildcards));

    public bool NamesAnyMember(X509Certificate2 certificate) => _hosts.Any(member => NamesMember(certificate, member.Key, true));

    private static bool Matches(X509Certificate2 certificate, string host, bool allowWildcards)
    {
        try
        {
            // As in Apache ZooKeeper, the host is matched against the common name only if the certificate has no subject alternative names.
            return certificate.MatchesHostname(host, allowWildcards, allowCommonName: certificate.Extensions[SubjectAlternativeName] is null);
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            // The host is not a valid DNS name, or the certificate's names are malformed.
            return false;
        }
    }
}
