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

    /// <summary>Whether an established leader's synchronized followers have failed to form a quorum for a whole tick.</summary>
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
    /// Whether a notification shows that no quorum will follow this leader. An unconnected voter will not follow if it is in a later
    /// election or supports a better candidate. If the remaining voters cannot form a quorum, there is no point in waiting for a timeout
    /// (ZOOKEEPER-3109).
    /// </summary>
    public bool RulesOutQuorum(long sid, in ElectionNotification notification)
    {
        if (!membership.IsVoter(sid) || learners.Find(sid) is not null)
            return false;

        // An observer that is being promoted starts a new round for each observer master that it tries before this leader.
        if (context.Options.HasObserverMasters && membership.Committed.Find(sid) is { IsParticipant: false })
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

    /// <summary>
    /// Whether a voter may still follow this leader. An unreachable voter is ruled out only until the leader is established. After that,
    /// the ping timeouts detect such voters.
    /// </summary>
    private bool MayFollow(long voter) =>
        !_defected.Contains(voter) && (phase.IsEstablished || learners.Find(voter) is not null || election.MayBeReached(voter));

    /// <summary>
    /// Whether a voter has been LOOKING for too long to be finishing the election that chose this leader: one tick longer than
    /// <see cref="LeaderElection.FinalWait"/>. Such a voter must have restarted its election round numbers, and cannot join this leader
    /// until a quorum already follows the leader.
    /// </summary>
    private bool IsLookingTooLong(long sid)
    {
        _lookingSince.TryAdd(sid, context.Now);
        return !phase.IsEstablished && context.Now - _lookingSince[sid] >= election.FinalWait + context.Options.Tick;
    }
}
