using System.Text;
using System.Text.Json.Nodes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>A cluster caches DNS answers for longer than a session lasts, and the only pod gets a new address at each restart.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class SinglePodTests(ControlPlane plane)
{
    private const string ChartDefaults = "config.tickTime=2000,config.initLimit=10,config.syncLimit=5,minReadySeconds=null";
    private const string OneNode = @"nodeSelector.kubernetes\.io/hostname=node-1";

    [Fact]
    public async Task No_request_fails_while_one_pod_restarts_and_grows_to_three()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await using FaultProxy service = zk.StartClusterIp();
        await zk.InstallSecuredAsync(replicas: 1, ChartDefaults);
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);
        zk.Kubelet.Network.DnsCacheTime = TimeSpan.FromSeconds(30);

        await RestartFirstPodAsync(zk);
        await application.AssertUndisturbedAsync();
        await zk.Administrator.SucceedAsync("doctor", "--strict");

        await shell.FollowAsync(OperatorShell.CommandsOf("Grow from one pod to three"));
        await shell.FollowAsync(KubernetesPage.BlocksOf("Renew a certificate").Single().TrimEnd().Split('\n')[^1]);
        await application.AssertUndisturbedAsync();
        string pods = string.Join(',', Enumerable.Range(1, 3).Select(id => $"{HostOf(zk, id)}:{zk.Ports["client"]}"));
        JsonNode secret = JsonNode.Parse(await zk.KubectlForApplicationsAsync(["get", "secret", Installation.OrdersSecret, "--output=json"]))!;
        string settings = Encoding.UTF8.GetString(Convert.FromBase64String((string)secret["data"]!["appsettings.Production.json"]!));
        Assert.Contains($"\"{pods}/apps/orders\"", settings, StringComparison.Ordinal);
        Assert.Contains("joinDelaySeconds=35\n", await zk.HelmAsync("get", "manifest", "zk"), StringComparison.Ordinal);

        await zk.SetNodesDownAsync(1);
        await application.AssertUndisturbedAsync();
    }

    [Fact]
    public async Task One_pod_grows_to_three_on_one_node_in_two_upgrades()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await zk.InstallAsync(1, Installation.Chart, OneNode);

        await shell.RunAsync(OperatorShell.CommandsOf("Grow on fewer nodes than pods"));

        await zk.ServesAsync(3);
        Assert.Equal("node-1", Assert.Single(zk.Kubelet.Pods.Select(static pod => pod.Spec.Text("spec.nodeName")).Distinct()));
    }

    [Fact]
    public async Task No_request_of_an_updated_application_fails_while_three_pods_shrink_to_one()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await using FaultProxy service = zk.StartClusterIp();
        await zk.InstallSecuredAsync("config.tickTime=2000,config.initLimit=10,config.syncLimit=5");
        await zk.Administrator.Tool.SucceedAsync("context", "add", "cluster", "--from", "ensemble/context.json", "--use");
        string commands = OperatorShell.CommandsOf("Shrink from three pods to one");
        int stopPods = commands.IndexOf("revision=", StringComparison.Ordinal);

        await shell.FollowAsync(commands[..stopPods]);
        await zk.KubectlForApplicationsAsync(
            ["create", "secret", "generic", "updated", $"--from-file={zk.Administrator.PathOf("ensemble/apps/orders")}"]);
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, "updated");
        zk.Kubelet.Network.DnsCacheTime = TimeSpan.FromSeconds(30);
        await shell.RunAsync(commands[stopPods..]);
        await zk.ServesAsync(1);

        await application.AssertUndisturbedAsync();
        await zk.Administrator.Tool.SucceedAsync("doctor", "--strict", "--allow-one-voter");
        await zk.UpgradeAsync("config.maxClientCnxns=100");
    }

    private static string HostOf(Installation zk, int id) => zk.HostOf($"{Installation.Name}-{id}");

    private static async Task RestartFirstPodAsync(Installation zk)
    {
        Pod old = zk.Member(1);
        await zk.KubectlAsync(["delete", "--wait=false", $"pod/{Installation.Name}-1"]);
        await zk.UntilAsync(() => zk.Member(1) != old && zk.Member(1).IsReady, "the pod is replaced");
    }
}
