using Coordination.Protocol;

namespace Coordination.Server.Configuration;

/// <summary>
/// The observer that <c>coordination members add</c> lists while a voter joins. It has that voter's host, so that the members accept its
/// certificate. No server ever contacts it.
/// </summary>
internal static class JoinPlaceholder
{
    private const long IdOffset = 1_000_000;

    public static QuorumMember For(long id, string host) =>
        new(id + IdOffset, QuorumRole.Observer, [new(host, QuorumPort: 1, ElectionPort: 2)], clientAddress: null);

    public static bool IsFor(long id, QuorumMember member) => member.Equals(For(id, member.Addresses[0].Host));

    public static bool IsOne(QuorumMember member) => IsFor(member.Id - IdOffset, member);

    public static bool IsListed(long id, QuorumConfiguration list) => list.Members.Any(member => IsFor(id, member));
}
