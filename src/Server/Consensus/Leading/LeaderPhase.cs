using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Liveness;

namespace Coordination.Server.Consensus.Leading;

/// <summary>The stages of a leadership, in order. The first four are ZAB's discovery phase.</summary>
internal enum LeadingStage
{
    /// <summary>Waiting for a quorum to report its accepted epochs (FOLLOWERINFO).</summary>
    GatheringEpochs,

    /// <summary>Saving the new epoch as the accepted epoch.</summary>
    SavingAccepted,

    /// <summary>Waiting for a quorum to accept the new epoch (ACKEPOCH).</summary>
    GatheringPromises,

    /// <summary>Saving the new epoch as the current epoch.</summary>
    SavingCurrent,

    /// <summary>The synchronization phase: waiting for a quorum to acknowledge NEWLEADER.</summary>
    Synchronizing,

    /// <summary>The broadcast phase.</summary>
    Established,
}

/// <summary>The leader's current stage, and the conditions that block new proposals.</summary>
internal sealed class LeaderPhase(PeerContext context, Membership membership, LeaderElection election, RoleAttempts attempts)
{
    public LeadingStage Stage { get; private set; }

    /// <summary>When the stage began, in monotonic milliseconds.</summary>
    public long Since { get; private set; } = context.Now;

    public bool IsEstablished => Stage == LeadingStage.Established;

    /// <summary>Whether the server has stopped leading. Leader methods that are still running must then change no more state.</summary>
    public bool HasEnded { get; set; }

    /// <summary>
    /// Whether a pending reconfiguration replaces this leader. It then stops proposing, as it would not learn the outcome.
    /// </summary>
    public bool IsLeaving { get; set; }

    /// <summary>Whether proposals are paused so that a successor can catch up.</summary>
    public bool IsPaused { get; set; }

    public bool MayPropose => IsEstablished && !HasEnded && !IsLeaving && !IsPaused;

    public long Deadline => IsEstablished ? long.MaxValue : Since + Timeout;

    /// <summary>
    /// The current stage's timeout. It is short in stages where a delay suggests a fault of this server that another leader would not have:
    /// while waiting for followers to connect, and while saving an epoch if the other voters could form a quorum. The remaining stages use
    /// <c>initLimit</c>, because they wait for followers, which can take as long as a snapshot transfer.
    /// </summary>
    private long Timeout => Stage switch
    {
        LeadingStage.GatheringEpochs => attempts.StepLimit,
        LeadingStage.SavingAccepted or LeadingStage.SavingCurrent when OthersMayFormQuorum() => attempts.StepLimit,
        _ => context.Options.InitMilliseconds,
    };

    public void Enter(LeadingStage stage)
    {
        InvariantException.Require(stage > Stage, "A leader returned to an earlier stage.");
        (Stage, Since) = (stage, context.Now);
    }

    /// <summary>Whether the reachable voters could elect a leader without this server.</summary>
    public bool OthersMayFormQuorum() => membership.IsQuorum(voter => voter != context.Options.Sid && election.MayBeReached(voter));

    public string ExplainTimeout(LearnerSet learners) => Stage switch
    {
        LeadingStage.GatheringEpochs =>
            Invariant($"too few followers connected within {Timeout} ms. Check that the other members can reach this server's quorum port"),
        LeadingStage.SavingAccepted or LeadingStage.SavingCurrent =>
            Invariant($"the new epoch was not on disk within {Timeout} ms. Check this server's disk"),
        _ => Invariant($"too few followers synchronized within {Timeout} ms (")
            + $"{string.Join(", ", learners.All.Select(static learner => Invariant($"server {learner.Link.Sid}: {learner.Stage}")))}"
            + "). Check their logs, and raise initLimit if the snapshot is large",
    };
}
