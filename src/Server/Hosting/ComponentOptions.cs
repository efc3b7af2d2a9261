using Coordination.Server.Diagnostics;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Storage;
using Coordination.Server.Threading;

namespace Coordination.Server.Hosting;

internal static class ComponentOptions
{
    public static StorageOptions Storage(CoordinationServerOptions options) => new()
    {
        DataDirectory = options.DataDirectory,
        DataLogDirectory = options.SeparateLogDirectory,
        TrustsMissingSnapshot = options.TrustMissingSnapshot,
        PreAllocSizeKiB = (int)(options.LogPreallocation >> 10),
        SnapCount = options.SnapshotEvery,
        SnapSizeLimitKiB = options.SnapshotEveryBytes >> 10,
        SnapRetainCount = options.SnapshotsToKeep,
        SnapshotSizeFactor = options.Ensemble.SnapshotSizeFactor,
        ForceSync = options.ForceSync,
        MaxEntryLength = Math.Max(options.MaxTransactionSize, 64 << 20),
    };

    public static HistoryPolicy? History(CoordinationServerOptions options, MonotonicClock clock, ServerLog log) =>
        options.HistoryRetention > TimeSpan.Zero
            ? new HistoryPolicy(options.HistoryRetention, options.DiskReserve, () => clock.Now.WallMilliseconds, log.Runtime.HistoryShortened)
            : null;

    public static TrafficLimits Traffic(CoordinationServerOptions options) => new()
    {
        MaxFrame = options.MaxRequestSize,
        MaxOutstanding = options.RequestThrottleLimit > 0
            ? Math.Min(options.RequestThrottleLimit, options.MaxOutstandingRequests)
            : options.MaxOutstandingRequests,
        LargeRequest = options.LargeRequestThreshold,
        MaxLargeBytes = options.LargeRequestMaxBytes,
        Throttle = options.ConnectionThrottle,
        OpensLocalSessions = options.Ensemble is { Members: not null, LocalSessions: true },
        MaxBacklog = (int)Math.Min(4L * options.MaxUnreadBytes, int.MaxValue),
        PauseReadingAt = options.MaxUnreadBytes / 4,
        UnreadTime = options.MaxUnreadTime,
        MaxTotalUnread = options.MaxTotalUnreadBytes == 0 ? long.MaxValue : options.MaxTotalUnreadBytes,
        SessionlessTimeout = options.SessionlessTimeout,
    };
}
