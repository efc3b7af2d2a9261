using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

internal enum SyncMethod
{
    /// <summary>DIFF: the entries after the learner's last one.</summary>
    Diff,

    /// <summary>TRUNC: the learner truncates its log, and then gets the later entries.</summary>
    Truncate,

    /// <summary>SNAP: a snapshot, and then the later entries.</summary>
    Snapshot,

    /// <summary>The learner's last entry is older than the history in memory, so the log files are searched first.</summary>
    AskFiles,

    /// <summary>The learner's last entry is an outstanding proposal, so the plan waits for its commit.</summary>
    AwaitCommit,
}

/// <summary>The extent of the leader's history.</summary>
/// <param name="Base">The zxid before the first entry in memory.</param>
/// <param name="Target">The last entry to send before NEWLEADER.</param>
internal readonly record struct HistoryBounds(Zxid Base, Zxid Target, Zxid Last);

/// <summary>The result of a search in the log files.</summary>
/// <param name="Start">The leader's last entry at or before the learner's last zxid, or null if a snapshot is better.</param>
internal readonly record struct LocatedHistory(Zxid? Start);

/// <summary>The plan for synchronizing one learner.</summary>
/// <param name="From">The zxid after which entries are sent. With TRUNC it is also the truncation point.</param>
/// <param name="NeedsEmptyEntry">
/// Whether the leader must first propose a no-op entry, so that its history ends after the learner's. Otherwise an Apache learner would
/// reload its discarded transactions from its old files at the next restart (ZOOKEEPER-4837).
/// </param>
internal readonly record struct SyncPlan(SyncMethod Method, Zxid From = default, bool NeedsEmptyEntry = false)
{
    /// <summary>Chooses how to synchronize a learner.</summary>
    /// <param name="learner">The learner's last zxid.</param>
    /// <param name="isCoordination">Whether the learner runs Coordination, which also deletes later snapshots when it truncates.</param>
    /// <param name="floor">The leader's last entry at or before <paramref name="learner"/>, if that entry is in memory.</param>
    /// <param name="files">The result of searching the log files, if they were searched.</param>
    public static SyncPlan Make(Zxid learner, bool isCoordination, in HistoryBounds bounds, Zxid floor, LocatedHistory? files = null)
    {
        if (learner == bounds.Target)
            return new(SyncMethod.Diff, learner);

        // A learner reports zxid 0 if it has no data or wants a snapshot, and -1 if it may have lost entries that it acknowledged.
        if (learner <= Zxid.Zero)
            return new(SyncMethod.Snapshot);
        if (learner < bounds.Base)
            return MakeFromFiles(learner, isCoordination, files);
        if (learner <= bounds.Target)
            return MakeFrom(floor, learner, isCoordination);

        // The learner's last entry is an outstanding proposal, or was never part of this history.
        bool mayTruncate = isCoordination && IsWithin(bounds.Target, learner);
        if (mayTruncate)
            return new(SyncMethod.Truncate, bounds.Target);
        if (learner <= bounds.Last && floor == learner)
            return new(SyncMethod.AwaitCommit);
        return new(SyncMethod.Snapshot, NeedsEmptyEntry: !isCoordination);
    }

    private static SyncPlan MakeFromFiles(Zxid learner, bool isCoordination, LocatedHistory? files) => files switch
    {
        null => new(SyncMethod.AskFiles),
        { Start: { } start } => MakeFrom(start, learner, isCoordination),
        _ => new(SyncMethod.Snapshot),
    };

    private static SyncPlan MakeFrom(Zxid floor, Zxid learner, bool isCoordination)
    {
        // An Apache zxid with counter 0 marks the start of an epoch, so the learner has exactly the history before that epoch.
        if (floor == learner || learner.Counter == 0)
            return new(SyncMethod.Diff, floor);

        // TRUNC is safe only within one epoch, where two logs agree up to any shared zxid. Across epochs, the histories may have forked.
        return isCoordination && IsWithin(floor, learner) ? new(SyncMethod.Truncate, floor) : new(SyncMethod.Snapshot);
    }

    private static bool IsWithin(Zxid cut, Zxid learner) => cut.Epoch == learner.Epoch && cut.Counter > 0;
}
