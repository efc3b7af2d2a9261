using System.Diagnostics;
using System.Text.Json.Nodes;
using Coordination.Cli.Slow.Tests.Servers;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>A drain evicts a pod as soon as the disruption budget allows it, and the budget counts only readiness.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class ChartDrainTests(ControlPlane plane)
{
    private const string ChartDefaults = "config.tickTime=2000,config.initLimit=10,config.syncLimit=5,minReadySeconds=null";

    [Fact]
    public Task No_request_fails_while_the_nodes_are_drained_in_turn() => DrainAsync(TestScale.Of("COORDINATION_DRAINS", 1, 2, 10), ChartDefaults);

    [Fact]
    public Task No_request_fails_in_drains_with_a_tag_that_names_no_release() => DrainAsync(rounds: 1, $"{ChartDefaults},image.tag=build-7");

    [Fact]
    public async Task The_Service_serves_during_the_pause_whenever_there_is_a_quorum()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.HelmAsync(["install", "zk", Installation.Chart, HelmChart.Open, .. zk.Values(3), "--set=minReadySeconds=3600"]);
        await zk.WritesAsync();
        int leader = Enumerable.Range(1, 3).Single(id => zk.Member(id).IsReady);

        await zk.SetNodesDownAsync(leader);
        await zk.WritesAsync();

        int successor = Enumerable.Range(1, 3).Single(id => zk.Member(id).IsReady);
        await zk.SetNodesDownAsync([.. Enumerable.Range(1, 3).Where(id => id != successor)]);
        await zk.RefusesToServeAsync(successor);

        await zk.SetNodesDownAsync(1, 2, 3);
        await zk.SetNodesDownAsync();
        await zk.WritesAsync();
        Assert.Single(zk.Kubelet.Ready);
    }

    private async Task DrainAsync(int rounds, string values)
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallSecuredAsync(values);
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);
        zk.Kubelet.Network.DnsCacheTime = TimeSpan.FromSeconds(30);

        for (int round = 1; round <= rounds; round++)
        {
            long start = Stopwatch.GetTimestamp();
            int[] order = round % 2 == 0 ? [1, 2, 3] : [1, 3, 2];
            foreach (int id in order)
                await EvictAsync(zk, id);
            TestContext.Current.TestOutputHelper?.WriteLine($"Round {round} took {Stopwatch.GetElapsedTime(start)}.");
            await application.AssertUndisturbedAsync();
        }

        await zk.ServesAsync(3);
        await application.AssertUndisturbedAsync();
        Assert.Equal(1 + (3 * (rounds + 1)), zk.Kubelet.Pods.DistinctBy(static pod => pod.Address).Count());
    }

    /// <summary>Repeats an eviction until the budget allows it, as <c>kubectl drain</c> does, and waits until the pod is gone.</summary>
    private async Task EvictAsync(Installation zk, int id)
    {
        Pod old = zk.Member(id);
        string path = $"/api/v1/namespaces/{zk.Namespace}/pods/{old.Spec.Name()}/eviction";
        var eviction = new JsonObject { ["apiVersion"] = "policy/v1", ["kind"] = "Eviction", ["metadata"] = new JsonObject { ["name"] = old.Spec.Name() } };
        await Eventually.HoldsAsync(
            async () => await plane.SendAsync(HttpMethod.Post, path, eviction) is not null, () => "the budget allows an eviction");
        await zk.UntilAsync(() => zk.Member(id) != old, "the pod is replaced");
    }
}
