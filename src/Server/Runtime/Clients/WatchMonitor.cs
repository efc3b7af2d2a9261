using Coordination.Server.Diagnostics;
using Coordination.Server.Replication;
using Coordination.Server.Watches;

namespace Coordination.Server.Runtime.Clients;

/// <summary>Logs when watches fill half of their limit and when one is rejected. Runs after each event loop iteration.</summary>
internal sealed class WatchMonitor(Replica replica, MemoryLog log)
{
    private const double WarningFrom = 0.5;
    private const double WarningUntil = 0.4;

    private bool _hasWarned;

    public void Check()
    {
        WatchTable watches = replica.State.Watches!;
        bool warns = watches.Fullness >= (_hasWarned ? WarningUntil : WarningFrom);
        if (warns && !_hasWarned)
            log.ManyWatches(watches, replica.Links);
        _hasWarned = warns;
        if (watches.LastRejected is not ClientLink rejected)
            return;

        watches.LastRejected = null;
        log.WatchRejected(rejected, watches, replica.Links);
    }
}
