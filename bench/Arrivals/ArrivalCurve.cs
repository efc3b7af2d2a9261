using Coordination.Bench.Reporting;

namespace Coordination.Bench.Arrivals;

/// <summary>The p99 of one system on one disk, at each rate that ran.</summary>
/// <param name="Delay">The milliseconds that were added to each fsync.</param>
/// <param name="HighestRate">The result of the search, or 0 if no rate held.</param>
/// <param name="P99ByRate">Milliseconds, or infinity if the rate missed the limit by an unknown amount.</param>
internal sealed record ArrivalCurve(string System, int Servers, int Delay, int HighestRate, IReadOnlyDictionary<int, double> P99ByRate)
{
    public string Disk => Delay == 0 ? "local disk" : $"+{Delay} ms per fsync";

    /// <summary>A run that failed or stopped early has no true p99. It counts as infinite, because omitting it would keep only the lucky runs.</summary>
    public static Dictionary<int, double> MediansOf(IEnumerable<ArrivalRun> runs) => runs
        .GroupBy(static run => run.Rate, static run => run.HasStoppedEarly || run.Failed > 0 ? double.PositiveInfinity : run.P99)
        .ToDictionary(static rate => rate.Key, Trials.MedianOf);
}
