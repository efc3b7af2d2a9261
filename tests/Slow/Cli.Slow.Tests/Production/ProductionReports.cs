using System.Text.Json.Nodes;
using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Checks that <c>doctor</c>, the dashboard and the alerts say the same about a <see cref="ProductionEnsemble"/>.</summary>
internal sealed class ProductionReports : IDisposable
{
    /// <summary>The checks that depend on the machine, and those that repeat the log, which keeps a fault after it has ended.</summary>
    private static readonly string[] Ignored = ["disk", "fsync", "latency", "log", "connections"];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly int[] _metricsPorts = LoopbackPort.Free(3);
    private readonly int _dashboardPort = LoopbackPort.Free();
    private ProductionEnsemble _production = null!;

    public string[] ArgumentsOf(int member) => ["-DmetricsProvider.httpHost=127.0.0.1", $"-DmetricsProvider.httpPort={_metricsPorts[member - 1]}"];

    public Task StartAsync(ProductionEnsemble production) => (_production = production).Start("ui", "--no-token", "--port", $"{_dashboardPort}")
        .WaitForLineAsync(line => line.Contains($":{_dashboardPort}", StringComparison.Ordinal), Hang.Limit, Cancellation);

    public Task ExpectNothingAsync() => ExpectAsync("", "");

    /// <summary>Waits until the reports show exactly this check, which names the application, and these alerts.</summary>
    public async Task ExpectAsync(string check, string application, params string[] alerts)
    {
        Dictionary<string, double> before = await ScrapeAsync();
        await AgreesAsync("doctor", async () => Difference(JsonNode.Parse((await _production.RunAsync("doctor", "--json")).Output)!["findings"]));
        await AgreesAsync("The dashboard", async () => Difference(
            JsonNode.Parse(await _http.GetStringAsync($"http://127.0.0.1:{_dashboardPort}/api/overview"))!["data"]?["areas"]![0]!["problems"]));
        await AgreesAsync("promtool", async () => await AlertRules.CompareAsync(_production.Directory, before, await ScrapeAsync(), alerts));
        TestReport.Line($"doctor, the dashboard and the alerts agree on '{check}'");

        string Difference(JsonNode? findings)
        {
            JsonNode?[] shown = [.. findings?.AsArray().Where(static f => $"{f!["severity"]}" != "note" && !Ignored.Contains($"{f["check"]}")) ?? []];
            bool hasCheck = findings is not null && string.Join(',', shown.Select(static f => $"{f!["check"]}").Distinct()) == check;
            bool isNamed = shown.All(finding => $"{finding}".Contains(application, StringComparison.Ordinal));
            return hasCheck && isNamed ? "" : $"expected '{check}' in {findings?.ToJsonString()}";
        }
    }

    public void Dispose() => _http.Dispose();

    private static Task AgreesAsync(string report, Func<Task<string>> compare)
    {
        string difference = "";
        return Eventually.HoldsAsync(async () => (difference = await compare()).Length == 0, () => $"{report} disagrees: {difference}");
    }

    private Task<Dictionary<string, double>> ScrapeAsync() => AlertRules.ScrapeAsync(_http, _metricsPorts.Select(static port => $"127.0.0.1:{port}"));
}
