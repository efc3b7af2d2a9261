using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Standalone;

/// <summary>One metric of a workload, and its performance target.</summary>
/// <param name="Of">Reads the metric from one server's samples.</param>
internal sealed record MetricTarget(string MetricName, Func<Samples, double> Of, TargetKind Kind, double Threshold)
{
    public static MetricTarget Throughput(double threshold) => new("operations/s", samples => samples.PerSecond, TargetKind.AtLeastTimesApache, threshold);

    public static MetricTarget Cpu(double threshold, string per = "op") => new($"CPU µs/{per}", samples => samples.ServerCpu, TargetKind.AtMostTimesApache, threshold);

    public static MetricTarget P50(double threshold, string name = "p50 µs") => new(name, samples => samples.P50, TargetKind.AtMostTimesApache, threshold);

    public static MetricTarget P99(double threshold) => new("p99 µs", samples => samples.P99, TargetKind.AtMostTimesApache, threshold);
}

/// <summary>A workload for a standalone server, and its performance targets.</summary>
/// <param name="Drive">Runs the workload on a server for about the given time.</param>
internal sealed record StandaloneWorkload(string Name, Func<ServerUnderLoad, TimeSpan, Sample> Drive, params MetricTarget[] Metrics)
{
    /// <summary>The stub server that this workload is compared with.</summary>
    public StubKind Stub { get; init; } = StubKind.Synced;

}

/// <summary>The kind of stub server. A stub does almost no work, so it shows the best result that this machine can measure.</summary>
internal enum StubKind
{
    None,

    /// <summary>The stub fsyncs every write.</summary>
    Synced,

    /// <summary>The stub writes no log.</summary>
    WithoutLog,
}

/// <summary>A measured server, with the watchers that stay connected between rounds.</summary>
internal sealed class ServerUnderLoad(ServerProcess server, StubKind stub) : IDisposable
{
    private WatchFanOut? _watchers;

    public string Name => server.Name;

    /// <summary>The kind of stub, or <see cref="StubKind.None"/> for a real server.</summary>
    public StubKind Stub => stub;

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
