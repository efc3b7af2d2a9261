using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// The leader's queue of <c>sync</c> requests. A request waits until a quorum has answered a ping that was sent after the request arrived,
/// and until all earlier proposals are committed. A request never becomes ready before an older one.
/// </summary>
internal sealed class QuorumSyncs
{
    private readonly Queue<Waiting> _waiting = new();
    private long _round;

    /// <summary>Whether a request waits for a ping round that has not been sent.</summary>
    public bool NeedsRound { get; private set; }

    public int Count => _waiting.Count;

    /// <summary>Queues a <c>sync</c> request for the next ping round.</summary>
    /// <param name="learner">The learner that forwarded the request, or null for a client of the leader.</param>
    /// <param name="after">The last proposal before the request.</param>
    public void Add(LearnerProgress? learner, Zxid after)
    {
        _waiting.Enqueue(new Waiting(learner, after, _round + 1));
        if (learner is not null)
            learner.WaitingSyncs++;
        NeedsRound = true;
    }

    public long BeginRound()
    {
        NeedsRound = false;
        return ++_round;
    }

    /// <summary>Dequeues the oldest request if a quorum has answered its ping round and all earlier proposals are committed.</summary>
    /// <param name="answered">The latest round that a quorum has answered.</param>
    /// <param name="committed">The last commit that was sent to the learners.</param>
    /// <param name="learner">The learner that forwarded the request, or null for a client of the leader.</param>
    public bool TryTake(long answered, Zxid committed, out LearnerProgress? learner)
    {
        learner = null;
        if (!_waiting.TryPeek(out Waiting first) || first.Round > answered || first.After > committed)
            return false;

        _waiting.Dequeue();
        learner = first.Learner;
        if (learner is not null)
            learner.WaitingSyncs--;
        return true;
    }

    private readonly record struct Waiting(LearnerProgress? Learner, Zxid After, long Round);
}
