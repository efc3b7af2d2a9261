using Coordination.Cli.Slow.Tests.Servers;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>No Helm command turns TLS off by default. These tests start no pods.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class TlsChoiceTests(ControlPlane plane) : IDisposable
{
    private const string Choose = "Choose TLS or an open ensemble";
    private const string ClientTls = "tls.client.enabled=true,tls.client.existingSecret=a";
    private const string MemberTls = "tls.members.enabled=true,tls.members.existingSecret=b";

    private readonly TempDirectory _directory = new();
    private readonly string _namespace = $"test-{Guid.NewGuid():N}";

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("replicas=3")]
    [InlineData(ClientTls)]
    public async Task An_installation_of_the_latest_release_upgrades_without_a_choice(string values)
    {
        await SucceedAsync("install", "zk", ReleasedBuild.Chart, "--create-namespace", HelmChart.Open, "--set", values);
        string before = await ConfigurationAsync();

        await SucceedAsync("upgrade", "zk", Installation.Chart, "--reuse-values");
        await SucceedAsync("upgrade", "zk", Installation.Chart, "--set", values);

        string after = await ConfigurationAsync();
        Assert.Contains("\nsslQuorum=false\n", after, StringComparison.Ordinal);
        Assert.Equal(before, after);
    }

    [Theory]
    [InlineData("image.tag=next", "tls.client.enabled is not set")]
    [InlineData(ClientTls, "tls.members.enabled is not set")]
    public async Task An_upgrade_that_has_lost_the_values_does_not_turn_TLS_off(string values, string message)
    {
        await SucceedAsync("install", "zk", Installation.Chart, "--create-namespace", "--set", $"{ClientTls},{MemberTls}");

        await FailAsync($"uses TLS, but {message}", "upgrade", "zk", Installation.Chart, "--set", values);

        await SucceedAsync("upgrade", "zk", Installation.Chart, "--reuse-values", "--set", values);
        Assert.Contains("sslQuorum=true", await ConfigurationAsync(), StringComparison.Ordinal);
        await SucceedAsync("upgrade", "zk", Installation.Chart, HelmChart.Open);
    }

    [Fact]
    public async Task A_release_that_gains_the_chart_as_a_dependency_must_choose()
    {
        string shop = Directory.CreateDirectory(_directory.Combine("shop")).FullName;
        await File.WriteAllTextAsync(Path.Combine(shop, "Chart.yaml"), "apiVersion: v2\nname: shop\nversion: 1.0.0\n", Cancellation);
        await SucceedAsync("install", "zk", shop, "--create-namespace");
        await SucceedAsync("package", Installation.Chart, "--destination", Path.Combine(shop, "charts"));

        await FailAsync(Choose, "upgrade", "zk", shop);
    }

    private async Task<string> ConfigurationAsync() => HelmChart.ConfigurationIn(await SucceedAsync("get", "manifest", "zk"));

    private async Task<ProcessResult> HelmAsync(string[] arguments)
    {
        await plane.StartAsync();
        return await plane.RunAsync("helm", ["--namespace", _namespace, .. arguments]);
    }

    private async Task<string> SucceedAsync(params string[] arguments)
    {
        ProcessResult result = await HelmAsync(arguments);
        Assert.True(result.ExitCode == 0, result.Everything);
        return result.Output;
    }

    private async Task FailAsync(string message, params string[] arguments)
    {
        ProcessResult result = await HelmAsync(arguments);
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(message, result.Error, StringComparison.Ordinal);
    }
}
