using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>Counts acknowledgements and finds the highest zxid that a quorum has fsynced, also during a reconfiguration.</summary>
internal sealed class CommitTracker(long me, History history, Epochs epochs, Membership membership, LearnerSet learners)
{
    private readonly JointMatchIndex _acknowledged = new(membership);

    /// <summary>The zxid of this leader's uncommitted reconfiguration, or zero.</summary>
    public Zxid ReconfigurationZxid { get; set; }

    /// <summary>The highest zxid that can be committed. It stops at a reconfiguration, because later entries need the new quorum.</summary>
    public Zxid QuorumZxid
    {
        get
        {
            if (ReconfigurationZxid == Zxid.Zero)
                return new Zxid(_acknowledged.Reached);

            // Entries before the reconfiguration need only the old quorum.
            Zxid byOld = new(_acknowledged.ReachedByCommitted);
            if (byOld < ReconfigurationZxid)
                return byOld;
            return _acknowledged.Reached >= ReconfigurationZxid.Value
                ? ReconfigurationZxid
                : history.Floor(new Zxid(ReconfigurationZxid.Value - 1));
        }
    }

    /// <summary>Whether a quorum has fsynced an entry. A reconfiguration needs the new quorum too.</summary>
    public bool IsDurable(Zxid zxid) => _acknowledged.HasReached(membership.CommittedQuorum, zxid.Value)
        && (zxid != ReconfigurationZxid || _acknowledged.HasReached(membership.ProposedQuorum!, zxid.Value));

    public void AcknowledgeOwn(Zxid persisted)
    {
        InvariantException.Require(persisted <= history.Persisted, "The leader counted an entry before its own fsync.");
        _acknowledged.Set(me, persisted.Value);
    }

    /// <summary>Handles the acknowledgement of NEWLEADER, which covers everything that was sent before it.</summary>
    public void AcknowledgeHistory(LearnerProgress learner)
    {
        learner.Acknowledged = learner.SentTo;
        if (!learner.IsObserver)
            _acknowledged.Set(learner.Link.Sid, learner.SentTo.Value);
    }

    /// <summary>Handles an ACK. The ACK of UPTODATE and the ACKs of entries sent before NEWLEADER are ignored.</summary>
    public void Acknowledge(LearnerProgress learner, Zxid zxid, long now)
    {
        if (learner.IsObserver || zxid.Counter == 0 || zxid <= learner.Acknowledged || zxid > history.Last)
            return;

        // Ignore an ACK for a zxid of an earlier epoch that is not in this history, because such a zxid must not be committed.
        if (zxid.Epoch < epochs.Current && zxid > history.Committed && !history.Contains(zxid))
            return;

        learner.Acknowledged = zxid;
        learner.Timer.Reach(zxid, history.Last, now);
        _acknowledged.Set(learner.Link.Sid, zxid.Value);
    }

    /// <summary>Discards the acknowledgements of a server that has reconnected, because synchronization may truncate its log.</summary>
    public void Forget(long sid) => _acknowledged.Set(sid, long.MinValue);

    public void Reconfigure() => _acknowledged.Reconfigure(membership);

    /// <summary>Whether this server remains a voter, at the same addresses, in a configuration.</summary>
    public bool CanLeadUnder(QuorumConfiguration next) =>
        next.Find(me) is { IsParticipant: true } mine
        && membership.Committed.Find(me) is { } present && mine.Addresses.SequenceEqual(present.Addresses);

    /// <summary>
    /// Chooses the leader for the proposed configuration. If this server cannot stay the leader, it picks a voter that has acknowledged the
    /// reconfiguration, preferring free disk space and then the highest acknowledged zxid.
    /// </summary>
    public long DesignateLeader()
    {
        QuorumConfiguration next = membership.Proposed!;
        if (CanLeadUnder(next))
            return me;

        LearnerProgress? best = null;
        foreach (LearnerProgress learner in learners)
        {
            if (learner is { Stage: LearnerStage.Active, IsObserver: false } && next.WeightOf(learner.Link.Sid) > 0
                && learner.Acknowledged >= ReconfigurationZxid && (best is null || IsBetter(learner, best)))
            {
                best = learner;
            }
        }

        return best?.Link.Sid ?? me;
    }

    private static bool IsBetter(LearnerProgress learner, LearnerProgress than) =>
        learner.HasFullDisk == than.HasFullDisk ? learner.Acknowledged > than.Acknowledged : than.HasFullDisk;
}
