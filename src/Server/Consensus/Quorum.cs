using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>
/// Decides which sets of voters form a quorum. A quorum holds more than half of the weight in more than half of the groups, ignoring groups
/// of weight 0. A simple majority is one group with equal weights. Any two quorums intersect. Instances are immutable, and queries do not
/// allocate.
/// </summary>
internal sealed class Quorum
{
    /// <summary>The maximum number of voters, which is the range of server ids that Apache documents.</summary>
    public const int MaxVoters = 255;

    private readonly long[] _ids;
    private readonly long[] _weights;
    private readonly Group[] _groups;

    private Quorum(long[] ids, long[] weights, Group[] groups)
    {
        _ids = ids;
        _weights = weights;
        _groups = groups;
    }

    /// <summary>The voters' ids in ascending order.</summary>
    public ReadOnlySpan<long> Voters => _ids;

    /// <summary>Creates the quorum rule of a configuration.</summary>
    /// <exception cref="QuorumConfigurationException">It has more than <see cref="MaxVoters"/> voters.</exception>
    public static Quorum Of(QuorumConfiguration configuration)
    {
        long[] ids = [.. configuration.Members.Where(member => member.IsParticipant).Select(member => member.Id)];
        if (ids.Length > MaxVoters)
            throw new QuorumConfigurationException(0,
                $"The ensemble has {ids.Length} participants, but at most {MaxVoters} are supported.");
        if (!configuration.IsHierarchical)
            return MajorityOf(ids);

        long[] weights = [.. ids.Select(configuration.WeightOf)];
        return new Quorum(
            ids,
            weights,
            [.. configuration.Groups.Where(static group => group.Weight > 0).Select(group => new Group(SetOf(group.Members, ids), group.Weight))]);
    }

    /// <summary>Creates a simple majority of at most <see cref="MaxVoters"/> distinct ids.</summary>
    public static Quorum MajorityOf(IEnumerable<long> voters)
    {
        long[] ids = [.. voters.Order()];
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ids.Length, MaxVoters, nameof(voters));
        long[] weights = new long[ids.Length];
        weights.AsSpan().Fill(1);
        return new Quorum(ids, weights, [new Group(SetOf(ids, ids), ids.Length)]);
    }

    /// <summary>Whether a quorum is possible at all, which requires a voter with nonzero weight.</summary>
    public bool CanDecide => IsHeldBy(VoterSet.All);

    public bool IsVoter(long id) => Array.BinarySearch(_ids, id) >= 0;

    /// <summary>A server's weight, or 0 for a non-voter. A voter of weight 0 cannot lead.</summary>
    public long WeightOf(long id)
    {
        int index = Array.BinarySearch(_ids, id);
        return index < 0 ? 0 : _weights[index];
    }

    /// <summary>The set that contains one voter, or the empty set for a non-voter.</summary>
    public VoterSet Only(long id)
    {
        int index = Array.BinarySearch(_ids, id);
        return index < 0 ? default : VoterSet.Of(index);
    }

    public bool IsHeldBy(VoterSet voters)
    {
        int held = 0;
        foreach (Group group in _groups)
        {
            if (WeightIn(voters.Intersect(group.Voters)) > group.Weight / 2)
                held++;
        }

        return held > _groups.Length / 2;
    }

    /// <summary>The highest zxid that a quorum has reached, or <see cref="Zxid.Zero"/>.</summary>
    /// <param name="reached">Each voter's zxid, in the order of <see cref="Voters"/>.</param>
    public Zxid HighestHeld(ReadOnlySpan<Zxid> reached)
    {
        Zxid highest = Zxid.Zero;
        foreach (Zxid candidate in reached)
        {
            if (candidate > highest && IsHeldBy(AtLeast(reached, candidate)))
                highest = candidate;
        }

        return highest;
    }

    private static VoterSet AtLeast(ReadOnlySpan<Zxid> reached, Zxid zxid)
    {
        VoterSet set = default;
        for (int i = 0; i < reached.Length; i++)
        {
            if (reached[i] >= zxid)
                set = set.Union(VoterSet.Of(i));
        }

        return set;
    }

    private static VoterSet SetOf(IReadOnlyList<long> members, long[] ids)
    {
        VoterSet set = default;
        foreach (long member in members)
        {
            int index = Array.BinarySearch(ids, member);
            if (index >= 0)
                set = set.Union(VoterSet.Of(index));
        }

        return set;
    }

    private long WeightIn(VoterSet voters) => WeightIn(voters.Low, first: 0) + WeightIn(voters.High, first: VoterSet.PartSize);

    private long WeightIn(UInt128 bits, int first)
    {
        long weight = 0;
        for (; bits != UInt128.Zero; bits &= bits - UInt128.One)
            weight += _weights[first + (int)UInt128.TrailingZeroCount(bits)];
        return weight;
    }

    /// <summary>A group of a hierarchical quorum. Its weight includes that of its non-voting members.</summary>
    private readonly record struct Group(VoterSet Voters, long Weight);
}
