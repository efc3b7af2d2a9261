using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>A vote for a candidate.</summary>
/// <param name="Leader">The candidate's id, or <see cref="NoCandidate"/>.</param>
/// <param name="Zxid">The candidate's last zxid.</param>
/// <param name="PeerEpoch">The candidate's current epoch. Once the candidate is an established leader, the epoch that it leads.</param>
internal readonly record struct Vote(long Leader, Zxid Zxid, long PeerEpoch, long Round)
{
    /// <summary>The candidate id in a vote that names no candidate, such as an observer's vote.</summary>
    public const long NoCandidate = ElectionNotification.NoVote;

    /// <summary>The zxid that a server reports if it may have lost history. Votes with this zxid do not count.</summary>
    public static readonly Zxid Untrusted = new(-1);

    /// <summary>Compares candidates by epoch, then by zxid, and then by id.</summary>
    public bool IsBetterThan(in Vote other)
    {
        if (PeerEpoch != other.PeerEpoch)
            return PeerEpoch > other.PeerEpoch;
        return Zxid != other.Zxid ? Zxid > other.Zxid : Leader > other.Leader;
    }

    public bool EqualsIgnoringRound(in Vote other) => Leader == other.Leader && Zxid == other.Zxid && PeerEpoch == other.PeerEpoch;

    public override string ToString() => Invariant($"{(Leader == NoCandidate ? "none" : Leader)} ({Zxid}, epoch {PeerEpoch}) in round {Round}");
}
