using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>A vote for a candidate.</summary>
/// <param name="Leader">The candidate's id, or <see cref="NoCandidate"/>.</param>
/// <param name="Zxid">The end of the candidate's history.</param>
/// <param name="PeerEpoch">The candidate's current epoch, and later the epoch that it leads.</param>
internal readonly record struct Vote(long Leader, Zxid Zxid, long PeerEpoch, long Round)
{
    /// <summary>The candidate of a server that cannot lead, such as an observer.</summary>
    public const long NoCandidate = ElectionNotification.NoVote;

    /// <summary>The zxid of a server whose history may have been lost. Votes with it do not count.</summary>
    public static readonly Zxid Untrusted = new(-1);

    /// <summary>Compares candidates by epoch, then by zxid, and then by id.</summary>
    public bool IsBetterThan(in Vote other)
    {
        if (PeerEpoch != other.PeerEpoch)
            return PeerEpoch > other.PeerEpoch;
        return Zxid != other.Zxid ? Zxid > other.Zxid : Leader > other.Leader;
    }

    /// <summary>Whether two votes are equal apart from their rounds.</summary>
    public bool EqualsIgnoringRound(in Vote other) => Leader == other.Leader && Zxid == other.Zxid && PeerEpoch == other.PeerEpoch;

    public override string ToString() => $"{(Leader == NoCandidate ? "none" : Leader)} ({Zxid}, epoch {PeerEpoch}) in round {Round}";
}
