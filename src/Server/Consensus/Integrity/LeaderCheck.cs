using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Checks at each synchronization step that accepting a leader's history would lose no transaction that the learner knows to be committed.
/// Each check reports any problem to the operator, and returns the reason for refusing the leader, or null.
/// </summary>
/// <param name="leader">The id of the leader or observer master.</param>
internal sealed class LeaderCheck(
    PeerContext context, PeerLog log, HistoryGuard guard, LeaderElection election, VoteFilter votes, long leader)
{
    /// <summary>The epoch gaps in the leader's history. Apache ZooKeeper sends none.</summary>
    public EpochGaps Gaps { get; private set; } = EpochGaps.None;

    private Zxid Agreed => log.History.Agreed;

    public string? CheckHistory(LeaderHistory history)
    {
        Gaps = history.Gaps;
        if (guard.IsForeign(leader, history.Identity))
            return RefuseForeign();

        // The operator has accepted data loss, and this leader has a quorum, so follow it. Marking the local history as untrusted forces a
        // snapshot. A DIFF would be unsafe, because diverged histories can have different transactions with the same zxid.
        if (guard.MayDiscard && history.Epoch > 0)
        {
            guard.IsTrusted = false;
            return null;
        }

        if ((Gaps.FindFork(guard.Gaps) ?? Gaps.FindSkip(Agreed)) is { } end)
            return Lacks(end);

        // Epoch 0 means that the leader is not established yet. If it is behind, it will not get a quorum, so there is no need to refuse
        // it.
        if (history.Epoch == 0)
            return null;
        if (history.Epoch >= log.Epochs.Current)
        {
            // Clear an earlier refusal now, even if synchronization fails later. It is set again below if this leader is behind too.
            guard.Set(HistoryTraits.RefusedLeader, isSet: false);
            return history.Last < Agreed ? Lacks(history.Last) : null;
        }

        // The leader's epoch is outdated. Refuse it, but still accept later votes for it: it may simply have been deposed a moment ago.
        return ReportRejection(
            Invariant($"it leads epoch {history.Epoch} and lacks the later epoch {log.Epochs.Current}, with transactions up to {log.History.Last}"));
    }

    /// <summary>Before synchronization, checks that the quarantine folder has space if the local files must be moved there.</summary>
    public string? CheckQuarantineSpace() => guard.IsSuspect ? RequireQuarantine() : null;

    /// <summary>Checks the zxid of the leader's SNAP packet, because the snapshot will replace all local files.</summary>
    public string? CheckSnapshot(Zxid zxid)
    {
        // This member's data ends in epoch 0, so it comes from a standalone server. Refuse the snapshot unless the leader's history is
        // known to include that data, which is the case only if the ensemble was grown from that server.
        if (Agreed > Zxid.Zero && Agreed.Epoch == 0 && zxid.Epoch > 0 && !Gaps.Contains(Agreed))
            return Refuse($"its history does not show that it continues this member's standalone data, which ends at {Agreed}");
        return MayHoldOnlyCopy ? RequireQuarantine() : null;
    }

    public string? CheckTree(in IdentityView tree)
    {
        if (!guard.IsForeign(leader, tree))
            return null;

        votes.IgnoreVotesFor(election.Current);
        return RefuseForeign();
    }

    /// <summary>Checks that the history received from the leader includes every transaction known to be committed.</summary>
    /// <param name="end">The last committed transaction that was received.</param>
    /// <param name="openCut">The zxid of a TRUNC that would remove committed transactions that the leader has not resent, or null.</param>
    public string? CheckEnd(Zxid end, Zxid? openCut) => openCut is { } cut ? Lacks(cut) : end < Agreed ? Lacks(end) : null;

    /// <summary>Prepares for the snapshot to replace the local files.</summary>
    public void BeforeInstallation()
    {
        // Mark the tree as a copy before installing it. Otherwise, after a crash, it could count toward a quorum in a digest comparison.
        guard.Set(HistoryTraits.Copy, isSet: true);
        if (MayHoldOnlyCopy)
            guard.Suspect($"the leader lacks transaction {log.History.Last}, and nothing records whether it was committed");
    }

    /// <summary>
    /// Whether this member may have the only copy of a committed transaction: the leader lacks its last entry, and no commit record says
    /// whether that entry was committed. Apache ZooKeeper and release 0.1.0 write no commit record.
    /// </summary>
    public bool MayHoldOnlyCopy =>
        guard.IsTrusted && guard is { IsSuspect: false, MayDiscard: false } && Agreed == Zxid.Zero
        && log.History.Last.Counter > 0 && Gaps.FindSkip(log.History.Last) is not null;

    private string? RequireQuarantine()
    {
        if (!guard.IsQuarantineFull)
            return null;

        const string Why = "the quarantine folder is full";
        context.Report(PeerTraceKind.QuarantineFull, context.Options.Sid, Why);
        return Why;
    }

    private string Lacks(Zxid after) => Refuse($"it lacks the committed transactions after {after}, up to {Agreed}");

    private string Refuse(string why)
    {
        votes.IgnoreVotesFor(election.Current);
        return ReportRejection(why);
    }

    // Logs the refusal and sets RefusedLeader, which allows accept-data-loss to discard this member's history. Set that flag only here,
    // because only this log message warns the operator of that effect.
    private string ReportRejection(string why)
    {
        context.Report(PeerTraceKind.LeaderRefused, leader, why);
        guard.Set(HistoryTraits.RefusedLeader, isSet: true);
        return RefuseToJoin(why);
    }

    private string RefuseForeign()
    {
        guard.Set(HistoryTraits.Foreign, isSet: true);
        return RefuseToJoin("it has the data of another ensemble");
    }

    private string RefuseToJoin(string why)
    {
        guard.Set(HistoryTraits.KeptOut, isSet: true);
        return why;
    }
}
