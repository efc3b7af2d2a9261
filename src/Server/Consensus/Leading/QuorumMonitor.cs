using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Leading;

/// <summary>Detects that a leader has lost its quorum, from its connections and from the election notifications of other voters.</summary>
internal sealed class QuorumMonitor(
    PeerContext context, Membership membership, LeaderElection election, LeaderPhase phase, LearnerSet learners)
{
    private readonly SortedSet<long> _defected = [];

    // When each unconnected voter was first seen looking for a leader.
    private readonly Dictionary<long, long> _lookingSince = [];
    private long _quorumSeenAt;

    /// <summary>Whether the leader and its synchronized followers form a quorum.</summary>
    public bool HasQuorum => learners.FormQuorum(static learner => learner.Stage >= LearnerStage.Synchronized);

    /// <summary>Checks the connections of an established leader.</summary>
    /// <returns>Whether they have not formed a quorum for a tick.</returns>
    public bool HasTimedOut()
    {
        if (HasQuorum)
            _quorumSeenAt = context.Now;
        return context.Now - Math.Max(_quorumSeenAt, phase.Since) >= context.Options.Tick;
    }

    public bool IsMissing(long voter) =>
        voter != context.Options.Sid && learners.Find(voter) is not { Stage: >= LearnerStage.Synchronized };

    public bool HasDefected(long voter) => _defected.Contains(voter);

    public void Connected(long sid)
    {
        _defected.Remove(sid);
        _lookingSince.Remove(sid);
    }

    /// <summary>
    /// Handles a notification. An unconnected voter will not follow if it is in a later election or supports a better candidate. If the
    /// other voters are no quorum, waiting for a timeout is pointless (ZOOKEEPER-3109).
    /// </summary>
    /// <returns>Whether this notification shows that no quorum will follow.</returns>
    public bool RulesOutQuorum(long sid, in ElectionNotification notification)
    {
        if (!membership.IsVoter(sid) || learners.Find(sid) is not null)
            return false;

        bool isElecting = notification.State == PeerState.Looking && (notification.Round > election.Round || IsLookingTooLong(sid));
        if (!isElecting && !SupportsBetterCandidate(notification))
            return false;

        _defected.Add(sid);
        return !membership.IsQuorum(MayFollow);
    }

    private bool SupportsBetterCandidate(in ElectionNotification notification)
    {
        Vote vote = new(notification.Leader, notification.Zxid, notification.PeerEpoch, notification.Round);
        return !phase.IsEstablished && vote.Round >= election.Round && vote.Leader != context.Options.Sid
            && election.Electorate.MayLead(vote.Leader) && vote.IsBetterThan(election.Current);
    }

    /// <summary>A prospective leader expects no unreachable voter to connect. An established leader relies on its pings instead.</summary>
    private bool MayFollow(long voter) =>
        !_defected.Contains(voter) && (phase.IsEstablished || learners.Find(voter) is not null || election.MayBeReached(voter));

    /// <summary>
    /// A voter in the same or an earlier round may still be counting votes. If it keeps looking for a tick beyond the final wait, it has
    /// restarted its rounds, and it cannot join until a quorum follows.
    /// </summary>
    private bool IsLookingTooLong(long sid)
    {
        _lookingSince.TryAdd(sid, context.Now);
        return !phase.IsEstablished && context.Now - _lookingSince[sid] >= election.FinalWait + context.Options.Tick;
    }
}
