using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Footprint;

/// <summary>Measures the time from starting a server until it grants a session, on an empty directory and on a large tree.</summary>
internal static class StartRun
{
    private const int Znodes = 1_000_000;

    public static IReadOnlyList<ResultRow> Measure(int runs) =>
    [
        Row("cold start to the first response", 1, start => ColdStarts(start, runs)),
        Row("restart with 1,000,000 znodes", 0.35, start => Restarts(start, runs)),
    ];

    private static double ColdStarts(Func<ServerProcess> start, int runs) => Trials.MedianOf(Enumerable.Range(0, runs).Select(_ =>
    {
        using ServerProcess server = start();
        return server.TimeToServe.TotalMilliseconds;
    }));

    private static double Restarts(Func<ServerProcess> start, int runs)
    {
        using ServerProcess server = start();
        DataLoader.OneParent(server.EndPoint, Znodes);
        return Trials.MedianOf(Enumerable.Range(0, runs).Select(_ => server.Restart().TotalMilliseconds));
    }

    private static ResultRow Row(string work, double threshold, Func<Func<ServerProcess>, double> measure) => new()
    {
        WorkloadName = work,
        MetricName = "ms",
        Coordination = measure(static () => KnownServers.Coordination(KnownServers.CoordinationName, [])),
        Apache = KnownServers.ApacheIsInstalled ? measure(static () => KnownServers.Apache()) : double.NaN,
        Kind = TargetKind.AtMostTimesApache,
        Threshold = threshold,
    };
}
