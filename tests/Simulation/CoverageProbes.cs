namespace Coordination.Simulation;

/// <summary>
/// The names of the coverage probes, grouped by how often runs hit them. A probe counts how often a named situation occurs, so a probe
/// without hits marks untested code.
/// </summary>
internal static class CoverageProbes
{
    /// <summary>Probes that every batch of 100 runs must hit. If one is not hit, the simulator has lost coverage.</summary>
    public static readonly string[] Common =
    [
        "ConfigurationChanged", "ContainerReaped", "EpochProposed", "Established", "LeaderLost", "LearnerSynced", "LinkClosed", "Note",
        "QuotaExceeded", "RoleChanged", "SendHistory", "SendSnapshot", "ServiceChanged", "SessionClosed", "SessionExpired", "SessionOpened",
        "SessionReattached", "SessionRefused", "SteppedDown", "client-connection-half-open", "client-gave-up", "client-heard-late",
        "client-moves", "connection-broken", "crash-in-disk-operation", "disk-copied", "disk-lost", "disk-set-back", "ephemerals-went",
        "epoch-promised-before", "files-purged", "hand-over", "hiding-list-shown", "history-looked-for", "inform-by-follower", "leader-ended",
        "left-a-hanging-sync", "local-session-reattached", "log-cut", "members-shown", "minority-lost-for-good", "missed-event-told",
        "multi-done", "multi-failed-at-first", "multi-failed-behind-a-change", "multi-read", "no-watch-to-remove", "open-list-shown",
        "outcome-unknown", "quota-refuses", "read-refused", "read-without-leader", "reconfig-BadArguments", "reconfig-BadVersion",
        "reconfig-NewConfigNoQuorum", "reconfig-Ok", "reconfig-ReconfigInProgress", "refused-NotReadOnly", "refused-SessionMoved",
        "refused-where-it-arrived", "refused-without-leader", "session-expired", "session-moved", "session-reattached", "session-refused",
        "session-upgraded", "snapshot-installed", "snapshot-written", "stopped-by-its-disk", "stranger-started", "sync-answered", "sync-diff",
        "sync-snap", "sync-trunc", "sync-trunc-alone", "sync-trunc-diff", "torn-tail-cut", "vote-doubled", "vote-regained", "watch-fired", "watch-spent-in-silence", "watches-removed",
        "watches-set-again", "wrong-password-refused", "znode-reaped",
        "election-port-blocked", "entry-stranded", "later-epoch-with-shorter-log", "quorum-port-blocked", "sync-at-replaced-leader",
        "CannotFollow", "CannotLead", "NoQuorum", "QuorumLost", "growth-refused",
        "ForeignMember", "disk-foreign", "elected-beside-stranger", "identity-chosen", "log-damaged", "member-repaired", "snapshot-damaged",
        "started-without-files", "ExcludedAsForeign", "power-lost-ahead-of-disk", "snapshot-waits-for-log",
        "entry-created-parents", "entry-listed", "idle-parents-deleted",
    ];

    /// <summary>Probes that every batch of 1,000 runs must hit.</summary>
    public static readonly string[] Seldom =
    [
        "commit-record-torn", "refused-SessionExpired", "served-despite-blocked-election-port", "served-despite-blocked-quorum-port",
        "multi-growth-refused", "slow-learner-dropped", "sync-failed-at-the-end", "writer-slowed",
        "DiskKeepsUp", "DiskSlow", "client-left-slow-disk",
    ];

    /// <summary>Probes that random runs almost never hit. Scenarios reach some of them.</summary>
    public static readonly string[] Rare =
    [
        "HandOverFailed", "empty-entry-first", "log-cut-failed", "refused-BadArguments", "session-closed-twice", "session-upgraded-twice",
        "snapshot-stopped-coming",
        "DigestsDisagree", "Diverged", "HistoryElsewhere", "LeaderRefused", "LearnerRefused", "QuarantineFull", "VoteRefused",
        "history-unreadable", "stopped-by-damage", "AwaitsHistories",
        "forwarded-parent-created", "forwarded-parent-failed",
    ];
}
