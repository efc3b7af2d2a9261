using Coordination.Server.Consensus.Leading;

namespace Coordination.Server.Consensus;

/// <summary>
/// Limits the memory that a slow member's backlog uses, both on the leader and on that member. Lag is the size of the committed entries in
/// the backlog. A slow follower that the quorum needs does not have to be disconnected: commits wait for it, so its lag stops growing, and
/// the limit on in-flight writes slows the clients.
/// </summary>
internal static class ReplicationLag
{
    /// <summary>This is below the size of unwritten entries at which a server stops reading from its clients.</summary>
    private const long MaxDiskBacklog = 64 << 20;

    /// <summary>If the followers' total lag exceeds the limit, returns the most lagging follower that the quorum does not need.</summary>
    public static LearnerProgress? FindFollowerToDrop(ZabOptions options, History history, Membership membership, LearnerSet learners)
    {
        long limit = LimitOf(options);
        if (TotalLag(membership, learners, uncommitted: 0) <= limit)
            return null;

        long uncommitted = history.BytesAfter(history.Committed);
        if (TotalLag(membership, learners, uncommitted) <= limit)
            return null;

        LearnerProgress? slowest = null;
        long largest = 0;
        foreach (LearnerProgress learner in learners)
        {
            long lag = LagOf(membership, learner, uncommitted);
            if (lag > largest && HasQuorumWithout(learners, learner))
                (slowest, largest) = (learner, lag);
        }

        return slowest;
    }

    /// <summary>
    /// Whether a learner should stop reading from its leader until its own disk has caught up. The lag then builds up on the leader, which
    /// disconnects the learner if necessary.
    /// </summary>
    /// <param name="link">The link to the leader.</param>
    public static bool IsDiskBehind(PeerContext context, PeerLog log, PeerLink link)
    {
        History history = log.History;
        long pending = link.Pending?.Bytes ?? 0;
        if (history.Bytes + pending <= LimitOf(context.Options) || log.IsDiskIdle)
            return false;

        // A learner that is still synchronizing logs only committed entries, so there are no uncommitted bytes to subtract.
        long uncommitted = context.Status.IsEstablished ? history.BytesAfter(history.Committed) : 0;
        return pending + history.BytesAfter(history.Persisted) - uncommitted > LimitOf(context.Options);
    }

    /// <summary>Whether a member is so far ahead of its own disk that its clients may have to wait for it.</summary>
    public static bool IsDiskBacklogFull(ZabOptions options, History history) =>
        history.BytesAheadOfDisk > Math.Min(LimitOf(options), MaxDiskBacklog);

    /// <summary>The lag limit is a quarter of a link's backlog limit. The rest is reserved for uncommitted writes.</summary>
    private static long LimitOf(ZabOptions options) => options.MaxBacklogBytes / 4;

    private static long TotalLag(Membership membership, LearnerSet learners, long uncommitted)
    {
        long total = 0;
        foreach (LearnerProgress learner in learners)
            total += LagOf(membership, learner, uncommitted);
        return total;
    }

    /// <summary>A follower's lag in bytes. Non-voting learners are limited by <see cref="ObserverBacklog"/> instead.</summary>
    private static long LagOf(Membership membership, LearnerProgress learner, long uncommitted)
    {
        long lag = learner.Link.Output.Length + (long)learner.Link.Unsent - uncommitted;
        return lag > 0 && !learner.IsObserver && membership.IsVoter(learner.Link.Sid) ? lag : 0;
    }

    private static bool HasQuorumWithout(LearnerSet learners, LearnerProgress without) =>
        learners.FormQuorum(learner => learner != without && learner.Stage == LearnerStage.Active);
}
