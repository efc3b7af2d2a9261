using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>The learners of a leader or an observer master, in order of arrival and at most one per server id.</summary>
internal sealed class LearnerSet(PeerContext context, Membership membership)
{
    private readonly List<LearnerProgress> _learners = [];

    /// <summary>Raised after a learner was dropped or has disconnected.</summary>
    public Action? Removed { get; set; }

    public IReadOnlyList<LearnerProgress> All => _learners;

    public int Count => _learners.Count;

    public LearnerProgress this[int index] => _learners[index];

    public List<LearnerProgress>.Enumerator GetEnumerator() => _learners.GetEnumerator();

    /// <summary>Copies the set, for a loop that may drop learners.</summary>
    public LearnerProgress[] ToArray() => [.. _learners];

    public bool Exists(Predicate<LearnerProgress> condition) => _learners.Exists(condition);

    /// <summary>Returns the learner on a link, or null if it is not in the set.</summary>
    public LearnerProgress? Find(PeerLink link) => link.Learner is { } learner && _learners.Contains(learner) ? learner : null;

    public LearnerProgress? Find(long sid)
    {
        foreach (LearnerProgress learner in _learners)
        {
            if (learner.Link.Sid == sid)
                return learner;
        }

        return null;
    }

    public void Add(LearnerProgress learner)
    {
        InvariantException.Require(Find(learner.Link.Sid) is null, "Two learners have the same server id.");
        learner.LastReceivedAt = context.Now;
        _learners.Add(learner);
    }

    /// <summary>Forgets a learner whose link is closed.</summary>
    /// <returns>False if the link belongs to no learner in the set.</returns>
    public bool Remove(PeerLink link)
    {
        if (link.Learner is not { } learner || !_learners.Remove(learner))
            return false;

        Removed?.Invoke();
        context.Events.LearnerLost(link);
        return true;
    }

    public void Drop(LearnerProgress learner, LinkCloseReason reason, string detail)
    {
        context.Close(learner.Link, reason, detail);
        Remove(learner.Link);
    }

    public void DropPrevious(long sid)
    {
        if (Find(sid) is { } previous)
            Drop(previous, LinkCloseReason.Refused, "the same server opened a new connection");
    }

    public void Close()
    {
        foreach (LearnerProgress learner in _learners)
            context.Close(learner.Link, LinkCloseReason.RoleChanged);
        _learners.Clear();
    }

    /// <summary>
    /// Whether the followers that meet a condition form a quorum of the committed configuration, and of any proposed one.
    /// </summary>
    public bool FormQuorum(Predicate<LearnerProgress> condition, bool withLeader = true) =>
        FormQuorum(membership.NewTally(), condition, withLeader);

    /// <summary>
    /// Whether the leader and its active followers form a quorum of a proposed configuration. A member that has just become an observer
    /// does not count, even if it is still connected as a follower, because it is about to reconnect.
    /// </summary>
    public bool FormQuorumOf(QuorumConfiguration configuration) => FormQuorum(
        new QuorumTally(Quorum.Of(configuration)),
        learner => learner.Stage == LearnerStage.Active && membership.Committed.Find(learner.Link.Sid) is not { IsParticipant: false },
        withLeader: true);

    /// <summary>Tells the active Coordination learners to follow a successor without an election.</summary>
    public void AnnounceSuccessor(long successor)
    {
        foreach (LearnerProgress learner in _learners)
        {
            if (learner is not { IsOwn: true, Stage: LearnerStage.Active })
                continue;
            var writer = new JuteWriter(learner.Link.Output);
            ExtensionPackets.WriteTransfer(ref writer, successor);
            writer.Flush();
        }
    }

    private bool FormQuorum(QuorumTally tally, Predicate<LearnerProgress> condition, bool withLeader)
    {
        if (withLeader)
            tally.Add(context.Options.Sid);
        foreach (LearnerProgress learner in _learners)
        {
            if (!learner.IsObserver && condition(learner))
                tally.Add(learner.Link.Sid);
        }

        return tally.IsDecided;
    }
}
