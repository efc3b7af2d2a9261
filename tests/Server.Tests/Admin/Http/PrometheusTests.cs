using System.Globalization;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Statistics;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.Http;

public sealed class PrometheusTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Prometheus_endpoint_reports_the_same_metric_types_as_Apache_and_the_same_values_as_mntr()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        await client.CreateAsync("/a", [1, 2, 3], CreateMode.Ephemeral);
        await client.ReadAsync("/a");

        HttpReply scrape = await server.Host.ScrapeAsync();
        Assert.StartsWith("text/plain; version=0.0.4", scrape.Headers["Content-Type"], StringComparison.Ordinal);
        foreach (string type in (string[])["znode_count gauge", "packets_sent gauge", "connection_rejected counter", "fsynctime summary"])
            Assert.Contains($"# TYPE {type}\n", scrape.Text, StringComparison.Ordinal);

        (Dictionary<string, double> samples, Dictionary<string, string> mntr) = (await server.Host.SamplesAsync(), await server.Host.MntrAsync());
        Assert.Equal((6, 1, 1), (samples["znode_count"], samples["ephemerals_count"], samples["server_state{value=\"standalone\"}"]));
        foreach (string name in (string[])["znode_count", "approximate_data_size", "packets_received", "bytes_received_count", "global_sessions"])
            Assert.Equal(double.Parse(mntr[$"zk_{name}"], CultureInfo.InvariantCulture), samples[name]);
        Assert.Equal((2, "2"), (samples["updatelatency_count"], mntr["zk_cnt_updatelatency"]));
        Assert.Equal((2 + 3, "5"), (samples["write_per_namespace_sum{key=\"a\"}"], mntr["zk_sum_a_write_per_namespace"]));
        Assert.Equal(1, samples["read_per_namespace_count{key=\"a\"}"]);
        Assert.Equal(["zk_p50_readlatency", "zk_p95_readlatency", "zk_p99_readlatency", "zk_p999_readlatency"],
            mntr.Keys.Where(static key => key.StartsWith("zk_p", StringComparison.Ordinal)
                && key.EndsWith("_readlatency", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Quota_metrics_add_up_the_quotas_under_a_top_level_znode_and_count_only_rejected_writes()
    {
        CoordinationServerOptions options = HttpProbe.Options(_directory.Path);
        options.EnforceQuota = true;
        await using TestServer server = await TestServer.StartAsync(options);
        using RawClient client = await server.ConnectAsync();
        await client.CreateAsync("/a", []);
        await client.CreateAsync("/zookeeper/quota/a", []);
        foreach ((string path, string limits) in new[] { ("/a/hard", "count=9,bytes=-1=;countHardLimit=1"), ("/a/soft", "count=1,bytes=50") })
        {
            await client.CreateAsync(path, [1, 2, 3]);
            await client.CreateAsync($"/zookeeper/quota{path}", []);
            await client.CreateAsync($"/zookeeper/quota{path}/zookeeper_limits", Encoding.UTF8.GetBytes(limits));
            await client.CreateAsync($"/zookeeper/quota{path}/zookeeper_stats", []);
            await client.SendAsync(OpCode.Create, RawRequests.Create($"{path}/over", [1]));
            await client.ReadReplyAsync();
        }

        string[] names = ["count_limit", "bytes_limit", "count_usage", "bytes_usage", "exceeded_error"];
        (Dictionary<string, double> samples, Dictionary<string, string> mntr) = (await server.Host.SamplesAsync(), await server.Host.MntrAsync());
        Assert.Equal([2.0, 50, 3, 7, 1], names.Select(name => samples[$"quota_{name}_per_namespace{{key=\"a\"}}"]));
        Assert.Equal(["2", "50", "3", "7", "1"], names.Select(name => mntr[$"zk_a_quota_{name}_per_namespace"]));
    }

    [Fact]
    public async Task Unmeasured_metrics_are_absent_or_NaN()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        Dictionary<string, double> samples = await server.Host.SamplesAsync();

        Assert.Equal(double.NaN, samples["readlatency{quantile=\"0.99\"}"]);
        Assert.Empty(
            samples.Keys.Intersect(["leader_uptime", "proposal_count", "quorum_size", "ensemble_auth_fail", "prep_processor_queue_size_sum"]));
    }

    [Fact]
    public async Task Namespace_labels_are_escaped_and_limited_in_number()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        string[] paths = ["/a \"b\"\\", .. Enumerable.Range(1, NamespaceTraffic.Capacity + 4).Select(static i => $"/n{i}")];
        foreach (string path in paths)
            await client.SendAsync(OpCode.Create, RawRequests.Create(path, []));
        foreach (string _ in paths)
            await client.ReadReplyAsync();
        await client.ReadAsync("/missing");

        Dictionary<string, double> samples = await server.Host.SamplesAsync();
        Assert.Equal(1, samples["write_per_namespace_count{key=\"a \\\"b\\\"\\\\\"}"]);
        Assert.Equal(5, samples["write_per_namespace_count{key=\".\"}"]);
        Assert.DoesNotContain(samples.Keys, static key => key.StartsWith("read_per_namespace", StringComparison.Ordinal));
        Assert.Equal(
            NamespaceTraffic.Capacity + 1, samples.Keys.Count(static key => key.StartsWith("write_per_namespace_sum", StringComparison.Ordinal)));
        Assert.All((await server.Host.MntrAsync()).Keys, static key => Assert.Matches(@"^[\w.-]+$", key));
    }

    [Fact]
    public async Task Reads_are_still_counted_per_top_level_znode_after_srst_resets_the_statistics()
    {
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        foreach (string path in (string[])["/a", "/a/x", "/ab"])
            await client.CreateAsync(path, []);
        await client.ReadAsync("/a");
        await FourLetterWord.SendCommandAsync(server.Endpoint.Port, "srst", TestContext.Current.CancellationToken);
        foreach (string path in (string[])["/a", "/a/x", "/ab", "/", "/a"])
            await client.ReadAsync(path);

        Dictionary<string, string> mntr = await server.Host.MntrAsync();
        Assert.Equal(("3", "1"), (mntr["zk_cnt_a_read_per_namespace"], mntr["zk_cnt_ab_read_per_namespace"]));
    }

    [Fact]
    public async Task Failed_server_reports_the_failure_and_no_stale_metrics()
    {
        FailingDisk disk = new();
        await using TestServer server = await TestServer.StartAsync(HttpProbe.Options(_directory.Path), disk);
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(0, (await server.Host.SamplesAsync())["unrecoverable_error_count"]);

        (server.ExpectsFault, disk.FailSyncs) = (true, true);
        await client.SendAsync(OpCode.Create, RawRequests.Create("/a", []));
        await server.Host.Faulted.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Dictionary<string, double> samples = await server.Host.SamplesAsync();
        Assert.Equal((1, false), (samples["unrecoverable_error_count"], samples.ContainsKey("znode_count")));
        await server.Host.AwaitReplyAsync("/health/live", System.Net.HttpStatusCode.ServiceUnavailable, "failed");
    }

    [Fact]
    public void Recent_percentiles_exclude_samples_that_are_two_time_windows_old()
    {
        Distribution values = new();
        values.Add(50);
        Assert.Equal(50, values.RecentPercentile(0.99, now: 0));

        values.Add(2);
        Assert.Equal(50, values.RecentPercentile(0.99, Distribution.Window - 1));
        Assert.Equal(2, values.RecentPercentile(0.99, Distribution.Window));
        Assert.Null(values.RecentPercentile(0.99, 2 * Distribution.Window));
        Assert.Equal((50, 1), (values.Percentile(0.99), values.CountFrom(50)));
    }
}
