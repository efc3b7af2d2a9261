using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Bars;

/// <summary>One metric of a workload, and its target.</summary>
/// <param name="Figure">The name and unit of the metric.</param>
/// <param name="Of">Reads the metric from one server's samples.</param>
/// <param name="Kind">How the result is compared with the target.</param>
/// <param name="Bar">The target ratio.</param>
internal sealed record BarDemand(string Figure, Func<Samples, double> Of, BarKind Kind, double Bar)
{
    public static BarDemand Throughput(double bar) => new("operations/s", samples => samples.PerSecond, BarKind.AtLeastTimesApache, bar);

    public static BarDemand Cpu(double bar, string per = "op") => new($"CPU µs/{per}", samples => samples.ServerCpu, BarKind.AtMostTimesApache, bar);

    public static BarDemand P50(double bar, string name = "p50 µs") => new(name, samples => samples.P50, BarKind.AtMostTimesApache, bar);

    public static BarDemand P99(double bar) => new("p99 µs", samples => samples.P99, BarKind.AtMostTimesApache, bar);
}

/// <summary>A standalone workload and its targets.</summary>
/// <param name="Name">The name in the results.</param>
/// <param name="Drive">Runs the workload on a server for about the given time.</param>
/// <param name="Demands">The metrics and their targets.</param>
internal sealed record BarWork(string Name, Func<BarTarget, TimeSpan, Sample> Drive, params BarDemand[] Demands)
{
    /// <summary>The stub server that this workload is compared with.</summary>
    public BarStub Stub { get; init; } = BarStub.Synced;

}

/// <summary>The kind of stub server. A stub shows the limit that the load generator and the machine impose.</summary>
internal enum BarStub
{
    None,

    /// <summary>The stub fsyncs every write.</summary>
    Synced,

    /// <summary>The stub writes no log.</summary>
    WithoutLog,
}

/// <summary>A measured server, with the watchers that stay connected between rounds.</summary>
internal sealed class BarTarget(ServerProcess server, BarStub stub) : IDisposable
{
    private WatchFanOut? _watchers;

    public string Name => server.Name;

    /// <summary>The kind of stub, or <see cref="BarStub.None"/> for a real server.</summary>
    public BarStub Stub => stub;

    public ServerProcess Server => server;

    public Sample Load(Workload workload, int sessions, int pipeline, int valueSize, TimeSpan duration) =>
        server.Driver.Drive(new Cell(workload, sessions, pipeline, valueSize), duration);

    public Sample OpenAndClose(int concurrency, TimeSpan duration) => server.Churn.Drive(concurrency, duration);

    public Sample FanOut(int watchers, int rounds)
    {
        _watchers ??= new WatchFanOut(server.EndPoint, server.Id);
        return _watchers.Drive(watchers, rounds);
    }

    public Sample Lock(int contenders, TimeSpan duration) => new LockContest(server.EndPoint, server.Id).Drive(contenders, duration);

    /// <summary>Closes the watchers' sessions, so that they do not affect the next measurement.</summary>
    public void EndWatching()
    {
        _watchers?.Dispose();
        _watchers = null;
    }

    public void Dispose()
    {
        EndWatching();
        server.Dispose();
    }
}
