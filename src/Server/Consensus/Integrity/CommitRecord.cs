using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// The on-disk record of what a member knows to be committed. The record may lag behind the log, because a committed transaction stays
/// committed. Only <see cref="Traits"/> can become wrong over time.
/// </summary>
/// <param name="Committed">A committed transaction in this member's log, or zero.</param>
/// <param name="Id">The GUID that identifies the ensemble, or <see cref="Guid.Empty"/> until one is committed.</param>
/// <param name="ChosenAt">The transaction that assigned <paramref name="Id"/>.</param>
internal readonly record struct CommitRecord(Zxid Committed, Guid Id, Zxid ChosenAt, EpochGaps Gaps)
{
    public static CommitRecord None => new(Zxid.Zero, Guid.Empty, Zxid.Zero, EpochGaps.None);

    /// <summary>Flags that describe the history. Release 0.1.1 ignores them, and drops them when it rewrites the record.</summary>
    public HistoryTraits Traits { get; init; }

    /// <summary>
    /// The last transaction whose digest matched the tree while the server ran, or zero. If replaying the log at startup gives a mismatch
    /// at or before this zxid, the files have changed since. A mismatch at a later zxid may instead come from a faulty leader. Apache
    /// ZooKeeper and releases up to 0.1.1 do not record this zxid.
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

    /// <summary>The member was kept out by another ensemble. See <see cref="ForeignExclusion"/>.</summary>
    Foreign = 8,
}
