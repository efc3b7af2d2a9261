using System.Text.Json;
using System.Text.RegularExpressions;
using Coordination.Server.Tests.Admin.Http;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Monitoring;

/// <summary>Debian's Prometheus scrapes a server, and promtool checks the alert rules in conf/.</summary>
public sealed partial class PrometheusServerTests : IDisposable
{
    private static readonly string Root = RepositoryRoot.Combine();
    private static readonly string Rules = Path.Combine(Root, "conf", "alerts.yml");
    private static readonly string RuleTests = Path.Combine(Root, "conf", "alerts.test.yml");

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Prometheus_stores_every_sample_of_a_scrape()
    {
        Peers.Require(Peer.Prometheus);
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(Path.Combine(_directory.Path, "server")));
        using RawClient client = await server.ConnectAsync(60_000);
        await client.CreateAsync("/ü \"x\"\\", [1]);
        string configuration = Path.Combine(_directory.Path, "prometheus.yml");
        await File.WriteAllTextAsync(configuration, $$"""
            scrape_configs:
              - job_name: coordination
                scrape_interval: 500ms
                static_configs: [{ targets: ["{{server.Host.Http!.MetricsEndpoint}}"] }]
            """, Cancellation);
        string address = $"127.0.0.1:{LoopbackPort.Free()}";
        await using RunningProcess prometheus = RunningProcess.Start(
            Peers.Prometheus, [$"--config.file={configuration}", $"--web.listen-address={address}", $"--storage.tsdb.path={_directory.Path}/tsdb"]);
        await prometheus.WaitForTextAsync("Server is ready to receive web requests", Hang.Limit, Cancellation);

        await Eventually.HoldsAsync(async () => await QueryAsync("max_over_time(up[5m])") == "1", () => prometheus.Error);
        Assert.Equal("6", await QueryAsync("max_over_time(znode_count[5m])"));
        Assert.Equal("1", await QueryAsync("""max_over_time(write_per_namespace_count{key="ü \"x\"\\"}[5m])"""));
        Assert.Equal($"{(await server.Host.SamplesAsync()).Count}", await QueryAsync("max_over_time(scrape_samples_scraped[5m])"));

        async Task<string?> QueryAsync(string query)
        {
            HttpReply reply = await HttpProbe.SendAsync(HttpMethod.Get, $"http://{address}/api/v1/query?query={Uri.EscapeDataString(query)}");
            JsonElement series = reply.Json.GetProperty("data").GetProperty("result");
            return series.GetArrayLength() == 0 ? null : series[0].GetProperty("value")[1].GetString();
        }
    }

    [Fact]
    public async Task The_alert_rules_pass_promtools_check_and_their_unit_tests()
    {
        Peers.Require(Peer.Prometheus);
        Assert.Contains(
            "SUCCESS", await ProcessRunner.CheckAsync(Peers.Promtool, ["check", "rules", Rules], null, Cancellation), StringComparison.Ordinal);
        Assert.Contains(
            "SUCCESS", await ProcessRunner.CheckAsync(Peers.Promtool, ["test", "rules", RuleTests], null, Cancellation), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_alert_has_a_runbook_entry_and_a_unit_test_and_queries_metrics_that_exist()
    {
        using TestAuthority authority = new();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new EmbeddedEnsembleOptions
        {
            Configure = (_, options) =>
            {
                options.Prometheus.Port = 0;
                options.Tls.Port = 0;
                options.Tls.Certificate = authority.Issue("CN=server");
                options.Tls.TrustedRoots.Add(authority.Root);
            },
        }, Cancellation);
        using RawClient client = await RawClient.ConnectAsync((await ensemble.WaitForLeaderAsync(Cancellation)).Host!.Endpoint, 60_000);
        foreach (string parent in (string[])["/apps", "/apps/:registry", "/zookeeper/quota/shop"])
            await client.CreateAsync(parent, []);
        await client.CreateAsync("/apps/:registry/shop", """{"root":"/shop"}"""u8.ToArray());
        await client.CreateAsync("/zookeeper/quota/shop/zookeeper_limits", "count=5,bytes=5"u8.ToArray());
        string rules = await File.ReadAllTextAsync(Rules, Cancellation);
        string tests = await File.ReadAllTextAsync(RuleTests, Cancellation);
        string runbook = await File.ReadAllTextAsync(Path.Combine(Root, "docs", "server", "alerts.md"), Cancellation);

        string[] alerts = [.. AlertName().Matches(rules).Select(static match => match.Value)];
        Assert.NotEmpty(alerts);
        Assert.All(alerts, alert => Assert.Contains($"\n### {alert}\n", runbook, StringComparison.Ordinal));
        Assert.All(alerts, alert => Assert.Contains($"alertname=\"{alert}\"", tests, StringComparison.Ordinal));

        string[] missing = [.. MetricName().Matches(rules).Select(static match => match.Value).Except(["up"])];
        await Eventually.HoldsAsync(
            async () =>
        {
            Dictionary<string, double> samples = await (await ensemble.WaitForLeaderAsync(Cancellation)).Host!.SamplesAsync();
            return (missing = [.. missing.Except(samples.Keys.Select(static key => key.Split('{')[0]))]).Length == 0;
        },
            () => string.Join(' ', missing));
    }

    [GeneratedRegex(@"(?<=- alert: )\w+", RegexOptions.None, 5000)]
    private static partial Regex AlertName();

    [GeneratedRegex(@"\w+(?=\{job=)", RegexOptions.None, 5000)]
    private static partial Regex MetricName();
}
