using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>Decides which notifications are answered, and builds the answer.</summary>
internal static class ElectionResponse
{
    /// <summary>
    /// Whether a looking sender gets an answer. A non-voter always does. A voter is told of an existing leader, or that its round is
    /// outdated. A server without a vote does not correct rounds, because the two would answer each other forever.
    /// </summary>
    public static bool IsRequired(LeaderElection mine, long sender, in ElectionNotification notification)
    {
        if (notification.State != PeerState.Looking)
            return false;
        if (!mine.Electorate.IsVoter(sender) || mine.State != PeerState.Looking)
            return true;
        return mine.HasVote && mine.Outcome is null && notification.Round < mine.Round;
    }

    /// <summary>Builds this server's notification for a receiver.</summary>
    public static ElectionNotification To(LeaderElection mine, long receiver) => new(
        mine.State,
        mine.Current.Leader,
        mine.Current.Zxid,
        mine.Electorate.IsVoter(receiver) ? mine.Current.Round : mine.Round,
        mine.Current.PeerEpoch,
        ElectionNotification.CurrentVersion,
        mine.Electorate.Text)
    {
        HeartbeatTimeout = mine.HeartbeatTimeout,
    };
}
