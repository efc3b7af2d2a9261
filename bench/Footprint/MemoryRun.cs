using Coordination.Bench.Reporting;

namespace Coordination.Bench.Footprint;

/// <summary>How much data the memory benchmark creates.</summary>
/// <param name="Znodes">Znodes of 100 B.</param>
/// <param name="Watches">Watches of all sessions together.</param>
/// <param name="Connections">Idle sessions.</param>
internal sealed record FootprintSize(int Znodes, int Watches, int Connections)
{
    public const int WatchingSessions = 100;

    public static FootprintSize Full { get; } = new(1_000_000, 1_000_000, 5_000);

    public static FootprintSize Few { get; } = new(10_000, 10_000, 200);
}

/// <summary>
/// Compares the memory of both servers, with a fresh server for each workload and run. The resident set comes from the Native AOT build.
/// Live bytes need a startup hook, so they come from the JIT build.
/// </summary>
internal sealed class MemoryRun(FootprintSize size, int runs)
{
    private const double Mega = 1024 * 1024;

    public IReadOnlyList<BarRow> Measure() =>
    [
        .. Rows(
            $"{size.Znodes:#,0} znodes of 100 B, one parent",
            server => Znodes(server, Filling.OneParent),
            new Demand("resident MB", BarKind.AtMostTimesApache, 0.25),
            new Demand("live bytes each", BarKind.AtMost, 260, IsLive: true)),
        .. Rows(
            $"{size.Znodes:#,0} znodes of 100 B, many parents",
            server => Znodes(server, Filling.ManyParents),
            new Demand("resident MB", BarKind.AtMostTimesApache, 0.25),
            new Demand("live bytes each", BarKind.AtMost, 260, IsLive: true)),
        .. Rows(
            $"{size.Watches:#,0} watches, 100 sessions, shared paths",
            SharedWatches,
            new Demand("live bytes each", BarKind.AtMost, 60, IsLive: true)),
        .. Rows(
            $"{size.Watches:#,0} watches, 100 sessions, one znode per watch",
            UniqueWatches,
            new Demand("live bytes each", BarKind.AtMost, 120, IsLive: true)),
        .. Rows(
            $"{size.Watches:#,0} watches, 100 sessions, nonexistent znodes",
            AbsentWatches,
            new Demand("live bytes each", BarKind.AtMost, 120, IsLive: true)),
        .. Rows(
            $"idle, then {size.Connections:#,0} connections",
            Connections,
            new Demand("resident MB, idle", BarKind.AtMostTimesApache, 1),
            new Demand("resident kB each", BarKind.AtMostTimesApache, 0.8)),
    ];

    private IEnumerable<BarRow> Rows(string work, Func<MeasuredServer, double[]> measure, params Demand[] demands)
    {
        Trials[] ours = [.. demands.Select(static _ => new Trials())];
        Trials[] apache = [.. demands.Select(static _ => new Trials())];
        for (int run = 1; run <= runs; run++)
        {
            Console.Error.WriteLine($"{work}, run {run} of {runs}");
            List<Action> sides = [.. demands.Select(static demand => demand.IsLive).Distinct().Select(isLive => (Action)(() =>
            {
                using MeasuredServer server = MeasuredServer.Ours(isLive);
                Add(ours, server, isLive);
            }))];
            if (Targets.KnownServers.ApacheIsInstalled)
            {
                sides.Add(() =>
                {
                    using MeasuredServer rival = MeasuredServer.Apache();
                    Add(apache, rival, isLive: null);
                });
            }

            Parallel.Invoke([.. sides]);
        }

        return demands.Select((demand, i) => new BarRow
        {
            Work = work,
            Figure = demand.Figure,
            Ours = ours[i].Median,
            Apache = apache[i].Median,
            Kind = demand.Kind,
            Bar = demand.Bar,
        });

        // One Apache server provides both the resident set and the live bytes, so isLive is null for it.
        void Add(Trials[] trials, MeasuredServer server, bool? isLive)
        {
            double[] figures = measure(server);
            for (int i = 0; i < demands.Length; i++)
            {
                if (isLive is null || isLive == demands[i].IsLive)
                    trials[i].Add(figures[i]);
            }
        }
    }

    private double[] Znodes(MeasuredServer server, Action<System.Net.IPEndPoint, int> fill)
    {
        long before = server.Live();
        fill(server.Process.EndPoint, size.Znodes);
        Thread.Sleep(2000);
        long resident = server.Resident;
        return [resident / Mega, (double)(server.Live() - before) / size.Znodes];
    }

    private double[] SharedWatches(MeasuredServer server)
    {
        int paths = size.Watches / FootprintSize.WatchingSessions;
        Filling.OneParent(server.Process.EndPoint, paths);
        return [Watches(server, (_, i) => Filling.UnderOneParent(i))];
    }

    private double[] UniqueWatches(MeasuredServer server)
    {
        Filling.OneParent(server.Process.EndPoint, size.Watches);
        return [Watches(server, (session, i) => Filling.UnderOneParent((i * FootprintSize.WatchingSessions) + session))];
    }

    private double[] AbsentWatches(MeasuredServer server) =>
        [Watches(server, (session, i) => Filling.Absent((i * FootprintSize.WatchingSessions) + session))];

    private double Watches(MeasuredServer server, Func<int, int, string> path)
    {
        List<BulkSession> sessions = Open(server, FootprintSize.WatchingSessions);
        try
        {
            Filling.Ping(sessions);
            long before = server.Live();
            Filling.Ping(sessions);
            Filling.Watch(sessions, size.Watches / FootprintSize.WatchingSessions, path);
            return (double)(server.Live() - before) / size.Watches;
        }
        finally
        {
            sessions.ForEach(static session => session.Dispose());
        }
    }

    private double[] Connections(MeasuredServer server)
    {
        Thread.Sleep(3000);
        long before = server.Resident;
        List<BulkSession> sessions = Open(server, size.Connections);
        try
        {
            Thread.Sleep(2000);
            return [before / Mega, (server.Resident - before) / 1024.0 / size.Connections];
        }
        finally
        {
            sessions.ForEach(static session => session.Dispose());
        }
    }

    private static List<BulkSession> Open(MeasuredServer server, int count)
    {
        var sessions = new List<BulkSession>();
        for (int i = 0; i < count; i++)
            sessions.Add(new BulkSession(server.Process.EndPoint));
        return sessions;
    }

    private readonly record struct Demand(string Figure, BarKind Kind, double Bar, bool IsLive = false);
}
