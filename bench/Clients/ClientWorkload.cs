using Coordination.Bench.Reporting;

namespace Coordination.Bench.Clients;

/// <summary>One metric of a workload, and its performance target.</summary>
/// <param name="Of">Reads the metric from a sample.</param>
/// <param name="Threshold">The target: an absolute value or a multiple of the Java client's result, depending on the kind.</param>
internal sealed record ClientMetric(string MetricName, Func<ClientSample, double> Of, TargetKind Kind, double Threshold)
{
    public static ClientMetric Throughput(double threshold) => new("cycles/s", static sample => sample.PerSecond, TargetKind.AtLeastTimesApache, threshold);

    public static ClientMetric CpuPerCycle(double threshold) =>
        new("client CPU µs/cycle", static sample => sample.Cpu, TargetKind.AtMostTimesApache, threshold);

    public static ClientMetric P99(double threshold) => new("p99 µs", static sample => sample.P99, TargetKind.AtMostTimesApache, threshold);
}

/// <summary>A workload that both clients run against one of the servers.</summary>
/// <param name="Name">The name in the results.</param>
/// <param name="Order">
/// <c>lock</c>, <c>release</c>, <c>get</c>, <c>queue</c> or <c>worker</c>. With <c>release</c>, the .NET client does not wait for the server to confirm the release. The
/// Java client always waits.
/// </param>
/// <param name="Count">The number of contenders, each with its own session, of requests in flight on one connection, or of queued items.</param>
/// <param name="OnApache">Whether to use Apache ZooKeeper's server instead of Coordination's.</param>
/// <param name="Metrics">The metrics and their targets.</param>
internal sealed record ClientWorkload(string Name, string Order, int Count, bool OnApache, params ClientMetric[] Metrics)
{
    private const int Contenders = 10;
    private const int InFlight = 100;
    private const int Backlog = 10_000;

    public static IReadOnlyList<ClientWorkload> All { get; } =
    [
        new("lock, 10 contenders, Coordination server", "lock", Contenders, OnApache: false, ClientMetric.Throughput(2)),
        new("lock, 10 contenders, Coordination server, `using`", "release", Contenders, OnApache: false, ClientMetric.Throughput(2)),
        new("lock, uncontended, Coordination server", "lock", 1, OnApache: false,
            ClientMetric.Throughput(1.3), ClientMetric.CpuPerCycle(0.35)),
        new("lock, uncontended, Coordination server, `using`", "release", 1, OnApache: false,
            ClientMetric.Throughput(1.3), ClientMetric.CpuPerCycle(0.35)),
        new("lock, 10 contenders, Apache server", "lock", Contenders, OnApache: true, ClientMetric.Throughput(1), ClientMetric.P99(1)),
        new("lock, uncontended, Apache server", "lock", 1, OnApache: true, ClientMetric.Throughput(1), ClientMetric.P99(1)),
        new("get, one connection, 100 in flight, Coordination server", "get", InFlight, OnApache: false,
            new("requests/CPU second", static sample => 1e6 / sample.Cpu, TargetKind.AtLeastTimesApache, 3),
            new("allocated bytes/get", static sample => sample.Allocated, TargetKind.AtMost, 500)),
        new("queue, one consumer, 1,000 items, Coordination server", "queue", Backlog / 10, OnApache: false, ClientMetric.Throughput(2)),
        new("queue, hosted JSON worker, 1,000 items, Coordination server", "worker", Backlog / 10, OnApache: false, ClientMetric.Throughput(2)),
        new("queue, hosted JSON worker, 10,000 items, Coordination server", "worker", Backlog, OnApache: false, ClientMetric.Throughput(2)),
        new("queue, one consumer, 10,000 items, Coordination server", "queue", Backlog, OnApache: false, ClientMetric.Throughput(2)),
        new("queue, one consumer, 10,000 items, Apache server", "queue", Backlog, OnApache: true, ClientMetric.Throughput(2)),
    ];

    /// <summary>The same workload for a warm-up or a quick run. A queue's sample lasts until its items are gone, so it gets fewer.</summary>
    public ClientWorkload Brief => Order is "queue" or "worker" ? this with { Count = Count / 50 } : this;
}
