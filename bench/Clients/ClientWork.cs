using Coordination.Bench.Reporting;

namespace Coordination.Bench.Clients;

/// <summary>One metric of a workload, and its target.</summary>
/// <param name="Figure">The name and unit of the metric.</param>
/// <param name="Of">Reads the metric from a sample.</param>
/// <param name="Kind">How the result is compared with the target, and whether the target is relative to the Java client.</param>
/// <param name="Bar">The target, as a ratio or an absolute value.</param>
internal sealed record ClientDemand(string Figure, Func<ClientSample, double> Of, BarKind Kind, double Bar)
{
    public static ClientDemand Throughput(double bar) => new("cycles/s", static sample => sample.PerSecond, BarKind.AtLeastTimesApache, bar);

    public static ClientDemand CpuPerCycle(double bar) =>
        new("client CPU µs/cycle", static sample => sample.Cpu, BarKind.AtMostTimesApache, bar);

    public static ClientDemand P99(double bar) => new("p99 µs", static sample => sample.P99, BarKind.AtMostTimesApache, bar);
}

/// <summary>A workload that both clients run against one of the servers.</summary>
/// <param name="Name">The name in the results.</param>
/// <param name="Order">
/// <c>lock</c>, <c>release</c> or <c>get</c>. With <c>release</c>, the .NET client does not wait for the server to confirm the release. The
/// Java client always waits.
/// </param>
/// <param name="Count">The number of contenders, each with its own session, or of requests in flight on one connection.</param>
/// <param name="OnApache">Whether to use Apache ZooKeeper's server instead of Coordination's.</param>
/// <param name="Demands">The metrics and their targets.</param>
internal sealed record ClientWork(string Name, string Order, int Count, bool OnApache, params ClientDemand[] Demands)
{
    private const int Contenders = 10;
    private const int InFlight = 100;

    /// <summary>All client workloads.</summary>
    public static IReadOnlyList<ClientWork> All { get; } =
    [
        new("lock, 10 contenders, Coordination server", "lock", Contenders, OnApache: false, ClientDemand.Throughput(2)),
        new("lock, 10 contenders, Coordination server, `using`", "release", Contenders, OnApache: false, ClientDemand.Throughput(2)),
        new("lock, uncontended, Coordination server", "lock", 1, OnApache: false,
            ClientDemand.Throughput(1.3), ClientDemand.CpuPerCycle(0.35)),
        new("lock, uncontended, Coordination server, `using`", "release", 1, OnApache: false,
            ClientDemand.Throughput(1.3), ClientDemand.CpuPerCycle(0.35)),
        new("lock, 10 contenders, Apache server", "lock", Contenders, OnApache: true, ClientDemand.Throughput(1), ClientDemand.P99(1)),
        new("lock, uncontended, Apache server", "lock", 1, OnApache: true, ClientDemand.Throughput(1), ClientDemand.P99(1)),
        new("get, one connection, 100 in flight, Coordination server", "get", InFlight, OnApache: false,
            new("requests/CPU second", static sample => 1e6 / sample.Cpu, BarKind.AtLeastTimesApache, 3),
            new("allocated bytes/get", static sample => sample.Allocated, BarKind.AtMost, 500)),
    ];
}
