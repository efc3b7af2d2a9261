using System.Globalization;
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

    private WatchTable Watches => replica.State.Watches!;

    public void Check()
    {
        WatchTable watches = Watches;
        bool warns = watches.Fullness >= (_hasWarned ? WarningUntil : WarningFrom);
        if (warns && !_hasWarned)
            log.ManyWatches(watches.Count, watches.Bytes, DescribeLargest);
        _hasWarned = warns;
        if (watches.LastRejected is not ClientLink rejected)
            return;

        watches.LastRejected = null;
        log.WatchRejected(rejected, watches.LastExceeded, DescribeLargest);
    }

    private string DescribeLargest() => string.Join(
        ", ",
        replica.Links.Where(static link => link.WatchCost > 0).OrderByDescending(static link => link.WatchCost).Take(MemoryLog.NamedClients)
            .Select(link => string.Create(
                CultureInfo.InvariantCulture,
                $"session 0x{link.SessionId:x} at {link.RemoteAddress} ({link.WatchCost}, such as {RuntimeLog.Quote(Watches.ExamplePathOf(link))})"))
            .DefaultIfEmpty("none"));
}
