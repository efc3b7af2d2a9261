using System.Globalization;
using System.Text.Json;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Evaluates conf/alerts.yml on the metrics of running members.</summary>
internal static class AlertRules
{
    public static readonly string Rules = RepositoryRoot.Combine("conf", "alerts.yml");

    /// <summary>Has promtool evaluate the rules as if the current samples lasted, and rejections went on. Returns the difference, if any.</summary>
    public static async Task<string> CompareAsync(TempDirectory scratch, Dictionary<string, double> before, Dictionary<string, double> current, string[] expected)
    {
        string rules = await File.ReadAllTextAsync(Rules);
        var series =
            from sample in current
            where rules.Contains($"{sample.Key.Split('{')[0]}{{", StringComparison.Ordinal)
            let step = sample.Key.Contains("rejected", StringComparison.Ordinal) ? sample.Value - before.GetValueOrDefault(sample.Key) : 0
            select new { series = sample.Key, values = FormattableString.Invariant($"{sample.Value}+{step}x30") };
        var query = new
        {
            expr = """group by (alertname) (ALERTS{alertstate="firing"})""",
            eval_time = "25m",
            exp_samples = expected.Select(static alert => new { labels = $$"""{alertname="Coordination{{alert}}"}""", value = 1 }),
        };
        var test = new { interval = "1m", input_series = series, promql_expr_test = new[] { query } };
        string file = scratch.Combine("alerts.test.yml");
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(new { rule_files = new[] { Rules }, tests = new[] { test } }));
        ProcessResult result = await ProcessRunner.RunAsync(Peers.Promtool, ["test", "rules", file], null, Cancellation);
        return result.ExitCode == 0 ? "" : result.Output + result.Error;
    }

    /// <summary>Reads the samples from the members' metrics endpoints. Null stands for a member that is down.</summary>
    public static async Task<Dictionary<string, double>> ScrapeAsync(HttpClient http, IEnumerable<string?> endpoints)
    {
        Dictionary<string, double> samples = [];
        foreach ((int index, string? endpoint) in endpoints.Index())
        {
            string text = endpoint is not null ? $"up 1\n{await http.GetStringAsync($"http://{endpoint}/metrics")}" : "up 0";
            foreach (string line in text.Split('\n').Where(static line => line is [not '#', ..]))
            {
                int space = line.LastIndexOf(' ');
                string[] parts = line[..space].Split('{', 2);
                string labels = $"job=\"coordination\",instance=\"{index + 1}\",{parts.ElementAtOrDefault(1) ?? "}"}";
                samples[$"{parts[0]}{{{labels}"] = double.Parse(line[space..], CultureInfo.InvariantCulture);
            }
        }

        return samples;
    }
}
