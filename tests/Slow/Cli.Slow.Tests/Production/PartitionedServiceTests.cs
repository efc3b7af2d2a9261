using System.Text.Json;
using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Runs on three TLS members with DNS names, default timeouts and 5 ms added to each fsync.</summary>
[Collection(nameof(Exclusive))]
public sealed class PartitionedServiceTests
{
    // Enough that hashing leaves none of four instances idle.
    private const int Tenants = 90;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Tenants_run_once_and_evenly_through_a_deployment_from_0_7_0_added_tenants_a_failover_and_a_kill(bool hasFixedList)
    {
        string released = RepositoryRoot.Combine("artifacts/release/0.7.0/ProductionApp/Coordination.ProductionApp");
        Assert.True(File.Exists(released), "Run eng/build-release.sh 0.7.0 ProductionApp.");
        await using NamedHosts hosts = await NamedHosts.CreateAsync();
        await StartMembersAsync(hosts);
        var instances = new TenantInstances(hosts, hasFixedList);
        await instances.SetTenantsAsync(Tenants);
        for (int i = 0; i < 3; i++)
            await instances.StartAsync(released);
        await instances.WaitUntilAllRunAsync();

        foreach (RunningProcess old in instances.Live)
            await ReplaceAsync(instances, old);
        await instances.WaitUntilEvenAsync();

        // The shares can be even for a moment while the group leaves hashing. After another replacement, no such move is pending.
        await ReplaceAsync(instances, instances.Live[0]);
        await instances.WaitUntilEvenAsync();
        await instances.SetTenantsAsync(Tenants + 12);

        // A fixed list changes by a deployment. Its first instance already runs the added tenants.
        foreach (RunningProcess old in hasFixedList ? instances.Live : [])
            await ReplaceAsync(instances, old);
        await instances.WaitUntilEvenAsync();

        HashSet<TenantRun> beforeFailover = instances.Running;
        await FailOverAsync(hosts);
        Assert.Equal(beforeFailover, instances.Running);

        // The victim's session takes a whole timeout to expire, so this also detects a late effect of the failover.
        RunningProcess victim = instances.Live[0];
        HashSet<TenantRun> surviving = [.. beforeFailover.Except(TenantInstances.RunningOn(victim))];
        victim.Kill();
        await victim.WaitForExitAsync(Cancellation);
        await instances.WaitUntilEvenAsync();
        Assert.Superset(surviving, instances.Running);

        HashSet<TenantRun> beforeJoin = instances.Running;
        await instances.StartAsync(ProductionEnsemble.CurrentApplication);
        await instances.WaitUntilEvenAsync();
        Assert.Equal(beforeJoin.Count / 3, beforeJoin.Except(instances.Running).Count());
        Assert.DoesNotContain("fail: Coordination", instances.ToString(), StringComparison.Ordinal);
    }

    private static async Task StartMembersAsync(NamedHosts hosts)
    {
        (string launcher, string delay) = (hosts.Directory.Combine("delay-fsync"), hosts.Directory.Combine("delay"));
        await hosts.ShellAsync($"cc -O2 -o '{launcher}' '{RepositoryRoot.Combine("bench/Targets/delay-fsync.c")}'");
        await File.WriteAllBytesAsync(delay, BitConverter.GetBytes((long)TimeSpan.FromMilliseconds(5).TotalNanoseconds), Cancellation);
        hosts.Server = [launcher, delay, .. hosts.Server];
        hosts.ServerArguments = [];
        await hosts.InitAsync(members: 3);
        await hosts.SucceedAsync("app add orders");
    }

    private static async Task ReplaceAsync(TenantInstances instances, RunningProcess old)
    {
        await instances.StartAsync(ProductionEnsemble.CurrentApplication);
        await instances.WaitUntilAllRunAsync();
        Assert.True(await old.StopAsync(Hang.Limit));
        Assert.Equal(0, old.ExitCode);
        Assert.Empty(TenantInstances.RunningOn(old));
        await instances.WaitUntilAllRunAsync();
    }

    private static async Task FailOverAsync(NamedHosts hosts)
    {
        int leader = JsonElement.Parse((await hosts.RunAsync("status --json")).Output).GetProperty("leaderId").GetInt32();
        await hosts.KillAsync(leader);
        await hosts.ServeAsync(leader);
        await hosts.WaitForVotersAsync(3);
    }
}
