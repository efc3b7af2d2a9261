using Coordination.Bench.Footprint;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;

namespace Coordination.Bench.Standalone;

/// <summary>The standalone workloads and their targets, in table order. Values are 100 B unless the name says otherwise.</summary>
internal static class StandaloneWorkloads
{
    private const int Watchers = 1000;

    public static IReadOnlyList<StandaloneWorkload> Workloads { get; } =
    [
        Load("get 10x10", Workload.Get, 10, 10, 100, MetricTarget.Throughput(3), MetricTarget.Cpu(0.3)),
        Load("get 1x1", Workload.Get, 1, 1, 100, MetricTarget.P50(0.5), MetricTarget.Cpu(0.5)),
        Load("create 10x10", Workload.Create, 10, 10, 100, MetricTarget.Throughput(4), MetricTarget.Cpu(0.35)),
        Load("set 10x10", Workload.Set, 10, 10, 100, MetricTarget.Throughput(2.5), MetricTarget.Cpu(0.35)),
        Load("create 1x1", Workload.Create, 1, 1, 100, MetricTarget.P50(0.75)),
        Load("set 1x1", Workload.Set, 1, 1, 100, MetricTarget.P50(0.75)),
        Load("create 10x100", Workload.Create, 10, 100, 100, MetricTarget.P99(0.3)),
        Load("set 10x100", Workload.Set, 10, 100, 100, MetricTarget.P99(0.3)),
        Load("create 10x100, 1 KiB", Workload.Create, 10, 100, 1024, MetricTarget.P99(0.3)),
        Load("set 10x100, 1 KiB", Workload.Set, 10, 100, 1024, MetricTarget.P99(0.3)),
        Load("mixed 90/10, 50x10", Workload.Mixed, 50, 10, 100, MetricTarget.Throughput(2.5), MetricTarget.Cpu(0.35)),
        Load("mixed 90/10, 500x1", Workload.Mixed, 500, 1, 100, MetricTarget.Throughput(3)),
        Load("set 4x1, 256 KiB", Workload.Set, 4, 1, 256 * 1024, MetricTarget.Throughput(3)),
        new(
            "open and close a session, 16 at a time",
            (target, duration) => target.OpenAndClose(16, duration),
            MetricTarget.Throughput(1.4),
            MetricTarget.Cpu(0.7))
        {
            Stub = StubKind.WithoutLog,
        },
        new(
            "one change seen by 1,000 watchers",
            (target, duration) => target.FanOut(Watchers, Math.Max(5, (int)(duration.TotalSeconds * 20))),
            MetricTarget.P50(0.3, "µs to the last event")),
        new(
            "lock recipe, 10 contenders",
            (target, duration) => target.Lock(10, duration),
            MetricTarget.Cpu(0.35, "acquire"))
        {
            Stub = StubKind.None,
        },
    ];

    /// <summary>
    /// The startup, snapshot and memory measurements, which start their own servers and run after <see cref="Workloads"/>. Memory comes last,
    /// because it takes longest and other load on the machine does not affect it.
    /// </summary>
    public static IReadOnlyList<(string Name, Func<int, IReadOnlyList<ResultRow>> Measure)> OnDedicatedServers { get; } =
    [
        ("start", StartRun.Measure),
        ("snapshot", SnapshotRun.Measure),
        ("memory", static _ => MemoryRun.Measure()),
    ];

    private static StandaloneWorkload Load(
        string name, Workload workload, int sessions, int pipeline, int valueSize, params MetricTarget[] metrics) =>
        new(name, (target, duration) => target.Load(workload, sessions, pipeline, valueSize, duration), metrics);
}
