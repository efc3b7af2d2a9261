using System.Diagnostics;
using Coordination.Bench.Native;

namespace Coordination.Bench.Load;

/// <summary>Measures the elapsed time, and the CPU time of the servers and the load generator, since the meter was created.</summary>
internal sealed class SampleMeter(LoadTarget target)
{
    private readonly ProcessUsage _serversBefore = target.Usage();
    private readonly TimeSpan _generatorBefore = Environment.CpuUsage.TotalTime;
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_startedAt);

    public Sample Finish(LatencyHistogram latency) => Finish(latency.Count) with { P50 = latency.Percentile(0.5), P99 = latency.Percentile(0.99) };

    /// <summary>Returns a sample without latencies.</summary>
    public Sample Finish(long operations)
    {
        (double seconds, TimeSpan generator) = (Elapsed.TotalSeconds, Environment.CpuUsage.TotalTime - _generatorBefore);
        ProcessUsage servers = target.Usage();
        return new Sample
        {
            Operations = operations,
            Seconds = seconds,
            P50 = double.NaN,
            P99 = double.NaN,
            ServerCpu = (servers.CpuSeconds - _serversBefore.CpuSeconds) * 1e6 / operations,
            GeneratorLoad = generator.TotalSeconds / seconds,
            ResidentBytes = servers.ResidentBytes,
        };
    }
}
