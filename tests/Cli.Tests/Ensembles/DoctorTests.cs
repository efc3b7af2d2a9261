using System.Text.Json;
using Coordination.Cli.Ensembles;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Ensembles;

public sealed class DoctorTests
{
    private static readonly EnsembleServer Healthy = new() { Address = "zk1:2181", Id = 1, Role = ServerRole.Leader, Lag = 0, Version = "2" };

    [Theory]
    [InlineData(ServerRole.Follower, true)]
    [InlineData(ServerRole.Standalone, false)]
    public void Distance_is_a_possible_cause_of_a_members_latency(ServerRole role, bool namesDistance)
    {
        EnsembleServer slow = Healthy with { Role = role, AverageLatency = TimeSpan.FromMilliseconds(160), PacketsReceived = 100 };

        Assert.Equal(namesDistance, Assert.Single(ServerChecks.Run(slow)).ToString().Contains("Distance", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Doctor_reports_an_open_root_ACL_a_large_value_and_a_znode_with_many_children()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateAsync("/a/b/big", new byte[600_000], new() { CreateParents = true });
        await tool.Client.CreateAsync("/queue");
        IZnodeTransaction children = tool.Client.BeginTransaction();
        for (int i = 0; i < 10_000; i++)
            children.Create($"/queue/{i}");
        await children.TryCommitAsync();

        CommandResult strict = await tool.RunAsync("doctor", "--strict", "--json", "--server", tool.Server.ConnectionString + "/queue");
        CommandResult limited = await tool.RunAsync("doctor", "--max-znodes", "2");

        ILookup<string, JsonElement> findings = strict.Expect(ExitCodes.CheckFailed).Json.GetProperty("findings").EnumerateArray()
            .ToLookup(static finding => finding.GetProperty("check").GetString()!);
        Assert.Equal("warning", findings["root-acl"].Single().GetProperty("severity").GetString());
        Assert.Contains("/a/b/big (585.9 KiB)", findings["large-znodes"].Single().GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Contains("/queue (10,000", findings["many-children"].Single().GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Empty(findings["skipped"]);
        Assert.Contains("Raise --max-znodes", limited.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Doctor_shows_a_server_warning_for_five_minutes_after_it_was_logged()
    {
        FakeTimeProvider time = new(DateTimeOffset.UtcNow);
        await using TestTool tool = await TestTool.StartAsync(
            new() { TimeProvider = time, Configure = static options => options.FourLetterWords = new HashSet<string> { "mntr", "typo" } });

        string recent = (await tool.RunAsync("doctor")).Output;
        time.Advance(TimeSpan.FromMinutes(5));

        Assert.Contains("'typo' is not a known four-letter command", recent, StringComparison.Ordinal);
        Assert.DoesNotContain("typo", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("zk1:2181", "settings Warning, settings Warning")]
    [InlineData("127.0.0.1:2181", "")]
    public void Doctor_warns_if_a_non_loopback_server_lacks_a_session_secret_or_authentication_between_members(string address, string expected)
    {
        Dictionary<string, string> settings = new() { ["setting.sessionSecret"] = "no", ["setting.memberAuthentication"] = "no" };

        Assert.Equal(expected, Describe(SettingChecks.Run(new() { Servers = [Healthy with { Address = address, Diagnostics = settings }] })));
    }

    [Theory]
    [InlineData("disk Error", "disk_free_bytes=1000000000 disk_total_bytes=100000000000")]
    [InlineData("disk Warning", "disk_free_bytes=5000000000 disk_total_bytes=100000000000")]
    [InlineData("", "disk_free_bytes=50000000000 disk_total_bytes=1000000000000")]
    [InlineData("disk Warning", "disk_rejected_writes=3")]
    [InlineData("fsync Warning", "disk_slow=1")]
    [InlineData("", "disk_slow=0")]
    [InlineData("memory Warning", "memory_tree_bytes=81 memory_tree_limit_bytes=100")]
    [InlineData("memory Warning", "memory_tree_bytes=990000 memory_tree_limit_bytes=1000000 memory_rejected_writes=1")]
    [InlineData("memory Error", "memory_tree_bytes=999000 memory_tree_limit_bytes=1000000")]
    [InlineData("descriptors Warning", "open_file_descriptor_count=900 max_file_descriptor_count=1024")]
    [InlineData("", "open_file_descriptor_count=-1 max_file_descriptor_count=-1")]
    [InlineData("digest Error", "digest_mismatches_count=1")]
    public void Doctor_reports_metrics_that_exceed_their_thresholds(string expected, string metrics) =>
        Assert.Equal(expected, Describe(ServerChecks.Run(Healthy with
        {
            Metrics = metrics.Split(' ').Select(static pair => pair.Split('='))
                .ToDictionary(static pair => $"zk_{pair[0]}", static pair => pair[1]),
        })));

    [Fact]
    public void Doctor_warns_about_lag_mixed_versions_and_an_even_number_of_voters()
    {
        EnsembleServer behind = Healthy with { Address = "zk2:2181", Id = 2, Role = ServerRole.Follower, Lag = 50_000, Version = "1" };
        var status = new EnsembleStatus
        {
            Servers = [Healthy, behind, Healthy with { Id = 3, Role = ServerRole.Follower }],
            Configuration = QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2"),
        };

        Assert.Equal("lag Warning", Describe(status.Servers.SelectMany(ServerChecks.Run)));
        Assert.Equal("versions Warning, voters Warning, skipped Note", Describe(EnsembleChecks.Run(status)));
        Assert.Equal("encryption Warning", Describe(SecurityChecks.Encryption(status, new())));
        Assert.Equal("quorum Error", Describe(EnsembleChecks.Run(new() { Servers = [Healthy with { Role = ServerRole.NotServing }] })));
    }

    [Theory]
    [InlineData(31, "")]
    [InlineData(29, "certificate Warning")]
    [InlineData(6, "certificate Error")]
    public void Doctor_reports_a_certificate_that_expires_soon(int days, string expected) =>
        Assert.Equal(expected, Describe(ServerCertificates.Check(
            Healthy with { CertificateExpiry = DateTimeOffset.UnixEpoch.AddDays(days) }, DateTimeOffset.UnixEpoch)));

    [Theory]
    [InlineData("259200", "certificate Error")]
    [InlineData("-5", "certificate Error")]
    [InlineData("71280000", "")]
    public void Doctor_reports_the_expiry_of_a_chain_that_only_members_see(string seconds, string expected)
    {
        Dictionary<string, string> metrics = new() { ["zk_quorum_tls_certificate_expiry_seconds"] = seconds };

        Assert.Equal(expected, Describe(ServerCertificates.Check(Healthy with { Metrics = metrics }, DateTimeOffset.UnixEpoch)));
    }

    [Theory]
    [InlineData(15, false)]
    [InlineData(13, true)]
    public void Status_and_the_dashboard_show_an_expiry_when_the_alert_does(int days, bool expected) => Assert.Equal(expected, Assert.Single(
        ServerCertificates.Check(Healthy with { CertificateExpiry = DateTimeOffset.UnixEpoch.AddDays(days) }, DateTimeOffset.UnixEpoch)).NeedsAttention);

    private static string Describe(IEnumerable<Finding> findings) =>
        string.Join(", ", findings.Select(static finding => $"{finding.Check} {finding.Severity}"));
}
