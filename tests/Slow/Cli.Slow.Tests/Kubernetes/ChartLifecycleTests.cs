using Coordination.Cli.Slow.Tests.Servers;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Groups the tests that use a real Kubernetes control plane. They run alone, because sessions expire in real time.</summary>
[CollectionDefinition(nameof(OnControlPlane), DisableParallelization = true)]
public sealed class OnControlPlane : ICollectionFixture<ControlPlane>;

/// <summary>Installing, upgrading, rolling back or scaling the Helm chart must not break a lock or lose an acknowledged write.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class ChartLifecycleTests(ControlPlane plane) : IDisposable
{
    private static readonly string Chart = Installation.Chart;

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task A_held_lock_and_all_writes_survive_a_Helm_upgrade_and_rollback()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3);

        await zk.UpgradeAsync("config.maxClientCnxns=100");
        await zk.ServesAsync(3);
        await zk.HelmAsync("rollback", "zk", "1");
        await zk.ServesAsync(3);

        Assert.True(zk.Kubelet.Pods.Count() >= 9, "Not every step replaced the pods.");
        Assert.Equal(1, zk.Workload.Holds);
    }

    [Fact]
    public async Task A_member_that_loses_its_volume_resyncs_from_the_ensemble()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3);

        foreach (int id in (int[])[1, 3])
        {
            await zk.LoseVolumeAsync(id);
            await zk.ServesAsync(3);
        }
    }

    [Fact]
    public async Task After_helm_install_a_member_that_lost_its_volume_does_not_vote()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3);

        await EmptyAndOutdatedMembersDoNotServeAsync(zk);
    }

    [Fact]
    public async Task After_an_upgrade_a_single_replica_refuses_to_serve_from_an_empty_volume()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(1);
        await zk.UpgradeAsync("config.maxClientCnxns=100");
        await zk.ServesAsync(1);

        await zk.LoseVolumeAsync(1);
        await zk.RefusesToServeAsync(1);

        Pod empty = zk.Member(1);
        await zk.UpgradeAsync("config.maxClientCnxns=200");
        await zk.KubectlAsync(["delete", "--wait=false", $"pod/{Installation.Name}-1"]);
        await zk.UntilAsync(() => zk.Member(1) != empty, "the pod is replaced");
        await zk.RefusesToServeAsync(1);
    }

    [Fact]
    public async Task After_helm_rollback_a_member_that_lost_its_volume_does_not_vote()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3);
        await zk.UpgradeAsync("config.maxClientCnxns=100");
        await zk.ServesAsync(3);
        await zk.HelmAsync("rollback", "zk", "1");
        await zk.ServesAsync(3);

        await EmptyAndOutdatedMembersDoNotServeAsync(zk);
    }

    [Fact]
    public async Task The_released_chart_can_be_upgraded_with_the_Helm_reuse_values_option_and_rolled_back()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3, ReleasedBuild.Chart);

        await zk.HelmAsync("upgrade", "zk", Chart, "--reuse-values");
        await zk.ServesAsync(3);
        Assert.DoesNotContain(ReleasedFiles.Latest, zk.Member(1).Spec.Each("spec.containers").Single().Text("image"), StringComparison.Ordinal);
        await EmptyAndOutdatedMembersDoNotServeAsync(zk);
        await zk.HelmAsync("rollback", "zk", "1");
        await zk.ServesAsync(3);
    }

    [Fact]
    public async Task The_ensemble_starts_when_the_chart_is_added_as_a_dependency_to_an_existing_Helm_release()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        string shop = Directory.CreateDirectory(_directory.Combine("shop")).FullName;
        await File.WriteAllTextAsync(Path.Combine(shop, "Chart.yaml"), "apiVersion: v2\nname: shop\nversion: 1.0.0\n");
        await zk.HelmAsync("install", "zk", shop);

        await zk.HelmAsync("package", Chart, "--destination", Path.Combine(shop, "charts"));
        await zk.HelmAsync(
            ["upgrade", "zk", shop, "--set=coordination.tls.client.enabled=false,coordination.tls.members.enabled=false", .. zk.Values(3, "coordination.")]);

        await zk.ServesAsync(3);
    }

    [Fact]
    public async Task A_member_without_data_does_not_vote_when_deployed_with_helm_template()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await ApplyAsync(zk, 3);
        await zk.ServesAsync(3);

        await EmptyAndOutdatedMembersDoNotServeAsync(zk);
    }

    [Theory]
    [InlineData(3, 7)]
    [InlineData(1, 3)]
    public async Task Added_replicas_join_the_existing_ensemble_when_deployed_with_helm_template(int before, int after)
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await ApplyAsync(zk, before);
        await zk.ServesAsync(before);

        await ApplyAsync(zk, after);

        await zk.ServesAsync(after);
    }

    [Theory]
    [InlineData(3, 7)]
    [InlineData(1, 3)]
    public async Task Added_replicas_join_the_existing_ensemble_and_a_rollback_removes_them(int before, int after)
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(before);

        await zk.UpgradeAsync($"replicas={after}");
        await zk.ServesAsync(after);
        await zk.HelmAsync("rollback", "zk", "1");
        await zk.ServesAsync(before);
    }

    [Fact]
    public async Task After_scaling_from_three_replicas_to_one_the_member_refuses_to_serve_and_logs_why()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3);
        await zk.SetNodesDownAsync(1);
        await zk.WritesAsync();

        Pod outdated = zk.Member(1);
        await zk.UpgradeAsync("replicas=1");
        await zk.UntilAsync(() => zk.Member(2).HasEnded && zk.Member(3).HasEnded, "members 2 and 3 stop");
        await zk.SetNodesDownAsync();
        await zk.UntilAsync(() => zk.Member(1) != outdated, "member 1 is updated");
        await zk.RefusesToServeAsync(1);
        Assert.Contains("replicas", zk.Member(1).Log, StringComparison.Ordinal);

        await zk.HelmAsync("rollback", "zk", "1");
        await zk.ServesAsync(3);
    }

    [Fact]
    public async Task The_documented_steps_scale_the_ensemble_from_three_voters_to_five_and_back()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3, Chart, await zk.CreateSuperuserAsync());

        await zk.UpgradeAsync("replicas=5");
        await zk.ServesAsync(5);
        foreach (int id in (int[])[4, 5])
        {
            string member = $"{id}={zk.HostOf($"{Installation.Name}-{id}")}:{zk.Ports["quorum"]}:{zk.Ports["election"]}";
            await MembersAsync(zk, "add", member, "--client-port", $"{zk.Ports["client"]}");
        }

        await zk.SetNodesDownAsync(1, 2);
        await zk.WritesAsync();
        await zk.SetNodesDownAsync();
        await zk.ServesAsync(5);

        await MembersAsync(zk, "remove", "5");
        await MembersAsync(zk, "remove", "4");
        await zk.UpgradeAsync("replicas=3");
        await zk.ServesAsync(3);
        await zk.SetNodesDownAsync(1);
        await zk.WritesAsync();
    }

    [Fact]
    public async Task A_secured_ensemble_grows_to_five_voters_and_then_serves_without_two_of_the_first_three()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallSecuredAsync();
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);

        await zk.UpgradeAsync("replicas=5");
        await zk.ServesAsync(5);
        foreach (int id in (int[])[4, 5])
            await zk.Administrator.SucceedAsync("members", "add", $"{id}={zk.HostOf($"{Installation.Name}-{id}")}:{zk.Ports["quorum"]}:{zk.Ports["election"]}");

        await zk.SetNodesDownAsync(1, 2);
        await application.ServesAsync();
    }

    public void Dispose() => _directory.Dispose();

    /// <summary>
    /// Members 1 and 2 acknowledge writes while member 3 is down. Then member 2 goes down and member 1 loses its volume. Members 1 and 3
    /// both lack the writes, so they must not serve.
    /// </summary>
    private static async Task EmptyAndOutdatedMembersDoNotServeAsync(Installation zk)
    {
        await zk.SetNodesDownAsync(3);
        await zk.WritesAsync();
        await zk.SetNodesDownAsync(2, 3);
        await zk.LoseVolumeAsync(1);
        await zk.SetNodesDownAsync(2);
        await zk.RefusesToServeAsync(1, 3);

        await zk.SetNodesDownAsync();
        await zk.ServesAsync(3);
    }

    private static async Task MembersAsync(Installation zk, params string[] arguments)
    {
        Pod tool = await zk.RunAsync(
            ["coordination", "members", .. arguments, "--server", $"{Installation.Name}:{zk.Ports["client"]}", "--user", "super"],
            "--env=COORDINATION_PASSWORD=password");
        Assert.True(tool.Phase == "Succeeded", tool.Log);
    }

    /// <summary>Applies the rendered templates as Argo CD does, so the chart cannot see the cluster or an earlier release.</summary>
    private static async Task ApplyAsync(Installation zk, int replicas) =>
        await zk.KubectlAsync(["apply", "--filename=-"], await zk.HelmAsync(["template", "zk", Chart, HelmChart.Open, .. zk.Values(replicas)]));
}
