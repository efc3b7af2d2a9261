using System.Diagnostics;
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>
/// Serves <c>/metrics</c> in Prometheus's text format. Names, types and labels are those of Apache ZooKeeper 3.9, which existing dashboards
/// query: no prefix, no <c>_total</c>, and times in milliseconds. A scrape never reads the data directory.
/// </summary>
/// <param name="faulted">Completes when the server has failed.</param>
internal sealed class PrometheusEndpoint(StatusSource source, Task faulted)
{
    private readonly double _startTime = ProcessStartTime();

    public async Task HandleAsync(HttpContext context)
    {
        if (context.Request.Path.Value is not ("/metrics" or "/metrics/"))
        {
            await HttpPort.SendTextAsync(context, 404, "Not found. Use /metrics.\n");
            return;
        }

        if (!HttpPort.RequireRead(context))
            return;

        try
        {
            IEnumerable<Metric> metrics = faulted.IsCompleted
                ? [new NumberMetric("unrecoverable_error_count", 1, NumberKind.Counter)]
                : (await source.GetAsync(AdminServer.Timeout, context.RequestAborted)).Metrics.AsEnumerable();
            await HttpPort.SendTextAsync(context, 200, Format(metrics.Concat(ProcessMetrics())), "text/plain; version=0.0.4; charset=utf-8");
        }
        catch (Exception e) when (AdminServer.IsUnavailable(e))
        {
            // Fail the scrape, which sets Prometheus's "up" metric to 0. Returning old values would make a stuck server look healthy.
            await HttpPort.SendTextAsync(context, 503, $"{AdminServer.Explain(e)}\n");
        }
    }

    public static string Format(IEnumerable<Metric> metrics)
    {
        StringBuilder text = new(8 << 10);
        foreach (IGrouping<string, Metric> family in metrics.GroupBy(static metric => metric.Name, StringComparer.Ordinal))
        {
            string type = family.First() switch { SummaryMetric => "summary", NumberMetric { Kind: NumberKind.Counter } => "counter", _ => "gauge" };
            text.Append("# TYPE ").Append(family.Key).Append(' ').Append(type).Append('\n');
            foreach (Metric metric in family)
                Append(text, metric);
        }

        return text.ToString();
    }

    private static void Append(StringBuilder text, Metric metric)
    {
        // A sample has at most one label, because a metric with a key never has a text value or quantiles.
        switch (metric)
        {
            case TextMetric state:
                Append(text, metric.Name, "value", state.Text, 1);
                break;
            case NumberMetric number:
                Append(text, metric.Name, "key", metric.Key, number.Value);
                break;
            case SummaryMetric summary:
                foreach (Quantile quantile in summary.Recent)
                    Append(text, metric.Name, "quantile", quantile.Share.ToString(CultureInfo.InvariantCulture), quantile.Value);
                Append(text, $"{metric.Name}_count", "key", metric.Key, summary.Totals.Count);
                Append(text, $"{metric.Name}_sum", "key", metric.Key, summary.Totals.Total);
                break;
        }
    }

    private static void Append(StringBuilder text, string name, string label, string? labelValue, double value)
    {
        text.Append(name);
        if (labelValue is not null)
        {
            text.Append('{').Append(label).Append("=\"");
            int start = text.Length;
            text.Append(labelValue);
            foreach ((string raw, string escaped) in (ReadOnlySpan<(string, string)>)[("\\", @"\\"), ("\"", "\\\""), ("\n", "\\n")])
                text.Replace(raw, escaped, start, text.Length - start);
            text.Append("\"}");
        }

        text.Append(CultureInfo.InvariantCulture, $" {value}\n");
    }

    private static double ProcessStartTime()
    {
        using Process process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0;
    }

    /// <summary>Returns the process metrics, omitting those that the system reports as unavailable (-1 or 0).</summary>
    private IEnumerable<Metric> ProcessMetrics()
    {
        (long open, long max) = (DescriptorCount.Open(), DescriptorCount.Max());
        NumberMetric[] metrics =
        [
            new("open_file_descriptor_count", open),
            new("max_file_descriptor_count", max),
            new("process_open_fds", open),
            new("process_max_fds", max),
            new("process_cpu_seconds_total", Environment.CpuUsage.TotalTime.TotalSeconds, NumberKind.Counter),
            new("process_resident_memory_bytes", Environment.WorkingSet),
            new("process_start_time_seconds", _startTime),
        ];
        return metrics.Where(static metric => metric.Value > 0);
    }
}
