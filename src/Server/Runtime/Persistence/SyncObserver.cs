using System.Diagnostics;
using Coordination.Server.Diagnostics;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>Measures each fsync of the log, warns about slow ones, and reports the written bytes to the disk reserve.</summary>
internal sealed class SyncObserver(ServerLog log, ServerMetrics metrics, TimeSpan warnAbove, DiskReserveMonitor reserve)
{
    private long _reported;

    public void OnSyncStarted(long timestamp) => metrics.SyncBegan(timestamp);

    public void OnSyncEnded() => metrics.SyncEnded();

    /// <summary>Warns once about an fsync that is still running. Another thread must call it, because the syncing thread is blocked.</summary>
    public void CheckForHang()
    {
        long began = metrics.SyncBeganAt;
        if (began == 0 || began == _reported || Stopwatch.GetElapsedTime(began) < warnAbove)
            return;

        _reported = began;
        log.SyncHanging(Stopwatch.GetElapsedTime(began));
    }

    /// <summary>Records a successful fsync.</summary>
    /// <param name="duration">The combined duration of the write and the fsync.</param>
    /// <param name="waiting">The bytes that were submitted to the log during the fsync.</param>
    public void Synced(TimeSpan duration, int entries, long bytes, long waiting)
    {
        metrics.Synced(duration, entries);
        reserve.Wrote(bytes);
        if (duration >= warnAbove)
            log.SlowSync(duration, entries, bytes, waiting);
    }
}
