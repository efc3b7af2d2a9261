using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Decides, step by step, whether a learner may take a leader's history. It may not if that would lose a transaction that it knows to be
/// committed. Each check reports its finding and returns why the learner refuses, or null.
/// </summary>
/// <param name="peer">The learner.</param>
/// <param name="leader">The leader or observer master.</param>
internal sealed class LeaderCheck(ZabPeer peer, long leader)
{
    private const string Foreign = "it has the data of another ensemble";

    /// <summary>What the leader knows of its history. Apache ZooKeeper and release 0.1.0 say nothing.</summary>
    public EpochGaps Gaps { get; private set; } = EpochGaps.None;

    private Zxid Agreed => peer.History.Agreed;

    /// <summary>The leader has described its history.</summary>
    public string? CheckHistory(LeaderHistory history)
    {
        Gaps = history.Gaps;
        if (peer.Guard.IsForeign(leader, history.Identity))
            return StayOut(Foreign);

        // After a fork, equal zxids can name different transactions, so only a snapshot is safe. This leader has a quorum without the member.
        if (peer.Guard.MayDiscard && history.Epoch > 0)
        {
            peer.GiveUpHistory();
            return null;
        }

        if ((Gaps.FindFork(peer.Guard.Gaps) ?? Gaps.FindSkip(Agreed)) is { } end)
            return Lacks(end);

        // A winner that is behind and not established yet is part of a normal election. It will not get a quorum.
        if (history.Epoch == 0)
            return null;
        if (history.Epoch >= peer.Epochs.Current)
        {
            // An established leader that has this member's history ends an earlier refusal, even if the synchronization then fails.
            peer.Guard.Set(HistoryTraits.RefusedLeader, isSet: false);
            return history.Last < Agreed ? Lacks(history.Last) : null;
        }

        // The leader may only have been deposed a moment ago, so this is no reason to refuse it in later elections.
        string why = $"it leads epoch {history.Epoch} and lacks the later epoch {peer.Epochs.Current}, with transactions up to {peer.History.Last}";
        return ReportRefusal(why);
    }

    /// <summary>The learner is about to ask for the history.</summary>
    public string? CheckRoom() => peer.Guard.IsSuspect ? RequireQuarantine() : null;

    /// <summary>The leader begins to send a snapshot, which will replace all local files.</summary>
    public string? CheckSnapshot(Zxid zxid)
    {
        // Only a standalone server writes in epoch 0, and no other member has that data unless the ensemble has grown from it.
        if (Agreed > Zxid.Zero && Agreed.Epoch == 0 && zxid.Epoch > 0 && !Gaps.Contains(Agreed))
            return Refuse($"its history does not show that it continues this member's standalone data, which ends at {Agreed}");
        return MayHoldOnlyCopy ? RequireQuarantine() : null;
    }

    /// <summary>The snapshot is loaded, and says this about its ensemble.</summary>
    public string? CheckTree(in IdentityView tree)
    {
        if (!peer.Guard.IsForeign(leader, tree))
            return null;

        peer.Votes.Shun(peer.Election.Current);
        return StayOut(Foreign);
    }

    /// <summary>The leader has sent all of its history.</summary>
    /// <param name="end">The last committed transaction in it.</param>
    /// <param name="openCut">Where it wants the log truncated, if it has not sent the committed transactions after that again.</param>
    public string? CheckEnd(Zxid end, Zxid? openCut) => openCut is { } cut ? Lacks(cut) : end < Agreed ? Lacks(end) : null;

    /// <summary>The snapshot is about to replace the local files.</summary>
    public void BeforeInstallation()
    {
        // Recorded this early, so that a crash right after the installation does not turn the copy into a witness.
        peer.Guard.Set(HistoryTraits.Copy, isSet: true);
        if (MayHoldOnlyCopy)
            peer.Guard.Suspect($"the leader lacks transaction {peer.History.Last}, and nothing records whether it was committed");
    }

    /// <summary>
    /// Whether the leader lacks the end of a history that has no record of what was committed, as Apache ZooKeeper and release 0.1.0 leave it.
    /// </summary>
    public bool MayHoldOnlyCopy =>
        peer.IsTrusted && peer.Guard is { IsSuspect: false, MayDiscard: false } && Agreed == Zxid.Zero
        && peer.History.Last.Counter > 0 && Gaps.FindSkip(peer.History.Last) is not null;

    private string? RequireQuarantine()
    {
        if (!peer.Guard.IsQuarantineFull)
            return null;

        const string Why = "the quarantine folder is full";
        peer.Guard.Report(PeerTraceKind.QuarantineFull, peer.Options.Sid, Why);
        return Why;
    }

    private string Lacks(Zxid after) => Refuse($"it lacks the committed transactions after {after}, up to {Agreed}");

    private string Refuse(string why)
    {
        peer.Votes.Shun(peer.Election.Current);
        return ReportRefusal(why);
    }

    // Only this report tells the operator that accept-data-loss gives up the history, so only it selects that meaning.
    private string ReportRefusal(string why)
    {
        peer.Guard.Report(PeerTraceKind.LeaderRefused, leader, why);
        peer.Guard.Set(HistoryTraits.RefusedLeader, isSet: true);
        return StayOut(why);
    }

    private string StayOut(string why)
    {
        peer.Guard.Set(HistoryTraits.KeptOut, isSet: true);
        return why;
    }
}
