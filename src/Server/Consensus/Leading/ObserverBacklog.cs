namespace Coordination.Server.Consensus.Leading;

/// <summary>Limits the total send backlog of all non-voting learners.</summary>
internal sealed class ObserverBacklog(PeerContext context, Membership membership)
{
    private long? _excessSince;

    /// <summary>Whether a non-voting learner's synchronization must wait, because the backlog of all such learners is too large.</summary>
    public bool MustDeferSynchronization(LearnerProgress learner, LearnerSet learners) =>
        !HasVote(learner) && NonVotingBacklog(learners) > context.Options.MaxObserversBytes / 2;

    /// <summary>
    /// Returns the non-voting learner with the largest backlog, if the total backlog of such learners exceeds the limit. The limit is on
    /// the total because any host can open many non-voting connections. Up to four times the limit is tolerated for one tick, because a
    /// single batch of commits can cause such a spike.
    /// </summary>
    public LearnerProgress? FindExcessive(LearnerSet learners)
    {
        long waiting = NonVotingBacklog(learners);
        if (waiting <= context.Options.MaxObserversBytes)
        {
            _excessSince = null;
            return null;
        }

        _excessSince ??= context.Now;
        if (waiting <= context.Options.MaxObserversBytes * 4 && context.Now - _excessSince < context.Options.Tick)
            return null;

        LearnerProgress? slowest = null;
        foreach (LearnerProgress learner in learners)
        {
            if (!HasVote(learner) && (slowest is null || learner.WaitingBytes > slowest.WaitingBytes))
                slowest = learner;
        }

        return slowest;
    }

    private long NonVotingBacklog(LearnerSet learners)
    {
        long all = 0;
        foreach (LearnerProgress learner in learners)
            all += HasVote(learner) ? 0 : learner.WaitingBytes;
        return all;
    }

    private bool HasVote(LearnerProgress learner) => !learner.IsObserver && membership.IsVoter(learner.Link.Sid);
}
