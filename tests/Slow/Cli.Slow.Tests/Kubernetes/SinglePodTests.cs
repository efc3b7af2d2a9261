using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>A cluster caches DNS answers for longer than a session lasts, and the only pod gets a new address at each restart.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class SinglePodTests(ControlPlane plane)
{
    private const string ChartDefaults = "config.tickTime=2000,config.initLimit=10,config.syncLimit=5,minReadySeconds=null";

    [Fact]
    public async Task No_request_fails_while_one_pod_restarts_and_grows_to_three()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await using FaultProxy service = zk.StartClusterIp();
        await zk.InstallSecuredAsync(replicas: 1, ChartDefaults);
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);
        zk.Kubelet.Network.DnsCacheTime = TimeSpan.FromSeconds(30);

        await RestartFirstPodAsync(zk);
        await application.AssertUndisturbedAsync();
        await zk.Administrator.SucceedAsync("doctor", "--strict");

        await GrowAsync(zk);
        await application.AssertUndisturbedAsync();
        string pods = string.Join(',', Enumerable.Range(1, 3).Select(id => $"{HostOf(zk, id)}:{zk.Ports["client"]}"));
        string settings = await File.ReadAllTextAsync(zk.Administrator.PathOf("ensemble/apps/orders/appsettings.Production.json"), Cancellation);
        Assert.Contains($"\"{pods}/apps/orders\"", settings, StringComparison.Ordinal);
        Assert.Contains("joinDelaySeconds=35\n", await zk.HelmAsync("get", "manifest", "zk"), StringComparison.Ordinal);

        await zk.SetNodesDownAsync(1);
        await application.AssertUndisturbedAsync();
    }

    private static string HostOf(Installation zk, int id) => zk.HostOf($"{Installation.Name}-{id}");

    private static async Task RestartFirstPodAsync(Installation zk)
    {
        Pod old = zk.Member(1);
        await zk.KubectlAsync(["delete", "--wait=false", $"pod/{Installation.Name}-1"]);
        await zk.UntilAsync(() => zk.Member(1) != old && zk.Member(1).IsReady, "the pod is replaced");
    }

    /// <summary>Runs the page's Helm command, and its <c>coordination</c> commands with this installation's namespace and ports.</summary>
    private async Task GrowAsync(Installation zk)
    {
        using var shell = new OperatorShell(plane, zk);
        TestTool tool = zk.Administrator.Tool;
        string commands = OperatorShell.CommandsOf("Grow from one pod to three")
            .Replace("\\\n", "", StringComparison.Ordinal)
            .Replace(".coordination.svc.", $".{zk.Namespace}.svc.", StringComparison.Ordinal)
            .Replace(":2888:3888", $":{zk.Ports["quorum"]}:{zk.Ports["election"]}", StringComparison.Ordinal)
            .Replace("127.0.0.1:2281,127.0.0.1:2282,127.0.0.1:2283", Forwarded("client"), StringComparison.Ordinal)
            .Replace("127.0.0.1:8441,127.0.0.1:8442,127.0.0.1:8443", Forwarded("admin"), StringComparison.Ordinal);
        foreach (string line in commands.Split('\n'))
        {
            if (line.StartsWith("helm ", StringComparison.Ordinal))
                await shell.RunAsync(line);
            else if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["coordination", .. var arguments])
                await tool.SucceedAsync(arguments);
        }

        string Forwarded(string port) => string.Join(',', Enumerable.Range(1, 3).Select(id => zk.Administrator.Forwards[(id, port)].ConnectionString));
    }
}
