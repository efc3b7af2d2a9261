using System.Globalization;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Reporting;

/// <summary>Formats results and their performance targets as a table.</summary>
internal static class ResultTable
{
    public static Table Of(IEnumerable<ResultRow> rows) => Of(rows, "Standalone server (medians)", "Stub");

    /// <param name="beside">The heading of the reference column, such as "Stub".</param>
    public static Table Of(IEnumerable<ResultRow> rows, string title, string beside)
    {
        var table = new Table(
            title, "Workload", "Metric", KnownServers.CoordinationName, KnownServers.ApacheName, "Ratio", beside,
            $"Ratio to the {beside.ToLowerInvariant()}", Table.TargetColumn, Table.MetColumn, "Notes")
        {
            ConsoleOnly = [KnownServers.CoordinationName, KnownServers.ApacheName, beside, "Notes"],
        };
        foreach (ResultRow row in rows)
        {
            table.Add(
                row.WorkloadName,
                row.MetricName,
                Number(row.Coordination),
                Number(row.Apache),
                Table.Ratio(row.Ratio),
                Number(row.Stub),
                Table.Ratio(row.Coordination / row.Stub),
                DescribeTarget(row),
                row.IsMeasured ? (row.IsMet ? "yes" : "NO") : "not measured",
                row.Note);
        }

        return table;
    }

    /// <summary>Compares Coordination with one other product, whose results are stored in <see cref="ResultRow.Apache"/>.</summary>
    public static Table Beside(string otherProduct, IEnumerable<ResultRow> rows, string title)
    {
        var table = new Table(
            title, "Workload", "Metric", KnownServers.CoordinationName, otherProduct, "Ratio", Table.TargetColumn, Table.MetColumn)
        {
            ConsoleOnly = [KnownServers.CoordinationName, otherProduct],
        };
        foreach (ResultRow row in rows)
            table.Add(row.WorkloadName, row.MetricName, Number(row.Coordination), Number(row.Apache), Table.Ratio(row.Ratio), DescribeTarget(row), row.IsMet ? "yes" : "NO");
        return table;
    }

    /// <summary>Formats a command's last line of output, which reports how many targets were missed.</summary>
    public static string Outcome(int missed, int total) =>
        missed == 0 ? $"All {total} targets are met." : $"{missed} of {total} targets are not met.";

    /// <summary>Formats a row as one line of progress output.</summary>
    public static string Line(ResultRow row) =>
        $"{row.WorkloadName}, {row.MetricName}: {Number(row.Coordination)}, Apache {Number(row.Apache)}, stub {Number(row.Stub)}, "
        + $"{Table.Ratio(row.Ratio)} {DescribeTarget(row)}: {(row.IsMet ? "met" : "NOT MET")}";

    private static string DescribeTarget(ResultRow row) => row.Kind switch
    {
        TargetKind.AtLeastTimesApache when row.IsCapped =>
            $"≥ {Table.Number(row.Stub * ResultRow.ShareOfStub)} (80% of the stub, capped from {Factor(row)})",
        TargetKind.AtLeastTimesApache => $"≥ {Factor(row)}",
        TargetKind.AtMostTimesApache => $"≤ {Factor(row)}",
        _ => $"≤ {Table.Number(row.Threshold)}",
    };

    private static string Factor(ResultRow row) => row.Threshold.ToString("0.##", CultureInfo.InvariantCulture) + "x";

    private static string Number(double value) => double.IsNaN(value) ? "" : Table.Number(value);
}
