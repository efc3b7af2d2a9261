namespace Coordination.Bench.Reporting;

/// <summary>The results of repeated trials of one measurement.</summary>
internal sealed class Trials
{
    private readonly List<double> _all = [];

    public void Add(double value) => _all.Add(value);

    /// <summary>The median, or NaN if there are no results.</summary>
    public double Median
    {
        get
        {
            double[] sorted = [.. _all.Order()];
            if (sorted.Length == 0)
                return double.NaN;
            int middle = sorted.Length / 2;
            return sorted.Length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
        }
    }

    /// <summary>The maximum, or NaN if there are no results.</summary>
    public double Maximum => _all.Count == 0 ? double.NaN : _all.Max();
}
