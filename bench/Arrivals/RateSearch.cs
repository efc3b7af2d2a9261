using System.Globalization;
using Coordination.Bench.Reporting;

namespace Coordination.Bench.Arrivals;

/// <summary>
/// Raises the rate after a run that held, and lowers it after one that did not. It finds the limit several times, because one pause of the
/// machine can decide a run's p99.
/// </summary>
internal sealed class RateSearch(double firstRate, int repetitions)
{
    private const int LowestRate = 30;

    /// <summary>Each change of direction selects the next step.</summary>
    private static readonly double[] Steps = [1.5, 1.2, 1.1];

    /// <summary>The runs that held while the smallest step up did not. A failure at the lowest rate also counts, so the search ends.</summary>
    private readonly List<ArrivalRun> _limits = [];
    private readonly List<ArrivalRun> _runs = [];
    private int _turns;

    /// <summary>The rate to try next.</summary>
    public int Rate { get; private set; } = Round(firstRate);

    /// <summary>The requests that failed in any run, including those above the limit.</summary>
    public int Failed => _runs.Sum(static run => run.Failed);

    public IReadOnlyList<ArrivalRun> Runs => _runs;

    public bool IsComplete => _limits.Count == repetitions;

    public ArrivalRun Median => _limits.OrderBy(static run => run.Rate).ElementAt((_limits.Count - 1) / 2);

    public string Range => $"{Table.Rounded(_limits.Min(static run => run.Rate))} to {Table.Rounded(_limits.Max(static run => run.Rate))}";

    public void Add(ArrivalRun run)
    {
        ArrivalRun? previous = _runs.LastOrDefault();
        if (!run.Holds && run.Rate == LowestRate)
            _limits.Add(run);
        else if (!run.Holds && previous is { Holds: true } && _turns >= Steps.Length - 1)
            _limits.Add(previous);

        if (previous is not null && previous.Holds != run.Holds)
            _turns++;
        double step = Steps[Math.Min(_turns, Steps.Length - 1)];
        Rate = Round(run.Holds ? Rate * step : Rate / step);
        _runs.Add(run);
    }

    /// <summary>Keeps two significant digits, so that a published rate is one that ran.</summary>
    public static int Round(double rate) =>
        Math.Max(LowestRate, (int)double.Parse(rate.ToString("E1", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture));
}
