using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Decides, step by step, whether a learner may take a leader's history. It may not if that would lose a transaction that it knows to be
/// committed. Each check reports its finding and returns why the learner refuses, or null.
/// </summary>
/// <param name="leader">The leader or observer master.</param>
internal sealed class LeaderCheck(
    PeerContext context, PeerLog log, HistoryGuard guard, LeaderElection election, VoteFilter votes, long leader)
{
    private const string Foreign = "it has the data of another ensemble";

    /// <summary>The epoch gaps in the leader's history. Apache ZooKeeper and release 0.1.0 send none.</summary>
    public EpochGaps Gaps { get; private set; } = EpochGaps.None;

    private Zxid Agreed => log.History.Agreed;

    /// <summary>Checks the leader's summary of its history.</summary>
    public string? CheckHistory(LeaderHistory history)
    {
        Gaps = history.Gaps;
        if (guard.IsForeign(leader, history.Identity))
            return RefuseToJoin(Foreign);

        // After a fork, equal zxids can name different transactions, so only a snapshot is safe. This leader has a quorum without the member.
        if (guard.MayDiscard && history.Epoch > 0)
        {
            guard.IsTrusted = false;
            return null;
        }

        if ((Gaps.FindFork(guard.Gaps) ?? Gaps.FindSkip(Agreed)) is { } end)
            return Lacks(end);

        // An election winner that is behind and not yet established needs no refusal, because it will not get a quorum.
        if (history.Epoch == 0)
            return null;
        if (history.Epoch >= log.Epochs.Current)
        {
            // An established leader that has this member's history ends an earlier refusal, even if the synchronization then fails.
            guard.Set(HistoryTraits.RefusedLeader, isSet: false);
            return history.Last < Agreed ? Lacks(history.Last) : null;
        }

        // The leader may only have been deposed a moment ago, so this is no reason to refuse it in later elections.
        return ReportRejection(
            $"it leads epoch {history.Epoch} and lacks the later epoch {log.Epochs.Current}, with transactions up to {log.History.Last}");
    }

    /// <summary>Checks that the quarantine folder can take suspect files, before the learner requests the history.</summary>
    public string? CheckQuarantineSpace() => guard.IsSuspect ? RequireQuarantine() : null;

    /// <summary>Checks the start of the leader's snapshot, which will replace all local files.</summary>
    public string? CheckSnapshot(Zxid zxid)
    {
        // Only a standalone server writes in epoch 0, and no other member has that data unless the ensemble has grown from it.
        if (Agreed > Zxid.Zero && Agreed.Epoch == 0 && zxid.Epoch > 0 && !Gaps.Contains(Agreed))
            return Refuse($"its history does not show that it continues this member's standalone data, which ends at {Agreed}");
        return MayHoldOnlyCopy ? RequireQuarantine() : null;
    }

    /// <summary>Checks the ensemble identity in the loaded snapshot.</summary>
    public string? CheckTree(in IdentityView tree)
    {
        if (!guard.IsForeign(leader, tree))
            return null;

        votes.IgnoreVotesFor(election.Current);
        return RefuseToJoin(Foreign);
    }

    /// <summary>Checks the leader's complete history.</summary>
    /// <param name="end">The last committed transaction in it.</param>
    /// <param name="openCut">The requested truncation point, if the leader has not resent the committed transactions after it.</param>
    public string? CheckEnd(Zxid end, Zxid? openCut) => openCut is { } cut ? Lacks(cut) : end < Agreed ? Lacks(end) : null;

    /// <summary>Prepares for the snapshot to replace the local files.</summary>
    public void BeforeInstallation()
    {
        // Set the trait first. Otherwise, after a crash, the copied tree could count as an independent vote in a digest comparison.
        guard.Set(HistoryTraits.Copy, isSet: true);
        if (MayHoldOnlyCopy)
            guard.Suspect($"the leader lacks transaction {log.History.Last}, and nothing records whether it was committed");
    }

    /// <summary>
    /// Whether the leader lacks the end of a history that has no record of what was committed, as Apache ZooKeeper and release 0.1.0 leave it.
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

    // Only this report warns the operator that accept-data-loss discards the history, so only this path enables that effect.
    private string ReportRejection(string why)
    {
        context.Report(PeerTraceKind.LeaderRefused, leader, why);
        guard.Set(HistoryTraits.RefusedLeader, isSet: true);
        return RefuseToJoin(why);
    }

    private string RefuseToJoin(string why)
    {
        guard.Set(HistoryTraits.KeptOut, isSet: true);
        return why;
    }
}
