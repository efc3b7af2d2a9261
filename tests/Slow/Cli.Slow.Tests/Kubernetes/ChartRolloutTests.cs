using System.Diagnostics;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>In a rollout, each pod gets a new address that cached DNS answers hide for a while. An application must not notice.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class ChartRolloutTests(ControlPlane plane)
{
    private const string ChartTimeouts = "config.tickTime=2000,config.initLimit=10,config.syncLimit=5";

    // A cluster caches for 30 s, and the chart pauses for 35 s. Ten such rollouts take too long, so both are shortened by default.
    private static readonly int CacheSeconds = TestScale.Of("COORDINATION_DNS_SECONDS", 6, 6, 30);
    private static readonly string Pause = $"minReadySeconds={TestScale.Of("COORDINATION_PAUSE_SECONDS", 7, 7, 35)}";

    [Fact]
    public async Task No_request_fails_and_no_session_is_lost_in_ten_rollouts()
    {
        int rollouts = TestScale.Of("COORDINATION_ROLLOUTS", 10, 10, 10);
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await zk.InstallSecuredAsync(ChartTimeouts, Pause);
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);
        string holder = await LedgerHolderAsync(zk);
        zk.Kubelet.Network.DnsCacheTime = TimeSpan.FromSeconds(CacheSeconds);

        for (int i = 1; i <= rollouts; i++)
        {
            long start = Stopwatch.GetTimestamp();
            await shell.RunAsync(OperatorShell.CommandsOf("Upgrade").Replace("YOUR_TAG", $"build-{i}", StringComparison.Ordinal));
            TestContext.Current.TestOutputHelper?.WriteLine($"Rollout {i} took {Stopwatch.GetElapsedTime(start)}.");
            await application.AssertUndisturbedAsync();
        }

        Assert.Equal(holder, await LedgerHolderAsync(zk));
        Assert.Equal(1 + (3 * (rollouts + 1)), zk.Kubelet.Pods.DistinctBy(static pod => pod.Address).Count());
    }

    [Fact]
    public async Task No_request_fails_and_no_lock_is_lost_in_an_upgrade_from_the_latest_release()
    {
        string image = $"coordination:{ReleasedFiles.Latest}";
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3, ReleasedBuild.Chart, await zk.CreateSuperuserAsync(), ChartTimeouts);
        await using ApplicationPod application = await ApplicationPod.StartPlainAsync(zk);
        zk.Kubelet.Network.DnsCacheTime = TimeSpan.FromSeconds(CacheSeconds);
        IEnumerable<string?> Images() => zk.Kubelet.Ready.Select(static pod => pod.Spec.Each("spec.containers").Single().Text("image"));
        Assert.Equal([image], Images().Distinct());

        await zk.UpgradeAsync($"{Pause},upgradeCheck.enabled=true");
        await zk.ServesAsync(3);

        Assert.DoesNotContain(image, Images());
        await application.AssertUndisturbedAsync();
        Assert.Equal(1, zk.Workload.Holds);
    }

    /// <summary>Returns the znode of the lock that the application holds for as long as it leads. It changes if the lock is lost.</summary>
    private static async Task<string> LedgerHolderAsync(Installation zk)
    {
        string holder = "";
        await Eventually.HoldsAsync(
            async () => (holder = (await zk.Administrator.RunAsync("ls", "/apps/orders/locks/ledger")).Output.Trim()).Length > 0,
            () => "the application holds its lock");
        return holder;
    }
}
