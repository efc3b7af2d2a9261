using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>
/// Deploys the <c>values.yaml</c> of <c>coordination init</c> again after the members have changed. Every pod must serve the ensemble's data,
/// or stay out and say why, unless Helm refuses the values.
/// </summary>
[Collection(nameof(OnControlPlane))]
public sealed class OldValuesTests(ControlPlane plane)
{
    private const string Name = Installation.Name;
    private const string Written = "/written-after-the-change";

    public enum Change
    {
        GrowthToThree,
        GrowthToFive,
        Shrinking,
        GrowthAndReplacedMember,
        GrowthAndRestore,
        ShrinkingAndRestore,
    }

    public enum Deployment
    {
        Upgrade,
        Rollback,
        Reinstall,
        Render,
    }

    /// <summary>
    /// Each row names the pod that stays out and the reason in its log, or none if all pods serve. Where pod 1 would lose its quorum, the
    /// test first checks that an upgrade is refused.
    /// </summary>
    [Theory]
    [InlineData(Change.GrowthToThree, Deployment.Rollback, 1, "still members: servers 2, 3")]
    [InlineData(Change.GrowthAndReplacedMember, Deployment.Render, 1, "still members: servers 2, 3")]
    [InlineData(Change.GrowthAndRestore, Deployment.Reinstall, 1, "still members: servers 2, 3")]
    [InlineData(Change.GrowthToFive, Deployment.Upgrade, null, null)]
    [InlineData(Change.Shrinking, Deployment.Upgrade, null, null)]
    [InlineData(Change.Shrinking, Deployment.Reinstall, null, null)]
    [InlineData(Change.ShrinkingAndRestore, Deployment.Upgrade, 2, "different ensembles")]
    public async Task With_the_first_values_a_pod_joins_or_stays_out_and_says_why(Change change, Deployment deployment, int? outsider, string? reason)
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await ChangeAsync(zk, shell, change);
        await zk.Administrator.SucceedAsync("create", Written, "value");

        if (outsider == 1)
        {
            ProcessResult upgrade = await zk.TryHelmAsync(["upgrade", "--install", .. FirstValues(zk)]);
            Assert.Contains("replicas=1 is not a majority of the 3 running pods", upgrade.Error, StringComparison.Ordinal);
            Assert.NotEqual(0, upgrade.ExitCode);
            await ThreePodsHaveTheDataAsync(zk);
        }

        Pod[] before = [.. zk.Kubelet.Pods];
        await DeployAsync(zk, deployment);
        if (outsider is { } id)
        {
            await zk.UntilAsync(() => !before.Contains(zk.Member(id)) && zk.Member(id).Log.Contains(reason!, StringComparison.Ordinal), reason!);
            await (id == 1 ? RestoreReplicasAsync(zk, deployment) : DeleteOldClaimsAsync(zk));
        }

        await ThreePodsHaveTheDataAsync(zk);
    }

    private static string[] FirstValues(Installation zk) =>
        ["zk", Installation.Chart, "--values", zk.Administrator.PathOf("ensemble/values.yaml"), .. zk.Values(replicas: null)];

    private static async Task ChangeAsync(Installation zk, OperatorShell shell, Change change)
    {
        if (change is Change.GrowthToFive)
        {
            await zk.InstallSecuredAsync();
            await zk.UpgradeAsync("replicas=5");
            await zk.ServesAsync(5);
            foreach (int id in (int[])[4, 5])
                await zk.Administrator.SucceedAsync("members", "add", $"{id}={zk.HostOf($"{Name}-{id}")}:{zk.Ports["quorum"]}:{zk.Ports["election"]}");
            return;
        }

        bool shrinks = change is Change.Shrinking or Change.ShrinkingAndRestore;
        await zk.InstallSecuredAsync(shrinks ? 3 : 1);
        await zk.Administrator.Tool.SucceedAsync("context", "add", "cluster", "--from", "ensemble/context.json", "--use");
        await shell.FollowAsync(OperatorShell.CommandsOf(shrinks ? "Shrink from three pods to one" : "Grow from one pod to three"));
        await zk.ServesAsync(shrinks ? 1 : 3);
        if (change is Change.GrowthAndReplacedMember)
        {
            await zk.LoseVolumeAsync(1);
            await zk.ServesAsync(3);
        }
        else if (change is Change.GrowthAndRestore or Change.ShrinkingAndRestore)
        {
            await zk.Administrator.Tool.SucceedAsync("backup", "a backup.gz");
            await shell.RunAsync($"bash deploy/helm/coordination/restore.sh {zk.Namespace} zk restore '{zk.Administrator.PathOf("a backup.gz")}'");
        }
    }

    private static async Task DeployAsync(Installation zk, Deployment deployment, params string[] options)
    {
        if (deployment is Deployment.Reinstall)
            await UninstallAsync(zk);
        await (deployment switch
        {
            Deployment.Rollback => zk.HelmAsync("rollback", "zk", "1"),
            Deployment.Render => zk.KubectlAsync(
                ["apply", "--server-side", "--force-conflicts", "--filename=-"], await zk.HelmAsync(["template", .. FirstValues(zk), .. options])),
            _ => zk.HelmAsync(["upgrade", "--install", .. FirstValues(zk), .. options]),
        });
    }

    private static async Task UninstallAsync(Installation zk)
    {
        await zk.HelmAsync("uninstall", "zk");
        await zk.KubectlAsync(["wait", "--for=delete", "pod", "--selector=app.kubernetes.io/instance=zk", "--timeout=3m"]);
    }

    private static async Task RestoreReplicasAsync(Installation zk, Deployment deployment)
    {
        await zk.RefusesToServeAsync(1);
        await DeployAsync(zk, deployment is Deployment.Render ? deployment : Deployment.Upgrade, "--set=replicas=3");
    }

    /// <summary>The claims of pods 2 and 3 have the data from before the restore.</summary>
    private static async Task DeleteOldClaimsAsync(Installation zk)
    {
        int end = zk.Kubelet.Rounds + 25;
        await zk.UntilAsync(() => zk.Kubelet.Rounds > end && zk.Member(1).IsReady, "the kubelet probes the members");
        Assert.False(zk.Member(2).IsReady || zk.Member(3).IsReady);
        await zk.LoseVolumeAsync(2);
        await zk.LoseVolumeAsync(3);
    }

    private static async Task ThreePodsHaveTheDataAsync(Installation zk)
    {
        await zk.ServesAsync(3);
        for (int id = 1; id <= 3; id++)
        {
            CommandResult read = await zk.Administrator.SucceedAsync("get", Written, "--server", zk.Administrator.Forwards[(id, "client")].ConnectionString);
            Assert.Equal("value", read.Output);
        }
    }
}
