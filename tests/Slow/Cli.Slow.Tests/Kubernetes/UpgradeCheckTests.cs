using Coordination.Cli.Slow.Tests.Servers;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Tests the chart's <c>upgradeCheck</c>.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class UpgradeCheckTests(ControlPlane plane)
{
    private const string Name = Installation.Name;

    [Fact]
    public async Task An_upgrade_is_refused_while_a_pod_is_not_ready_and_the_command_in_the_message_allows_only_one()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await zk.InstallSecuredAsync();
        await StopAsync(zk, 1);
        Pod last = zk.Member(3);

        string message = await RefusalAsync(zk, "config.maxClientCnxns=100");
        Assert.Contains($"not ready: {Name}-1.", message, StringComparison.Ordinal);
        Assert.Equal("1", await shell.RunAsync($"kubectl get statefulset {Name} -o jsonpath={{.metadata.generation}}"));
        await zk.HelmAsync("template", "zk", Installation.Chart, "--is-upgrade", "--set=upgradeCheck.enabled=true");

        await shell.RunAsync(message.Split('\n').Single(static line => line.Contains("kubectl", StringComparison.Ordinal)));
        await zk.UpgradeAsync("config.maxClientCnxns=100");
        await zk.UntilAsync(() => zk.Member(3) != last, "the rollout starts");
        await zk.SetNodesDownAsync();
        await zk.ServesAsync(3);

        await StopAsync(zk, 2);
        Assert.Contains($"not ready: {Name}-2.", await RefusalAsync(zk, "config.maxClientCnxns=200"), StringComparison.Ordinal);
        await zk.UpgradeAsync("upgradeCheck.enabled=false");
    }

    [Fact]
    public async Task A_pod_that_is_terminating_or_missing_is_not_ready()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3, null, "upgradeCheck.enabled=true");
        Task HoldAsync(string finalizers) =>
            zk.KubectlAsync(["patch", $"pod/{Name}-1", "--type=merge", $$"""--patch={ "metadata": { "finalizers": {{finalizers}} } }"""]);

        await HoldAsync("""["example.com/test"]""");
        await zk.KubectlAsync(["delete", "--wait=false", $"pod/{Name}-1"]);
        Assert.Contains($"not ready: {Name}-1.", await RefusalAsync(zk, "config.maxClientCnxns=100"), StringComparison.Ordinal);

        // A quota keeps the pod from being replaced. No controller maintains its status here.
        await zk.KubectlAsync(["create", "quota", "none", "--hard=pods=0"]);
        await zk.KubectlAsync(["patch", "quota/none", "--subresource=status", """--patch={ "status": { "hard": { "pods": 0 }, "used": { "pods": 3 } } }"""]);
        await Eventually.HoldsAsync(
            async () => (await plane.RunAsync("kubectl", ["run", "trial", "--image=coordination", "--dry-run=server", "-n", zk.Namespace])).ExitCode != 0,
            () => "the quota is enforced");
        await HoldAsync("null");
        await zk.KubectlAsync(["wait", "--for=delete", $"pod/{Name}-1", "--timeout=3m"]);
        Assert.Contains($"not ready: {Name}-1.", await RefusalAsync(zk, "config.maxClientCnxns=100"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_check_allows_scaling_and_the_repair_of_an_ensemble_without_a_ready_pod()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        zk.Kubelet.Down = [$"{Name}-1", $"{Name}-2", $"{Name}-3"];
        await zk.HelmAsync(["upgrade", "--install", "zk", Installation.Chart, HelmChart.Open, .. zk.Values(3), "--set=upgradeCheck.enabled=true"]);
        await zk.UpgradeAsync("config.maxClientCnxns=100");
        zk.Kubelet.Down = [$"{Name}-5"];
        await zk.ServesAsync(3);

        await zk.UpgradeAsync("replicas=5");
        await zk.UntilAsync(() => zk.Kubelet.Pods.Any(static pod => pod.Spec.Name() == $"{Name}-5"), "pod 5 is scheduled");
        await zk.UpgradeAsync("replicas=3");
        await zk.SetNodesDownAsync();
        await zk.ServesAsync(3);
    }

    [Fact]
    public async Task An_upgrade_must_keep_a_majority_of_the_running_pods_unless_the_command_in_the_message_allows_it()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await zk.InstallAsync(1, null, "upgradeCheck.enabled=true,bootstrap=true");

        // Pods that never started, as on a cluster with too few nodes, do not count.
        zk.Kubelet.Down = [$"{Name}-2", $"{Name}-3"];
        await zk.UpgradeAsync("replicas=3");
        await zk.UntilAsync(() => zk.Kubelet.Pods.Any(static pod => pod.Spec.Name() == $"{Name}-3"), "pod 3 is scheduled");
        await zk.UpgradeAsync("replicas=1");
        await zk.SetNodesDownAsync();
        await zk.ServesAsync(1);
        await zk.UpgradeAsync("replicas=3");
        await zk.ServesAsync(3);

        // Half is not a majority. The steps that enlarge the volumes leave the pods running without a StatefulSet.
        await zk.KubectlAsync(["delete", $"statefulset/{Name}", "--cascade=orphan"]);
        await zk.KubectlAsync(["delete", $"pod/{Name}-3"]);
        Assert.Contains("replicas=1 is not a majority of the 2 running pods", await RefusalAsync(zk, "replicas=1"), StringComparison.Ordinal);
        await zk.UpgradeAsync("replicas=3");
        await zk.ServesAsync(3);

        // A pod that is not ready may still be a voter.
        await StopAsync(zk, 3);
        string message = await RefusalAsync(zk, "replicas=1");
        Assert.Contains("replicas=1 is not a majority of the 3 running pods", message, StringComparison.Ordinal);
        Assert.Contains("safe after 'coordination members remove'", message, StringComparison.Ordinal);
        await shell.RunAsync(message.Split('\n').Single(static line => line.Contains("kubectl", StringComparison.Ordinal)));
        await zk.UpgradeAsync("replicas=1");
        await zk.SetNodesDownAsync();
        await zk.ServesAsync(1);
    }

    [Fact]
    public async Task Seven_running_pods_can_become_five_and_five_can_become_three_but_seven_cannot_become_three()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(7, null, "upgradeCheck.enabled=true");

        Assert.Contains("replicas=3 is not a majority of the 7 running pods", await RefusalAsync(zk, "replicas=3"), StringComparison.Ordinal);
        await zk.HelmAsync("upgrade", "zk", Installation.Chart, "--reuse-values", "--set=replicas=5", "--dry-run=server");
        await zk.HelmAsync("upgrade", "zk", Installation.Chart, "--reuse-values", "--set=replicas=3,upgradeCheck.enabled=false", "--dry-run=server");

        // Terminating pods do not count. Without the kubelet, their phase stays Running.
        await zk.Kubelet.StopAsync();
        await zk.KubectlAsync(["delete", "--wait=false", $"pod/{Name}-6", $"pod/{Name}-7"]);
        await zk.UpgradeAsync("replicas=3");
    }

    private static async Task StopAsync(Installation zk, int id)
    {
        await zk.SetNodesDownAsync(id);
        await zk.KubectlAsync(["wait", "--for=condition=Ready=false", $"pod/{Name}-{id}", "--timeout=3m"]);
        await zk.KubectlAsync(["wait", "--for=jsonpath={.status.readyReplicas}=2", $"statefulset/{Name}", "--timeout=3m"]);
    }

    private static async Task<string> RefusalAsync(Installation zk, string values)
    {
        ProcessResult result = await zk.TryHelmAsync("upgrade", "zk", Installation.Chart, "--reuse-values", "--set", values);
        TestContext.Current.TestOutputHelper?.WriteLine(result.Error);
        Assert.NotEqual(0, result.ExitCode);
        return result.Error;
    }
}
