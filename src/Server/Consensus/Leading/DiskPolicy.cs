using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>Decides what a leader does about nearly full disks, and times the leader's own disk.</summary>
/// <remarks>
/// While the members with free space form a quorum, one of them leads and the others pause. Otherwise all members reject writes, and keep
/// their disk reserve for sessions. If a member that may have free space is only disconnected, writes can use a limited part of the reserve
/// for as long as a restart takes.
/// </remarks>
internal sealed class DiskPolicy(
    PeerContext context, History history, Membership membership, FullDisks disks, LeaderPhase phase, LearnerSet learners,
    LearnerMaster master)
{
    private readonly EntryTimer _ownWrite = new();

    /// <summary>Whether all members reject clients' writes.</summary>
    public bool RefusesWrites { get; private set; }

    /// <summary>The timed write to the leader's disk, and for how many milliseconds it has been pending.</summary>
    public (Zxid Entry, long Age) PendingWrite => (_ownWrite.Entry, _ownWrite.Age(context.Now));

    private bool IsDiskFull => disks.Contains(context.Options.Sid);

    /// <summary>Whether the stage began so recently that more followers may be about to reach it.</summary>
    private bool IsSettling => context.Now < phase.Since + context.Options.Tick;

    public void Proposed(Zxid zxid, int bytes)
    {
        _ownWrite.Begin(zxid, context.Now);
        if (disks.NoQuorumWithSpaceSince is null)
            return;

        disks.Used += bytes;
        RefusesWrites |= disks.Used >= context.Options.MaxBytesOfReserve;
    }

    public void Persisted() => _ownWrite.Reach(history.Persisted, history.Last, context.Now);

    /// <summary>Applies the policy after a disk or a connection may have changed.</summary>
    /// <param name="hasSuccessor">
    /// Whether a follower with free space can take over without an election. An election could choose this server again and again.
    /// </param>
    /// <returns>Whether the leader should transfer leadership.</returns>
    public bool Apply(bool hasSuccessor)
    {
        bool canSpare = CanSpareFullDisks();
        bool transfers = IsDiskFull && canSpare && hasSuccessor;
        if (!canSpare)
            disks.NoQuorumWithSpaceSince ??= context.Now;
        else if (HasQuorumWithSpace(LearnerStage.Active))
            disks.NoQuorumWithSpaceSince = null;
        RefusesWrites = canSpare ? IsDiskFull && !transfers && !IsSettling : !MayUseReserve();
        foreach (LearnerProgress learner in learners)
            master.SendDiskPolicy(learner, RefusesWrites, pausesFullDisks: canSpare && !transfers);
        return transfers;
    }

    /// <summary>
    /// Decides whether a learner with a full disk gets no history for now. An established leader that has a quorum without the learner tells
    /// it to pause. A prospective leader that expects such a quorum lets it wait for up to a tick.
    /// </summary>
    public bool DefersSynchronization(LearnerProgress learner)
    {
        if (!phase.IsEstablished)
            return IsSettling && HasQuorumWithSpace(LearnerStage.AwaitingEpoch);
        if (!phase.MayPropose || IsDiskFull || !CanSpareFullDisks())
            return false;

        master.Write(learner, ExtensionPackets.SuspendLearner, QuorumPacketWriter.NoZxid);
        learners.Drop(learner, LinkCloseReason.Refused, "its disk is nearly full, and the other members form a quorum without it");
        return true;
    }

    private bool CanSpareFullDisks() =>
        (!IsDiskFull && !learners.Exists(static learner => learner.HasFullDisk)) || HasQuorumWithSpace(LearnerStage.Active);

    private bool HasQuorumWithSpace(LearnerStage from) =>
        learners.FormQuorum(learner => !learner.HasFullDisk && learner.Stage >= from, withLeader: !IsDiskFull);

    /// <summary>Whether the shortage is recent, has used little of the reserve, and would end if the disconnected voters returned.</summary>
    private bool MayUseReserve() =>
        context.Now < disks.NoQuorumWithSpaceSince + context.Options.InitMilliseconds && disks.Used < context.Options.MaxBytesOfReserve
        && membership.IsQuorum(voter => !disks.Contains(voter));
}
