using Coordination.Bench.Load;
using Coordination.Bench.Standalone;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>An ensemble workload and its performance targets. Its sessions are spread over all servers.</summary>
/// <param name="Drive">Runs the workload on an ensemble for about the given time.</param>
internal sealed record EnsembleWorkload(string Name, Func<EnsembleProcesses, TimeSpan, Sample> Drive, params MetricTarget[] Metrics)
{
    /// <summary>Whether the workload sends one write at a time, so that <see cref="Floor"/> is a lower bound for its latency.</summary>
    public bool IsSingle { get; init; }
}

/// <summary>The ensemble workloads, in table order. Values are 100 B unless the name says otherwise.</summary>
internal static class EnsembleWorkloads
{
    private const int ValueSize = 100;

    public static IReadOnlyList<EnsembleWorkload> Workloads { get; } =
    [
        Load("create 10x10", Workload.Create, 10, 10, MetricTarget.Throughput(2.5), MetricTarget.Cpu(0.35)),
        Load("set 10x10", Workload.Set, 10, 10, MetricTarget.Throughput(2.5), MetricTarget.Cpu(0.35)),
        Load("create 10x100", Workload.Create, 10, 100, MetricTarget.Throughput(2.5), MetricTarget.P99(0.2)),
        Load("set 10x100", Workload.Set, 10, 100, MetricTarget.Throughput(2.5), MetricTarget.P99(0.2)),
        Load("create 1x1", Workload.Create, 1, 1, MetricTarget.P50(0.5), MetricTarget.P99(0.6), MetricTarget.Cpu(0.35)) with { IsSingle = true },
        Load("set 1x1", Workload.Set, 1, 1, MetricTarget.P50(0.6), MetricTarget.P99(0.6), MetricTarget.Cpu(0.35)) with { IsSingle = true },
        Load("get 10x10", Workload.Get, 10, 10, MetricTarget.Throughput(3), MetricTarget.Cpu(0.3)),
        Load("mixed 90/10, 10x10", Workload.Mixed, 10, 10, MetricTarget.Throughput(2.5), MetricTarget.Cpu(0.35)),
        new(
            "set 4x1, 256 KiB",
            static (ensemble, duration) => new LoadDriver(ensemble.Target).Drive(new Cell(Workload.Set, 4, 1, 256 * 1024), duration),
            MetricTarget.Throughput(3)),
        new(
            "lock recipe, 10 contenders",
            static (ensemble, duration) => new LockContest(ensemble.Target).Drive(10, duration),
            MetricTarget.Cpu(0.35, "acquire")),
        new(
            "open and close a session, 16 at a time",
            static (ensemble, duration) => new SessionChurn(ensemble.Target).Drive(16, duration),
            MetricTarget.Throughput(1.7),
            MetricTarget.Cpu(0.6)),
    ];

    private static EnsembleWorkload Load(string name, Workload workload, int sessions, int pipeline, params MetricTarget[] metrics) => new(
        name,
        (ensemble, duration) => new LoadDriver(ensemble.Target).Drive(new Cell(workload, sessions, pipeline, ValueSize), duration),
        metrics);
}
