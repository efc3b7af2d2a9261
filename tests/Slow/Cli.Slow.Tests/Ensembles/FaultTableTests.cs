using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Coordination.Server;
using Coordination.Server.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Checks each row of the <see cref="FaultTable"/> against both probes, <c>doctor</c>, <c>status</c>, the dashboard and the alerts.</summary>
public sealed class FaultTableTests : IDisposable
{
    private static readonly string Rules = RepositoryRoot.Combine("conf", "alerts.yml");

    /// <summary>The checks that depend on the machine, that repeat the log, or that only <c>doctor</c> runs because they audit the set-up.</summary>
    private static readonly string[] Ignored = ["disk", "fsync", "latency", "log", "settings", "root-acl", "quota-acl", "applications"];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public static TheoryData<string> Faults => [.. FaultTable.Rows.Keys];

    public void Dispose() => _http.Dispose();

    [Fact]
    public void Every_alert_has_a_row_or_a_reason_to_have_none() => Assert.Equal(
        Sorted(File.ReadLines(Rules).SelectMany(static line => line.Split("- alert: Coordination").Skip(1))),
        Sorted(FaultTable.Rows.Values.SelectMany(static fault => fault.Alerts).Concat(FaultTable.AlertsWithoutRow.Keys)));

    [Theory]
    [MemberData(nameof(Faults))]
    public async Task Every_report_shows_the_fault_and_no_other(string name)
    {
        Peers.Require(Peer.Prometheus);
        Fault fault = FaultTable.Rows[name];
        await using FaultyEnsemble ensemble = await FaultyEnsemble.StartAsync(fault);
        int port = LoopbackPort.Free();
        await ensemble.Tool.Start("ui", "--no-token", "--port", $"{port}").WaitForAsync($":{port}");
        Dictionary<string, double> before = await ScrapeAsync(ensemble);
        await (fault.Cause?.Invoke(ensemble) ?? Task.CompletedTask);

        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(50));
        Task sustained = SustainAsync();
        string findings = Sorted(fault.Findings);
        await ShowsAsync("doctor", findings, () => RunAsync("doctor"));
        await ShowsAsync("status", findings, () => RunAsync("status"));
        await ShowsAsync("overview", findings, async () => Describe((await ViewAsync("overview"))?["areas"]![0]!["problems"], fault));
        await ShowsAsync("acceptsWrites", fault.AcceptsWrites, async () => (bool?)(await ViewAsync("ensemble"))?["acceptsWrites"]);
        await ShowsAsync("ready", fault.IsReady, async () =>
        {
            using HttpResponseMessage response = await _http.GetAsync($"http://{ensemble.Leader.Http!.AdminEndpoint}/health/ready");
            return response.IsSuccessStatusCode;
        });
        await ShowsAsync("health check", fault.Health, async () =>
            ServerHealthCheck.Evaluate(await ensemble.Leader.Status.GetAsync(), HealthStatus.Unhealthy).Status);
        await ShowsAsync("alerts", "", () => CompareAlertsAsync(ensemble, before, fault.Alerts));
        timer.Dispose();
        await sustained;

        async Task<JsonNode?> ViewAsync(string view) => JsonNode.Parse(await _http.GetStringAsync($"http://127.0.0.1:{port}/api/{view}"))!["data"];

        async Task<string> RunAsync(string command) => Describe(JsonNode.Parse((await ensemble.Tool.RunAsync(command, "--json")).Output)!["findings"], fault);

        async Task SustainAsync()
        {
            // The fault may reject the request that sustains it.
            while (fault.Sustain is not null && await timer.WaitForNextTickAsync())
                await fault.Sustain(ensemble).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private static string Sorted(IEnumerable<string> names) => string.Join(", ", names.Distinct().Order(StringComparer.Ordinal));

    private static string Describe(JsonNode? findings, Fault fault)
    {
        (string Name, string Text)[] shown =
        [
            .. from finding in findings?.AsArray() ?? []
               let severity = (string?)finding["severity"] ?? ((bool)finding["isSevere"]! ? "error" : "warning")
               where severity != "note" && !Ignored.Contains($"{finding["check"]}")
               select ($"{finding["check"]} {severity}", $"{finding}"),
        ];
        bool isNamed = string.Concat(shown.Select(static finding => finding.Text)).Contains(fault.Names, StringComparison.Ordinal);
        return findings is not null && isNamed ? Sorted(shown.Select(static finding => finding.Name)) : $"no '{fault.Names}' in {findings}";
    }

    private static Task ShowsAsync<T>(string report, T expected, Func<Task<T>> read)
    {
        T? last = default;
        return Eventually.HoldsAsync(async () => Equals(expected, last = await read()), () => $"{report} shows '{last}' instead of '{expected}'.");
    }

    /// <summary>Has promtool evaluate the rules as if the current samples lasted, and rejections went on. Returns the difference, if any.</summary>
    private async Task<string> CompareAlertsAsync(FaultyEnsemble ensemble, Dictionary<string, double> before, string[] expected)
    {
        string rules = await File.ReadAllTextAsync(Rules);
        var series =
            from sample in await ScrapeAsync(ensemble)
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
        string file = ensemble.Tool.Directory.Combine("alerts.test.yml");
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(new { rule_files = new[] { Rules }, tests = new[] { test } }));
        ProcessResult result = await ProcessRunner.RunAsync(Peers.Promtool, ["test", "rules", file], null, Cancellation);
        return result.ExitCode == 0 ? "" : result.Output + result.Error;
    }

    private async Task<Dictionary<string, double>> ScrapeAsync(FaultyEnsemble ensemble)
    {
        Dictionary<string, double> samples = [];
        foreach (EmbeddedMember member in ensemble.Members)
        {
            string text = member.IsRunning ? $"up 1\n{await _http.GetStringAsync($"http://{member.Host!.Http!.MetricsEndpoint}/metrics")}" : "up 0";
            foreach (string line in text.Split('\n').Where(static line => line is [not '#', ..]))
            {
                int space = line.LastIndexOf(' ');
                string[] parts = line[..space].Split('{', 2);
                string labels = $"job=\"coordination\",instance=\"{member.Id}\",{parts.ElementAtOrDefault(1) ?? "}"}";
                samples[$"{parts[0]}{{{labels}"] = double.Parse(line[space..], CultureInfo.InvariantCulture);
            }
        }

        return samples;
    }
}
