namespace Coordination.Bench.Reporting;

/// <summary>The results of repeated trials of one measurement.</summary>
internal sealed class Trials
{
    private readonly List<double> _all = [];

    public void Add(double value) => _all.Add(value);

    /// <summary>The median, or NaN if there are no results.</summary>
    public double Median => MedianOf(_all);

    /// <summary>The maximum, or NaN if there are no results.</summary>
    public double Maximum => _all.Count == 0 ? double.NaN : _all.Max();

    public static double MedianOf(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted.Length == 0 ? double.NaN : (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }
}
