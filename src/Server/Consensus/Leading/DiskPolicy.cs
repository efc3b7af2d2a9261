using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>Decides how a leader handles members with nearly full disks, and times the writes to the leader's own disk.</summary>
/// <remarks>
/// If the members with free space form a quorum, one of them leads and the full members pause. Otherwise all members reject writes, and
/// keep their reserved disk space for opening and closing sessions. There is one exception: if disconnected members could complete a quorum
/// with free space, writes may use a limited part of the reserved space for about as long as a restart takes.
/// </remarks>
internal sealed class DiskPolicy(
    PeerContext context, History history, Membership membership, FullDisks disks, LeaderPhase phase, LearnerSet learners,
    LearnerMaster master)
{
    private readonly EntryTimer _ownWrite = new();

    /// <summary>Whether all members reject clients' writes.</summary>
    public bool RefusesWrites { get; private set; }

    /// <summary>The entry whose write to the leader's disk is being timed, and how many milliseconds it has been pending.</summary>
    public (Zxid Entry, long Age) PendingWrite => (_ownWrite.Entry, _ownWrite.Age(context.Now));

    private bool IsDiskFull => disks.Contains(context.Options.Sid);

    /// <summary>Whether the leader entered its current stage less than a tick ago, so that more followers may still be joining.</summary>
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

    /// <summary>Applies the policy after a member's disk state or connection may have changed.</summary>
    /// <param name="hasSuccessor">
    /// Whether a follower with free space can take over without an election. An election is no substitute: this server could win it again.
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
    /// Whether to postpone synchronizing a learner whose disk is full. If the other members form a quorum, an established leader suspends
    /// the learner, and a prospective leader makes it wait for up to a tick.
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

    /// <summary>
    /// Whether writes may use the disk reserve: the quorum with free space was lost only recently, the byte allowance is not used up, and
    /// the disconnected voters would restore that quorum if they returned.
    /// </summary>
    private bool MayUseReserve() =>
        context.Now < disks.NoQuorumWithSpaceSince + context.Options.InitMilliseconds && disks.Used < context.Options.MaxBytesOfReserve
        && membership.IsQuorum(voter => !disks.Contains(voter));
}
