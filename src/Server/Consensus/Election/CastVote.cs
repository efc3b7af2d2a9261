using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>A received vote.</summary>
/// <param name="State">The sender's state.</param>
/// <param name="Version">The format of the notification. Apache before 3.4.6 sends 0.</param>
internal readonly record struct CastVote(Vote Vote, PeerState State, int Version)
{
    /// <summary>
    /// Whether two votes count toward the same quorum. Servers may have joined the same leader in different rounds and with different zxids
    /// (ZOOKEEPER-1805), so after an election only the leader and the epoch are compared. If exactly one of the votes has notification
    /// version 0, their epochs are not comparable, and only the leader is compared.
    /// </summary>
    public bool Supports(in CastVote other)
    {
        if (State == PeerState.Looking || other.State == PeerState.Looking)
            return Vote == other.Vote;
        if (Vote.Leader != other.Vote.Leader)
            return false;
        return Version > 0 != other.Version > 0 || Vote.PeerEpoch == other.Vote.PeerEpoch;
    }
}
