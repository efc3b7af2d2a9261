using Coordination.Protocol;

namespace Coordination.Server.Network.Ensemble;

/// <summary>The election addresses of the members. Immutable.</summary>
internal sealed class ElectionAddressBook(QuorumConfiguration? committed = null, QuorumConfiguration? lastSeen = null)
{
    private const int MaxAddresses = 16;

    /// <summary>The ids of the servers in the committed configuration or in the last proposed one.</summary>
    public IEnumerable<long> Members => MembersOf(committed).Union(MembersOf(lastSeen));

    /// <summary>Returns the addresses to try: those that the server advertised, then the committed ones, then the proposed ones.</summary>
    public IReadOnlyList<HostPort> Find(long server, IReadOnlyList<HostPort>? advertised) =>
        [.. (advertised ?? []).Concat(AddressesIn(committed, server)).Concat(AddressesIn(lastSeen, server)).Distinct().Take(MaxAddresses)];

    /// <summary>Returns the address that this server advertises, or null if it has no routable one.</summary>
    public HostPort? Own(long myId) => AddressesIn(committed, myId).Concat(AddressesIn(lastSeen, myId))
        .Where(static address => !address.IsWildcard && address.Port > 0).Select(static address => (HostPort?)address).FirstOrDefault();

    public IEnumerable<string> HostsOf(long server) => Find(server, advertised: null).Select(static address => address.Host);

    private static IEnumerable<long> MembersOf(QuorumConfiguration? configuration) => configuration?.Members.Select(static member => member.Id) ?? [];

    private static IEnumerable<HostPort> AddressesIn(QuorumConfiguration? configuration, long server) =>
        configuration?.Find(server)?.Addresses.Select(static address => address.Election) ?? [];
}
