using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// What a member knows to be committed, as it is kept across restarts. Apart from its traits, it stays true when the history grows, so an
/// outdated record is safe.
/// </summary>
/// <param name="Committed">A committed transaction in this member's log, or zero.</param>
/// <param name="Id">The committed identity of the ensemble, or <see cref="Guid.Empty"/>.</param>
/// <param name="ChosenAt">The transaction that chose the identity.</param>
/// <param name="Gaps">Where the committed history changes its epoch.</param>
internal readonly record struct CommitRecord(Zxid Committed, Guid Id, Zxid ChosenAt, EpochGaps Gaps)
{
    public static CommitRecord None => new(Zxid.Zero, Guid.Empty, Zxid.Zero, EpochGaps.None);

    /// <summary>What else is known about the history. Release 0.1.1 ignores and drops it.</summary>
    public HistoryTraits Traits { get; init; }

    /// <summary>
    /// The last transaction whose digest the running tree matched, or zero. A mismatch there at startup shows changed files, whereas a
    /// later digest may be a wrong leader's. Apache ZooKeeper and releases up to 0.1.1 do not record it.
    /// </summary>
    public Zxid MatchedAt { get; init; }
}

/// <summary>Facts about a member's history that must outlast a restart. They can become false again, so each change is fsynced.</summary>
[Flags]
internal enum HistoryTraits
{
    None = 0,

    /// <summary>The member has refused a leader that lacks its history, and has accepted no leader since.</summary>
    RefusedLeader = 1,

    /// <summary>The tree came from another member's snapshot, and has not matched the trees of all voters since.</summary>
    Copy = 2,

    /// <summary>The member has refused a leader for its history or for foreign data, and has not served since.</summary>
    KeptOut = 4,
}
