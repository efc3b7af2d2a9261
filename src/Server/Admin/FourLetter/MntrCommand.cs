using System.Globalization;
using Coordination.Server.Statistics;

namespace Coordination.Server.Admin;

/// <summary>The command <c>mntr</c>, which prints the <see cref="ServerStatus"/> as flat keys and values.</summary>
internal static class MntrCommand
{
    public static string Write(ServerStatus status, SystemStatistics system) => string.Concat(
        from pair in Flatten(status, system.OpenDescriptors, system.MaxDescriptors).Concat(Space(system))
        select string.Create(CultureInfo.InvariantCulture, $"zk_{pair.Name}\t{(pair.Value is double fraction ? Format(fraction) : pair.Value)}\n"));

    /// <summary>Returns the <c>mntr</c> keys, without their prefix, and values. A value is a string, a long or a double.</summary>
    public static IEnumerable<(string Name, object? Value)> Flatten(ServerStatus status, long openFiles, long maxFiles) => status.Metrics
        .SelectMany(Flatten)
        .Append(("open_file_descriptor_count", openFiles))
        .Append(("max_file_descriptor_count", maxFiles));

    public static string Format(double fraction) => fraction.ToString("0.0#####", CultureInfo.InvariantCulture);

    private static (string Name, object? Value)[] Space(SystemStatistics system) =>
        system.Space is { } space ? [("disk_free_bytes", space.Free), ("disk_total_bytes", space.Total)] : [];

    private static IEnumerable<(string Name, object? Value)> Flatten(Metric metric)
    {
        // Sanitize the metric's key: it can be a znode name, and monitoring tools accept only word characters, dots and dashes.
        string name = metric.Key is null ? metric.Name
            : $"{Uri.EscapeDataString(metric.Key).Replace("~", "%7E", StringComparison.Ordinal).Replace('%', '_')}_{metric.Name}";
        return metric switch
        {
            TextMetric text => [(name, text.Text)],
            NumberMetric { Kind: NumberKind.Fraction } number => [(name, number.Value)],
            NumberMetric number => [(name, (long)number.Value)],
            _ => Flatten(name, (SummaryMetric)metric),
        };
    }

    private static IEnumerable<(string Name, object? Value)> Flatten(string name, SummaryMetric summary)
    {
        Summary totals = summary.Totals;
        yield return ($"avg_{name}", Math.Round(totals.Average, 4));
        yield return ($"min_{name}", totals.Min);
        yield return ($"max_{name}", totals.Max);
        yield return ($"cnt_{name}", totals.Count);
        yield return ($"sum_{name}", totals.Total);
        foreach (Quantile quantile in summary.Percentiles)
            yield return ($"p{quantile.Share.ToString(".00#", CultureInfo.InvariantCulture)[1..]}_{name}", (long)quantile.Value);
    }
}
