namespace Coordination.Server.Configuration;

/// <summary>The settings for how an ensemble member handles client sessions and synchronizes learners.</summary>
internal static class LearnerSettings
{
    public static SettingGroup Learners { get; } = new("Ensemble clients and learners",
    [
        Setting.Switch("localSessionsEnabled", o => o.Ensemble.LocalSessions, (o, v) => o.Ensemble.LocalSessions = v,
            "Whether new sessions are local: known only to the member that opens them, and opened without a transaction. Use the same "
            + "value on all members."),
        Setting.Switch("localSessionsUpgradingEnabled", o => o.Ensemble.UpgradeLocalSessions, (o, v) => o.Ensemble.UpgradeLocalSessions = v,
            "Whether a local session becomes global when it creates an ephemeral znode. With `no`, the create fails with error -120."),
        Setting.Switch("readonlymode.enabled", o => o.Ensemble.ReadOnlyMode, (o, v) => o.Ensemble.ReadOnlyMode = v,
            "Whether a member without a leader serves reads to clients that allow read-only mode. New clients also need local sessions. "
            + "Enables the `isro` command. A standalone server is never read-only."),
        Setting.Switch("leaderServes", o => o.Ensemble.LeaderServes, (o, v) => o.Ensemble.LeaderServes = v,
            "Whether the leader accepts client connections."),
        Setting.Number("observerMasterPort", "port", (0, 65535), o => o.Ensemble.ObserverMasterPort, (o, v) => o.Ensemble.ObserverMasterPort = (int)v,
            "The port on which followers serve observers. Observers then connect to a follower instead of the leader. 0 disables this."),
        Setting.Fraction("snapshotSizeFactor", (-1, 1), o => o.Ensemble.SnapshotSizeFactor, (o, v) => o.Ensemble.SnapshotSizeFactor = v,
            "A lagging member is sent transactions from the log files if they are smaller than this fraction of the newest snapshot, "
            + "and a snapshot otherwise. A negative value always sends a snapshot."),
        Setting.Number("coordination.quarantineLimit", "folders", (0, 1000), o => o.Ensemble.QuarantineLimit,
            (o, v) => o.Ensemble.QuarantineLimit = (int)v,
            "How many sets of damaged or diverged files the [quarantine folder](../server/repair.md#the-quarantine-folder) takes. When it is "
            + "full, a member that needs repair stays out."),
        Setting.Number("coordination.logForLaggingInKb", "KiB", (0, long.MaxValue >> 10), o => o.Ensemble.MaxLogForLagging >> 10,
            (o, v) => o.Ensemble.MaxLogForLagging = v << 10,
            "The maximum amount of otherwise obsolete log that is kept for lagging members (see [storage](../internals/storage.md)). A member that "
            + "lags further is sent a snapshot."),
        Setting.Switch("forceSnapshotSync", o => o.Ensemble.ForceSnapshots, (o, v) => o.Ensemble.ForceSnapshots = v,
            "Whether every learner is sent a snapshot. Intended for tests."),
    ]);
}
