using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>Decides which notifications are answered, and builds the answer.</summary>
internal static class ElectionResponse
{
    /// <summary>
    /// Whether to reply to a notification. Only a LOOKING sender gets a reply. A non-voter always gets one. A voter gets one if this server
    /// already has a leader, or if the voter is in an older round. A server that cannot vote does not reply to an older round, because the
    /// two servers would then reply to each other forever.
    /// </summary>
    public static bool IsRequired(LeaderElection mine, long sender, in ElectionNotification notification)
    {
        if (notification.State != PeerState.Looking)
            return false;
        if (!mine.Electorate.IsVoter(sender) || mine.State != PeerState.Looking)
            return true;
        return mine.HasVote && mine.Outcome is null && notification.Round < mine.Round;
    }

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
