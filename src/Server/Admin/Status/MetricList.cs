using System.Collections.Immutable;
using Coordination.Server.Statistics;

namespace Coordination.Server.Admin;

/// <summary>Copies live statistics into immutable metrics.</summary>
/// <param name="now">The monotonic time in milliseconds, which advances the window of recent percentiles.</param>
internal sealed class MetricList(long now)
{
    private static readonly double[] MntrQuantiles = [0.5, 0.95, 0.99, 0.999];
    private static readonly double[] PrometheusQuantiles = [0.5, 0.9, 0.99];

    private readonly ImmutableArray<Metric>.Builder _metrics = ImmutableArray.CreateBuilder<Metric>(128);

    public void Text(string name, string text) => _metrics.Add(new TextMetric(name, text));

    public void Gauge(string name, long value, string? key = null) => _metrics.Add(new NumberMetric(name, value) { Key = key });

    public void Fraction(string name, double value) => _metrics.Add(new NumberMetric(name, value, NumberKind.Fraction));

    public void Counter(string name, long value, string? key = null) =>
        _metrics.Add(new NumberMetric(name, value, NumberKind.Counter) { Key = key });

    public void Totals(string name, Summary totals, string? key = null) => _metrics.Add(new SummaryMetric(name, totals, [], []) { Key = key });

    /// <summary>Adds a summary of a value that is measured once, at startup. The value is null if that startup step was skipped.</summary>
    public void Once(string name, long? value)
    {
        Summary totals = default;
        if (value is not null)
            totals.Add(value.Value);
        _metrics.Add(new SummaryMetric(name, totals, [], [new Quantile(0.5, value ?? double.NaN)]));
    }

    /// <summary>Adds what Apache calls a basic summary: totals, and the median for Prometheus.</summary>
    public void Basic(string name, Distribution values) => _metrics.Add(new SummaryMetric(name, values.Summary, [], [Recent(values, 0.5)]));

    /// <summary>Adds what Apache calls an advanced summary: totals and percentiles.</summary>
    public void Detailed(string name, Distribution values) => _metrics.Add(new SummaryMetric(
        name,
        values.Summary,
        [.. MntrQuantiles.Select(share => new Quantile(share, values.Percentile(share)))],
        [.. PrometheusQuantiles.Select(share => Recent(values, share))]));

    public ImmutableArray<Metric> ToImmutable() => _metrics.ToImmutable();

    private Quantile Recent(Distribution values, double share) => new(share, values.RecentPercentile(share, now) ?? double.NaN);
}
