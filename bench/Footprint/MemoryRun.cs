using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Footprint;

/// <summary>
/// Compares the memory of both servers, with a fresh server for each workload. One run is enough, because the results vary by about 1%.
/// The resident set comes from the Native AOT build. Live bytes need a startup hook, so they come from the JIT build.
/// </summary>
internal static class MemoryRun
{
    private const double Mega = 1024 * 1024;
    private const int Count = 1_000_000;
    private const int WatchingSessions = 100;
    private const int IdleSessions = 5_000;

    public static IReadOnlyList<ResultRow> Measure() =>
    [
        .. Rows(
            "1,000,000 znodes of 100 B",
            Znodes,
            new MemoryTarget("resident MB", TargetKind.AtMostTimesApache, 0.25),
            new MemoryTarget("live bytes each", TargetKind.AtMost, 260, IsLive: true)),
        .. Rows(
            "1,000,000 watches, 100 sessions, shared paths",
            static server => Watches(server, Count / WatchingSessions, static (_, i) => i),
            new MemoryTarget("live bytes each", TargetKind.AtMost, 60, IsLive: true)),
        .. Rows(
            "1,000,000 watches, 100 sessions, one znode per watch",
            static server => Watches(server, Count, static (session, i) => (i * WatchingSessions) + session),
            new MemoryTarget("live bytes each", TargetKind.AtMost, 120, IsLive: true)),
        .. Rows(
            "idle, then 5,000 connections",
            Connections,
            new MemoryTarget("resident MB, idle", TargetKind.AtMostTimesApache, 1),
            new MemoryTarget("resident kB each", TargetKind.AtMostTimesApache, 0.8)),
    ];

    private static IEnumerable<ResultRow> Rows(string work, Func<MeasuredServer, double[]> measure, params MemoryTarget[] metrics)
    {
        Console.Error.WriteLine(work);
        double[] resident = [], live = [], apache = [];
        double[] MeasureIf(bool isNeeded, Func<MeasuredServer> start)
        {
            using MeasuredServer? server = isNeeded ? start() : null;
            return server is null ? [.. metrics.Select(static _ => double.NaN)] : measure(server);
        }

        Parallel.Invoke(
            () => resident = MeasureIf(metrics.Any(static metric => !metric.IsLive), static () => MeasuredServer.Coordination(withLive: false)),
            () => live = MeasureIf(metrics.Any(static metric => metric.IsLive), static () => MeasuredServer.Coordination(withLive: true)),
            () => apache = MeasureIf(KnownServers.ApacheIsInstalled, MeasuredServer.Apache));
        return metrics.Select((metric, i) => new ResultRow
        {
            WorkloadName = work,
            MetricName = metric.MetricName,
            Coordination = metric.IsLive ? live[i] : resident[i],
            Apache = apache[i],
            Kind = metric.Kind,
            Threshold = metric.Threshold,
        });
    }

    private static double[] Znodes(MeasuredServer server)
    {
        long before = server.Live();
        DataLoader.OneParent(server.Process.EndPoint, Count);
        Thread.Sleep(2000);
        long resident = server.Resident;
        return [resident / Mega, (double)(server.Live() - before) / Count];
    }

    private static double[] Watches(MeasuredServer server, int znodes, Func<int, int, int> znodeOf)
    {
        DataLoader.OneParent(server.Process.EndPoint, znodes);
        List<BulkSession> sessions = Open(server, WatchingSessions);
        try
        {
            DataLoader.Ping(sessions);
            long before = server.Live();
            DataLoader.Ping(sessions);
            DataLoader.Watch(sessions, Count / WatchingSessions, (session, i) => DataLoader.UnderOneParent(znodeOf(session, i)));
            return [(double)(server.Live() - before) / Count];
        }
        finally
        {
            sessions.ForEach(static session => session.Dispose());
        }
    }

    private static double[] Connections(MeasuredServer server)
    {
        Thread.Sleep(3000);
        long before = server.Resident;
        List<BulkSession> sessions = Open(server, IdleSessions);
        try
        {
            Thread.Sleep(2000);
            return [before / Mega, (server.Resident - before) / 1024.0 / IdleSessions];
        }
        finally
        {
            sessions.ForEach(static session => session.Dispose());
        }
    }

    private static List<BulkSession> Open(MeasuredServer server, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => new BulkSession(server.Process.EndPoint))];

    private readonly record struct MemoryTarget(string MetricName, TargetKind Kind, double Threshold, bool IsLive = false);
}
