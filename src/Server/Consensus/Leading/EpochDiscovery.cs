using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Leading;

/// <summary>The leader's side of the discovery phase: chooses the epoch, saves it, and asks each learner to accept it.</summary>
internal sealed class EpochDiscovery(
    PeerContext context, PeerLog log, Membership membership, HistoryGuard guard, VoteFilter votes, LeaderPhase phase, LearnerSet learners,
    LearnerMaster master)
{
    private readonly EpochAgreement _agreement = new(membership, context.Options.Sid, log.Epochs, log.History.Last);

    /// <summary>Whether a quorum has accepted the epoch, so that it can be saved as current.</summary>
    public bool HasPromises => phase.Stage == LeadingStage.GatheringPromises && !log.Epochs.IsSaving && _agreement.IsPromised;

    private int Epoch => master.Epoch;

    /// <summary>Saves the new epoch immediately if the leader alone is a quorum.</summary>
    public void Begin()
    {
        if (_agreement.Epoch > 0)
            SaveAccepted();
    }

    /// <summary>Handles FOLLOWERINFO or OBSERVERINFO.</summary>
    public void Admit(LearnerProgress learner)
    {
        learner.Stage = LearnerStage.AwaitingEpoch;
        if (phase.Stage >= LeadingStage.GatheringPromises)
            ProposeEpoch(learner);
        else if (phase.Stage == LeadingStage.GatheringEpochs && _agreement.Observe(learner.Link.Sid, learner.AcceptedEpoch))
            SaveAccepted();
    }

    /// <summary>Sends LEADERINFO to the waiting learners, now that the accepted epoch is on disk.</summary>
    public void RequestPromises()
    {
        phase.Enter(LeadingStage.GatheringPromises);
        foreach (LearnerProgress learner in learners.ToArray())
            ProposeEpoch(learner);
    }

    /// <summary>Handles ACKEPOCH.</summary>
    /// <returns>False if the learner was dropped because its history is ahead of the leader's.</returns>
    public bool TryTakePromise(LearnerProgress learner, in QuorumPacketView packet)
    {
        learner.Last = packet.Zxid;
        EpochPromise promise = packet.ReadData<EpochPromise>();
        if (phase.Stage == LeadingStage.GatheringPromises
            && _agreement.Promise(learner.Link.Sid, promise, packet.Zxid) == PromiseVerdict.Ahead)
        {
            learners.Drop(learner, LinkCloseReason.Refused,
                Invariant($"its history (epoch {promise.CurrentEpoch}, zxid {packet.Zxid}) is ahead of this leader's"));
            return false;
        }

        learner.Stage = LearnerStage.AwaitingPlan;
        return true;
    }

    public void SaveCurrent()
    {
        InvariantException.Require(_agreement.IsPromised, "An epoch became current before a quorum had accepted it.");
        phase.Enter(LeadingStage.SavingCurrent);
        log.Epochs.Save(log.Epochs.Accepted, Epoch);
    }

    /// <summary>
    /// Sends a pending reconfiguration to a learner that lacks it. A newly added voter may have to lead because it is ahead of this server,
    /// and the learner can vote for that voter only if it has seen the reconfiguration.
    /// </summary>
    public void SharePendingConfiguration(LearnerProgress learner)
    {
        if (phase.HasEnded || phase.Stage != LeadingStage.GatheringPromises
            || learner is not { IsOwn: true, Stage: LearnerStage.AwaitingPlan, Link.IsClosed: false })
        {
            return;
        }

        if (membership.Proposed is not { } proposed || proposed.Version <= learner.Last.Value || proposed.Version > log.History.Last.Value)
            return;

        var writer = new JuteWriter(learner.Link.Output);
        ExtensionPackets.WriteMembers(ref writer, ExtensionPackets.CommittedMembers, membership.Committed);
        ExtensionPackets.WriteMembers(ref writer, ExtensionPackets.ProposedMembers, proposed);
        writer.Flush();
        context.Outbox.MarkDirty(learner.Link);
    }

    /// <summary>Drops a learner whose data conflicts with the leader's, and warns the operator.</summary>
    public void Reject(LearnerProgress learner, string reason)
    {
        context.Report(PeerTraceKind.LearnerRefused, learner.Link.Sid, reason);
        learners.Drop(learner, LinkCloseReason.Refused, reason);
    }

    private void SaveAccepted()
    {
        InvariantException.Require(_agreement.Epoch > log.Epochs.Accepted, "A new epoch must exceed the leader's accepted epoch.");
        master.Epoch = _agreement.Epoch;
        phase.Enter(LeadingStage.SavingAccepted);
        context.Note(PeerTraceKind.EpochProposed, context.Options.Sid, Invariant($"epoch {Epoch}"));
        log.Epochs.PromisedTo = context.Options.Sid;
        log.Epochs.Save(Epoch, log.Epochs.Current);
    }

    private void ProposeEpoch(LearnerProgress learner)
    {
        InvariantException.Require(log.Epochs.Accepted >= Epoch, "An epoch was proposed before the leader had saved it.");
        if (learner.IsOwn)
        {
            LeaderHistory history = new(phase.IsEstablished ? Epoch : 0, log.History.Last, guard.Identity, guard.Gaps);
            IntegrityPackets.Send(context.Outbox, learner.Link, IntegrityPackets.History, QuorumPacketWriter.NoZxid, history.ToBytes());
        }

        if (learner.AcceptedEpoch > Epoch)
            HandleHigherEpoch(learner);
        else
            master.ProposeEpoch(learner, learner.IsOwn ? learner.SharedVersion : LearnerInfo.ApacheVersion);
    }

    /// <summary>
    /// Drops a learner that has accepted a higher epoch than this leader's. If the learner is a voter, the leader also saves that epoch and
    /// steps down, so that the next leader chooses an epoch that the voter can join.
    /// </summary>
    private void HandleHigherEpoch(LearnerProgress learner)
    {
        int accepted = learner.AcceptedEpoch;
        long sid = learner.Link.Sid;

        // A foreign member connects if it has received a notification from before this ensemble had an identity.
        if (votes.IsForeign(sid))
        {
            Reject(learner, "it has the data of another ensemble");
            return;
        }

        // The learner's current epoch is higher too, so a quorum has accepted that epoch. Either the learner is from another ensemble, or
        // this leader is about to be deposed.
        if (phase.IsEstablished && votes.EpochOf(sid) is var current && current > Epoch)
        {
            Reject(learner, Invariant($"it has data of epoch {current}, but this leader has a quorum in epoch {Epoch}"));
            return;
        }

        // Both checks need the learner's vote, which can arrive after its connection. A dropped learner votes again and reconnects.
        bool awaitsVote = phase.IsEstablished && !votes.HasHeard(sid);
        bool mayYield = !awaitsVote && !log.Epochs.IsSaving;
        bool mustYield = mayYield && membership.CommittedQuorum.IsVoter(sid) && log.Epochs.MustYieldTo(sid, accepted);
        learners.Drop(learner, LinkCloseReason.Refused, Invariant($"it has accepted epoch {accepted}, but this leader is in epoch {Epoch}"));
        if (mustYield)
            log.Epochs.Save(accepted, log.Epochs.Current);
    }
}
