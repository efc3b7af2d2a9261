using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>Decides which notifications are answered, and builds the answer.</summary>
internal static class ElectionResponse
{
    /// <summary>
    /// Whether to reply to a notification. Only LOOKING senders get a reply: a non-voter always, and a voter if there is already a leader
    /// or its round is outdated. A non-voting server never corrects a round, because both sides would then reply to each other forever.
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
