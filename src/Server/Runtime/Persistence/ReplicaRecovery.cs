using System.Diagnostics;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Sessions;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Coordination.Server.Watches;

namespace Coordination.Server.Runtime.Persistence;

internal static class ReplicaRecovery
{
    private const string WrongDigest =
        "the tree's digest does not match the digest in the last transaction; the data may have been written by a server that applies "
        + "transactions differently";

    /// <summary>Loads the newest snapshot and replays the log after it. A new directory gets its first snapshot.</summary>
    /// <exception cref="StorageException">The data is damaged or inconsistent.</exception>
    public static Replica Run(StorageEngine storage, CoordinationServerOptions options, MonotonicClock clock, ServerLog log, ServerMetrics metrics)
    {
        StorageRecovery found = storage.Recovery;
        long start = Stopwatch.GetTimestamp();
        TimeSpan snapshotLoad = default;
        RecoveredState state = LoggingNotes(() => StateRebuild.Run(found, out snapshotLoad), () => found.Notes, log);
        RequireLog(found, state);
        metrics.Recovery = new RecoveryStatistics(
            snapshotLoad, Stopwatch.GetElapsedTime(start) - snapshotLoad, state.Replayed, state.UnresolvedMismatches);
        if (!state.LastDigestMatched)
            log.Recovered(WrongDigest);

        ReplicaOptions settings = OptionsOf(options, clock);
        Replica replica = new(
            settings with { Passwords = EnsembleSecret.Open(options, () => FirstSession(settings, state, options, log)) }, state);
        if (found.Snapshot is null)
        {
            long begun = Stopwatch.GetTimestamp();
            SnapshotPipeline.WriteInitialSnapshot(replica, storage);
            metrics.SnapshotWritten(Stopwatch.GetElapsedTime(begun));
        }

        return replica;
    }

    /// <summary>Recovers an ensemble member. It serves no client until a leader has confirmed its history.</summary>
    /// <exception cref="StorageException">The data is damaged or inconsistent.</exception>
    public static Replica Run(
        MemberStore store,
        (IDisk Disk, StorageOptions Storage) files,
        ZabOptions consensus,
        Func<RecoveredMember, EnsembleMembership> membershipOf,
        CoordinationServerOptions options,
        MonotonicClock clock,
        ServerLog log,
        ServerMetrics metrics)
    {
        MemoryBudget budget = options.MemoryBudget;
        int historyBytes = budget.Apply(consensus).MaxHistoryBytes;
        RecoveredMember found = LoggingNotes(() => store.Recover(historyBytes), () => store.Notes, log);
        if (store.AcceptedLoss is { } loss)
            log.Integrity.LossAccepted(consensus.Sid, loss);
        if (store.Engine.Unusable is { } reason)
            log.Integrity.NeedsRepair(reason);
        metrics.Recovery = found.Statistics;
        if (!found.State.LastDigestMatched)
            log.Recovered(WrongDigest);

        ReplicaOptions settings = OptionsOf(options, clock) with { ServerId = (byte)consensus.Sid, NewEnsembleId = Guid.NewGuid() };
        SessionPasswords passwords = EnsembleSecret.Open(options, () => FirstSession(settings, found.State, options, log));
        settings = settings with { Passwords = passwords, SessionIdsFollowClock = passwords.AreKeyed && !clock.IsManual };
        OverwrittenIdentity.Find(files.Disk, files.Storage, found.State);
        EnsembleMembership membership = membershipOf(found);
        return new Replica(settings, found.State, membership with { Options = budget.Apply(membership.Options) });
    }

    /// <summary>Loads the snapshot and replays the log after it.</summary>
    /// <exception cref="StorageException">A file has valid checksums but cannot be parsed.</exception>
    public static RecoveredState Rebuild(StorageRecovery found)
    {
        RecoveredState state = StateRebuild.Run(found, out _);
        RequireLog(found, state);
        return state;
    }

    /// <summary>Runs <paramref name="load"/>, and then logs the messages about repaired files, because loading can add more.</summary>
    private static T LoggingNotes<T>(Func<T> load, Func<IReadOnlyList<string>> notes, ServerLog log)
    {
        try
        {
            return load();
        }
        finally
        {
            foreach (string note in notes())
                log.Recovered(note);
        }
    }

