using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Simulation.Rules;

/// <summary>A member list, as the invariant checks track it.</summary>
internal sealed class MemberList
{
    private readonly SortedDictionary<long, QuorumRole> _roles;

    /// <param name="since">The zxid of the reconfiguration; zero for the initial members.</param>
    /// <param name="roles">The role of each server id.</param>
    /// <param name="quorum">The quorum rule; null for a simple majority.</param>
    public MemberList(Zxid since, IEnumerable<KeyValuePair<long, QuorumRole>> roles, Quorum? quorum = null)
    {
        Since = since;
        _roles = new SortedDictionary<long, QuorumRole>(roles.ToDictionary());
        Voters = [.. _roles.Where(static member => member.Value == QuorumRole.Participant).Select(static member => member.Key)];
        Quorum = quorum ?? Quorum.MajorityOf(Voters);
    }

    /// <summary>The zxid of the reconfiguration; zero for the initial members.</summary>
    public Zxid Since { get; }

    /// <summary>The voters' ids in ascending order.</summary>
    public long[] Voters { get; }

    public Quorum Quorum { get; }

    /// <summary>The members and their roles in order of id.</summary>
    public IReadOnlyCollection<KeyValuePair<long, QuorumRole>> Roles => _roles;

    public static MemberList Of(QuorumConfiguration configuration) => new(
        new Zxid(configuration.Version), configuration.Members.Select(static member => KeyValuePair.Create(member.Id, member.Role)),
        Quorum.Of(configuration));

    /// <summary>A server's role; null for a non-member.</summary>
    public QuorumRole? RoleOf(long sid) => _roles.TryGetValue(sid, out QuorumRole role) ? role : null;

    public bool HasSameMembers(MemberList other) => _roles.SequenceEqual(other._roles);

    public MemberList After(MemberChange change, Zxid zxid)
    {
        SortedDictionary<long, QuorumRole> next = change.ReplacesAll ? [] : new(_roles);
        foreach (long sid in change.Leaving)
            next.Remove(sid);
        foreach ((long sid, QuorumRole role) in change.Joining)
            next[sid] = role;
        return new MemberList(zxid, next);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Since}: " + string.Join(' ', _roles.Select(
        static member => member.Value == QuorumRole.Participant ? $"{member.Key}" : $"({member.Key})"));
}

/// <summary>A reconfiguration that a client requests.</summary>
/// <param name="Joining">The servers that join or change their role.</param>
/// <param name="Leaving">The servers that leave.</param>
/// <param name="ReplacesAll">Whether the joining servers replace the whole member list.</param>
/// <param name="Expected">The expected configuration version; -1 for any.</param>
internal sealed record MemberChange((long Sid, QuorumRole Role)[] Joining, long[] Leaving, bool ReplacesAll, long Expected)
{
    /// <summary>Whether the joining servers get another address than they had at first.</summary>
    public bool Moves { get; init; }

    /// <summary>The <c>group</c> and <c>weight</c> lines of a whole member list.</summary>
    public string[] Hierarchy { get; init; } = [];

    /// <inheritdoc/>
    public override string ToString() =>
        $"{(ReplacesAll ? "all: " : "")}{string.Join(' ', Joining.Select(static joining => $"+{joining.Sid} {joining.Role}"))}"
        + string.Concat(Leaving.Select(static sid => $" -{sid}"));
}
