namespace Coordination.Server.Consensus.Roles;

/// <summary>The stages through which a learner passes, in order.</summary>
internal enum LearningStage
{
    Connecting,

    /// <summary>FOLLOWERINFO or OBSERVERINFO is sent, and LEADERINFO is expected.</summary>
    AwaitingEpoch,

    /// <summary>Saving the leader's epoch as the accepted epoch.</summary>
    SavingAccepted,

    /// <summary>ACKEPOCH is sent, and DIFF, TRUNC or SNAP is expected.</summary>
    AwaitingPlan,

    /// <summary>Receiving the leader's history.</summary>
    Synchronizing,

    /// <summary>Making the history and then the current epoch durable.</summary>
    SavingHistory,

    /// <summary>NEWLEADER is acknowledged, and UPTODATE is expected.</summary>
    AwaitingUpToDate,

    /// <summary>The broadcast phase.</summary>
    Serving,
}