    // Rejects a snapshot that is newer than the end of the log. Apache logs a transaction before applying it, so on a standalone server
    // this means that logs are missing or the file was renamed. Members are exempt: their snapshot may come from a leader.
    private static void RequireLog(StorageRecovery found, RecoveredState state)
    {
        if (found.Snapshot is not { } file || state.Reach <= found.Last)
            return;

        throw new DataDirectoryException(
            $"'{file.Path}' contains the state at transaction {state.Reach}, but its name says {file.Last}, and the logs end at "
            + $"{found.Last}. If the file was renamed, rename it back to '{DataFileName.Snapshot(state.Reach)}'. Otherwise logs are "
            + "missing: restore them from a backup. " + RepairAdvice.StandaloneOnly);
    }

    private static long FirstSession(ReplicaOptions settings, RecoveredState state, CoordinationServerOptions options, ServerLog log)
    {
        // No session here predates the secret, so return a cutoff early enough that all sessions need secret-based passwords. A cutoff at
        // this server's start time would let Apache's guessable passwords work for sessions that other members opened earlier.
        if (state.LastZxid.Value == 0 || RestoreHold.Find(state.Sessions) is not null)
            return SessionIds.First(settings.ServerId, SessionPasswords.AlwaysKeyedMilliseconds);

        // A member always warns, because the others may have opened sessions without the secret while it was down.
        if (state.Sessions.Count > 0 || options.Ensemble.Members is not null)
            log.OlderSessionsExposed(options.DataDirectory);

        SessionIds ids = new(settings.ServerId, settings.SessionIdSeedMilliseconds);
        foreach (Session session in state.Sessions.Ordered())
            ids.SkipPast(session.Id);
        return ids.Next();
    }

    private static ReplicaOptions OptionsOf(CoordinationServerOptions options, MonotonicClock clock) => options.MemoryBudget.Apply(new ReplicaOptions
    {
        TickMilliseconds = (int)options.TickTime.TotalMilliseconds,
        MinSessionTimeoutMilliseconds = (int)options.EffectiveMinSessionTimeout.TotalMilliseconds,
        MaxSessionTimeoutMilliseconds = (int)options.EffectiveMaxSessionTimeout.TotalMilliseconds,
        ContainerCheckIntervalMilliseconds = (int)options.ContainerCheckInterval.TotalMilliseconds,
        ContainerMaxPerMinute = options.ContainersPerMinute,
        ContainerMaxNeverUsedMilliseconds = (long)options.ContainerMaxNeverUsed.TotalMilliseconds,
        Rules = new WriteRules
        {
            ExtendedTypes = options.ExtendedTypes,
            EnforceQuota = options.EnforceQuota,
            ReconfigEnabled = options.ReconfigEnabled,
            MinVoters = options.Ensemble.StandaloneEnabled ? 2 : 1,
        },
        LocalSessions = options.Ensemble.LocalSessions,
        UpgradesLocalSessions = options.Ensemble.UpgradeLocalSessions,
        ReadOnlyMode = options.Ensemble.ReadOnlyMode,
        LeaderServes = options.Ensemble.LeaderServes,
        WriteDigests = options.WriteDigests,
        Audits = options.AuditEnabled,
        SlowRequestMilliseconds =
            options.SlowRequestThreshold > TimeSpan.Zero ? (long)Math.Ceiling(options.SlowRequestThreshold.TotalMilliseconds) : long.MaxValue,
        MaxBufferBytes = options.MaxTransactionSize,
        TreeReserveBytes = options.MemoryBudget.ReserveBytes,

        MaxEphemeralBytes = options.MaxEphemeralBytes ?? options.MaxRequestSize,
        Watches = new WatchLimits(NoneIfZero(options.MaxWatchesPerSession), NoneIfZero(options.MaxWatches)),
        Access = options.Security.ToRules(options.Tls.IsOn),

        // Seed from the real wall clock. The monotonic clock resets at a reboot, and a manual clock can stand still: both would repeat ids.
        SessionIdSeedMilliseconds = (clock.IsManual ? MonotonicClock.Real : clock).Now.WallMilliseconds,
    });

    private static int NoneIfZero(int limit) => limit == 0 ? int.MaxValue : limit;
}
