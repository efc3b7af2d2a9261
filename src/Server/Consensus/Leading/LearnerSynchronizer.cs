using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Leading;

/// <summary>The leader's side of the synchronization phase: decides when each learner gets the history, and when it gets UPTODATE.</summary>
internal sealed class LearnerSynchronizer(
    PeerContext context, History history, LeaderPhase phase, LearnerSet learners, LearnerMaster master, Broadcaster broadcaster,
    DiskPolicy disks, DigestAudit audit)
{
    private QuorumTally _newLeaderAcks;

    /// <summary>Whether a quorum has acknowledged NEWLEADER, so that the leader can be established.</summary>
    public bool HasQuorum => phase.Stage == LeadingStage.Synchronizing && _newLeaderAcks.IsDecided;

    /// <summary>
    /// The last entry to send before NEWLEADER. Until a quorum has acknowledged NEWLEADER, the leader sends its whole history, which that
    /// quorum then commits. Afterward it sends only committed entries.
    /// </summary>
    private Zxid Target => phase.IsEstablished ? history.Committed : history.Last;

    public void Begin(QuorumTally emptyTally)
    {
        _newLeaderAcks = emptyTally;
        _newLeaderAcks.Add(context.Options.Sid);
        foreach (LearnerProgress learner in learners.ToArray())
        {
            if (learner.Stage == LearnerStage.AwaitingPlan)
                Plan(learner);
        }
    }

    /// <summary>Starts a DIFF, TRUNC or SNAP, or leaves the learner waiting for <see cref="PlanWaiting"/>.</summary>
    public void Plan(LearnerProgress learner, LocatedHistory? files = null)
    {
        InvariantException.Require(phase.Stage >= LeadingStage.Synchronizing, "A learner was synchronized before discovery had ended.");
        learner.Stage = LearnerStage.AwaitingPlan;
        if ((learner.HasFullDisk && disks.DefersSynchronization(learner)) || master.Backlog.MustDeferSynchronization(learner, learners))
            return;
        if (!master.TryPlan(learner, Target, files))
            PlanAfterEmptyEntry(learner);
    }

    public void PlanWaiting()
    {
        // Iterate backward, because Plan can remove a learner from the list.
        for (int i = learners.Count - 1; i >= 0; i--)
        {
            if (learners[i].Stage == LearnerStage.AwaitingPlan)
                Plan(learners[i]);
        }
    }

    /// <summary>Continues synchronizing a learner after a snapshot or entries from the log files were sent to it.</summary>
    public void Continue(LearnerProgress learner, Zxid sentTo)
    {
        learner.LastReceivedAt = context.Now;
        learner.SentTo = sentTo;
        master.Continue(learner, Target);
    }

    /// <summary>
    /// Handles the acknowledgement of NEWLEADER. The member lists decide whether it counts, not the kind of connection: an observer that a
    /// pending reconfiguration promotes has fsynced the same history and epoch as a follower, and reconnects as one only after the commit.
    /// </summary>
    public void Acknowledge(LearnerProgress learner)
    {
        learner.Stage = LearnerStage.Synchronized;
        if (phase.IsEstablished)
            ActivateSynchronized();
        else
            _newLeaderAcks.Add(learner.Link.Sid);
    }

    /// <summary>Resumes synchronizing the learners that were waiting for a commit.</summary>
    public void Resume()
    {
        ActivateSynchronized();
        PlanWaiting();
    }

    /// <summary>
    /// Proposes a no-op entry, so that the leader's history ends after the learner's (see <see cref="SyncPlan.NeedsEmptyEntry"/>). An
    /// established leader tries to synchronize the learner again when that entry is committed.
    /// </summary>
    private void PlanAfterEmptyEntry(LearnerProgress learner)
    {
        // The learner has entries of this leader's epoch that the leader never proposed. That is a protocol violation, and one empty entry
        // would not be enough to make the leader's history the longer one.
        if (learner.Last > master.LastProposed)
        {
            learners.Drop(learner, LinkCloseReason.Violation,
                $"its history ends at {learner.Last}, after this leader's last proposal {master.LastProposed}");
            return;
        }

        if (history.Last <= learner.Last)
            broadcaster.ProposeEmptyEntry();
        if (!phase.IsEstablished)
            Plan(learner);
    }

    /// <summary>Sends UPTODATE to each synchronized learner, but only once every entry sent to it before NEWLEADER is committed.</summary>
    private void ActivateSynchronized()
    {
        InvariantException.Require(phase.IsEstablished, "Only an established leader can send UPTODATE.");
        foreach (LearnerProgress learner in learners)
        {
            if (learner.Stage != LearnerStage.Synchronized || learner.SentTo > history.Committed)
                continue;

            master.Activate(learner);
            audit.Joined(learner);
            if (!learner.IsObserver && history.Last > learner.SentTo)
                learner.Timer.Begin(history.Last, context.Now);
        }
    }
}
