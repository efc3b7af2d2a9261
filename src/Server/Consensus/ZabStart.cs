using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus;

/// <summary>The recovered state from which a member starts.</summary>
/// <param name="Last">The end of the log, up to which the tree is built.</param>
/// <param name="AcceptedEpoch">The accepted epoch on disk.</param>
/// <param name="CurrentEpoch">The current epoch on disk.</param>
/// <param name="Configuration">The committed configuration.</param>
/// <param name="Proposed">A newer configuration that is not known to be committed.</param>
/// <param name="Recent">The tail of the log, which the member copies and releases.</param>
/// <param name="IsTrusted">See <see cref="HistoryGuard.IsTrusted"/>.</param>
internal sealed record ZabStart(
    Zxid Last, int AcceptedEpoch, int CurrentEpoch, QuorumConfiguration Configuration, QuorumConfiguration? Proposed = null,
    RecentEntries? Recent = null, bool IsTrusted = true)
{
    /// <summary>The on-disk record of what this member knows to be committed, or null if there is none.</summary>
    public CommitRecord? Record { get; init; }

    /// <inheritdoc cref="HistoryGuard.Rejected"/>
    public CommitRecord? Rejected { get; init; }

    /// <summary>Whether this member has no data and may help to start a new ensemble, once it knows that no other voter has data.</summary>
    public bool MayBootstrap { get; init; }

    /// <summary>Whether this member has no data and votes, although it may have lost its disk. See <see cref="Election.HistoryReports"/>.</summary>
    public bool MayHaveLostData { get; init; }

    /// <summary>Whether unusable files wait on disk to be moved to the quarantine folder.</summary>
    public bool IsSuspect { get; init; }

    /// <summary>Whether an operator has allowed this member to discard its history, whose files then go to the quarantine folder.</summary>
    public bool MayDiscard { get; init; }

    /// <summary>Whether the data is a copy of another member's restored state. See <see cref="RestoreJoin"/>.</summary>
    public bool IsJoined { get; init; }

    /// <summary>How many more sets of files fit into the quarantine folder.</summary>
    public int QuarantineSlots { get; init; } = int.MaxValue;
}
