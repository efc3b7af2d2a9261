using Coordination.Bench.Load;

namespace Coordination.Bench.Reporting;

/// <summary>The repeated samples of one cell on one server. The median of each metric is computed separately.</summary>
internal sealed class Samples
{
    private readonly List<Sample> _all = [];

    public void Add(Sample sample) => _all.Add(sample);

    public double PerSecond => Median(sample => sample.PerSecond);

    public double P50 => Median(sample => sample.P50);

    public double P99 => Median(sample => sample.P99);

    public double ServerCpu => Median(sample => sample.ServerCpu);

    public double GeneratorLoad => Median(sample => sample.GeneratorLoad);

    private double Median(Func<Sample, double> figure) => Trials.MedianOf(_all.Select(figure));
}
