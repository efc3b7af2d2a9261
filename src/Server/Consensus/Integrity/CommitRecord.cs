using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// The on-disk record of what a member knows to be committed. An outdated record is safe, because everything except <see cref="Traits"/>
/// stays true as the history grows.
/// </summary>
/// <param name="Committed">A committed transaction in this member's log, or zero.</param>
/// <param name="Id">The committed identity of the ensemble, or <see cref="Guid.Empty"/>.</param>
/// <param name="ChosenAt">The transaction that assigned the identity.</param>
internal readonly record struct CommitRecord(Zxid Committed, Guid Id, Zxid ChosenAt, EpochGaps Gaps)
{
    public static CommitRecord None => new(Zxid.Zero, Guid.Empty, Zxid.Zero, EpochGaps.None);

    /// <summary>Flags that describe the history. Release 0.1.1 ignores them, and drops them when it rewrites the record.</summary>
    public HistoryTraits Traits { get; init; }

    /// <summary>
    /// The last transaction whose digest matched the tree at run time, or zero. If that digest does not match at startup, the files have
    /// changed, whereas a later mismatch may come from a faulty leader. Apache ZooKeeper and releases up to 0.1.1 do not record this zxid.
    /// </summary>
    public Zxid MatchedAt { get; init; }
}

/// <summary>Flags about a member's history that must survive a restart. A flag can be cleared again, so each change is fsynced.</summary>
[Flags]
internal enum HistoryTraits
{
    None = 0,

    /// <summary>The member has refused a leader that lacks its history, and has accepted no leader since.</summary>
    RefusedLeader = 1,

    /// <summary>The tree came from another member's snapshot, and has not yet been confirmed to match all voters' trees.</summary>
    Copy = 2,

    /// <summary>The member has not served since it refused a leader that lacked its history or was from another ensemble.</summary>
    KeptOut = 4,
}
