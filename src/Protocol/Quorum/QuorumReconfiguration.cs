using System.Globalization;
using System.Net;

namespace Coordination.Protocol;

/// <summary>
/// Computes the configuration that results from a <see cref="ReconfigRequest"/>. It validates only the text. The leader checks whether
/// enough voters remain and are connected.
/// </summary>
internal static class QuorumReconfiguration
{
    /// <summary>
    /// Applies a request to a configuration. A complete new membership replaces all current members. Otherwise, leaving servers are removed
    /// first, and then joining servers are added or updated.
    /// </summary>
    /// <param name="current">The active configuration.</param>
    /// <param name="request">The request. Its lists are comma-separated.</param>
    /// <param name="version">The version of the new configuration.</param>
    /// <returns>The new configuration.</returns>
    /// <exception cref="QuorumConfigurationException">
    /// The request does not produce a valid configuration. Clients receive <see cref="ErrorCode.BadArguments"/>.
    /// </exception>
    public static QuorumConfiguration Apply(QuorumConfiguration current, in ReconfigRequest request, long version)
    {
        if (request.NewMembers is { } members)
            return QuorumConfiguration.Parse(members.Replace(',', '\n')).WithVersion(version);
        if (current.IsHierarchical)
            throw Invalid("an ensemble with groups does not support incremental changes; provide the complete new membership");

        Dictionary<long, QuorumMember> next = current.Members.ToDictionary(member => member.Id);
        foreach (string leaving in Split(request.LeavingServers))
            next.Remove(Number(leaving));
        foreach (string joining in Split(request.JoiningServers))
        {
            QuorumMember member = ParseJoining(joining);
            foreach (QuorumMember other in next.Values)
                RequireOwnAddresses(member, other);
            next[member.Id] = member;
        }

        return new QuorumConfiguration(next.Values, version);
    }

    private static QuorumMember ParseJoining(string text)
    {
        string[] parts = text.Split('=', StringSplitOptions.TrimEntries);
        if (parts.Length != 2)
            throw Invalid($"'{text}' is not of the form server.N=...");

        try
        {
            QuorumMember member = QuorumMember.Parse(Number(parts[0][(parts[0].LastIndexOf('.') + 1)..]), parts[1]);
            return member is { ClientAddress: null, SecureClientAddress: null }
                ? throw Invalid($"'{text}' has no client port, which a joining server requires")
                : member;
        }
        catch (FormatException error) when (error is not QuorumConfigurationException)
        {
            throw Invalid($"'{text}' is not valid: {error.Message}");
        }
    }

    private static void RequireOwnAddresses(QuorumMember member, QuorumMember other)
    {
        if (member.Id == other.Id)
            return;

        foreach (HostPort address in AddressesOf(member).Where(address => !IsLocal(address.Host)).Intersect(AddressesOf(other)))
            throw Invalid(Invariant($"{address} of server {member.Id} is already used by server {other.Id}"));
    }

    private static IEnumerable<HostPort> AddressesOf(QuorumMember member)
    {
        IEnumerable<HostPort> addresses = member.Addresses.SelectMany(address => new[] { address.Quorum, address.Election });
        return addresses.Concat(new[] { member.ClientAddress, member.SecureClientAddress }.OfType<HostPort>());
    }

    /// <summary>
    /// Whether a host is a loopback or wildcard address. Such an address refers to each server's own machine, so it cannot conflict with
    /// another server's.
    /// </summary>
    private static bool IsLocal(string host) =>
        host == "localhost"
        || (IPAddress.TryParse(host, out IPAddress? address)
            && (IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)));

    private static string[] Split(string? list) =>
        list?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];

    private static long Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long id)
            ? id
            : throw Invalid($"'{text}' is not a valid server ID");

    private static QuorumConfigurationException Invalid(string detail) => new(0, $"Cannot change the ensemble configuration: {detail}.");
}
