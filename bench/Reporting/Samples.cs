using Coordination.Bench.Load;

namespace Coordination.Bench.Reporting;

/// <summary>The repeated samples of one workload on one server. The median of each metric is computed separately.</summary>
internal sealed class Samples
{
    private readonly List<Sample> _all = [];

    /// <summary>Warms up and then samples each of the compared systems. The order alternates between runs to avoid bias.</summary>
    public static Samples[] Alternate(int runs, TimeSpan warmUp, TimeSpan duration, params Func<TimeSpan, Sample>[] sides)
    {
        Samples[] samples = [.. sides.Select(static _ => new Samples())];
        Array.ForEach(sides, side => side(warmUp));
        for (int run = 0; run < runs; run++)
        {
            foreach ((int index, Func<TimeSpan, Sample> side) in run % 2 == 0 ? sides.Index() : sides.Index().Reverse())
                samples[index].Add(side(duration));
        }

        return samples;
    }

    public void Add(Sample sample) => _all.Add(sample);

    public double PerSecond => Median(sample => sample.PerSecond);

    public double P50 => Median(sample => sample.P50);

    public double P99 => Median(sample => sample.P99);

    public double ServerCpu => Median(sample => sample.ServerCpu);

    public double GeneratorLoad => Median(sample => sample.GeneratorLoad);

    /// <summary>The median throughput, followed by the lowest and the highest.</summary>
    public string RateWithRange => _all.Count == 0
        ? ""
        : $"{Table.Rounded(PerSecond)} ({Table.Rounded(_all.Min(sample => sample.PerSecond))} to {Table.Rounded(_all.Max(sample => sample.PerSecond))})";

    /// <summary>The median ratio of samples from the same run, in which a drift of the machine's speed cancels out.</summary>
    public double RatioTo(Samples other, Func<Sample, double> metricOf) =>
        Trials.MedianOf(_all.Zip(other._all, (own, theirs) => metricOf(own) / metricOf(theirs)));

    private double Median(Func<Sample, double> metricOf) => Trials.MedianOf(_all.Select(metricOf));
}
