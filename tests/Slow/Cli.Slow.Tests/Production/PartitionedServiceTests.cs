using System.Diagnostics;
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
    private const string Group = "/workers/tenants";

    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Tenants_run_once_and_evenly_through_a_deployment_from_the_latest_release_added_tenants_a_failover_and_a_kill(bool hasFixedList)
    {
        string released = ReleasedBuild.Application;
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

        // The shares can be even for a moment while a move is pending. After another replacement, none is.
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

    [Fact]
    public async Task A_failing_instance_beside_the_latest_release_gives_up_its_tenants_and_a_deployment_and_its_rollback_end_even()
    {
        string released = ReleasedBuild.Application;
        await using NamedHosts hosts = await NamedHosts.CreateAsync();
        await StartMembersAsync(hosts);
        var instances = new TenantInstances(hosts, hasFixedList: false);
        await instances.SetTenantsAsync(40);
        for (int i = 0; i < 3; i++)
            await instances.StartAsync(released);
        await instances.WaitUntilEvenAsync();
        await hosts.SucceedAsync("doctor --strict");

        RunningProcess failing = await instances.StartAsync(ProductionEnsemble.CurrentApplication, isFailing: true);
        await instances.WaitUntilEvenWithoutAsync(failing).WaitAsync(TimeSpan.FromSeconds(30), Cancellation);
        Assert.Contains(Group, await hosts.ExpectAsync(ExitCodes.CheckFailed, "doctor --strict"), StringComparison.Ordinal);

        // No event shows that nothing is written, so the test watches for a while.
        (string versions, HashSet<TenantRun> running) = (await ReadVersionsAsync(hosts), instances.Running);
        for (var watched = Stopwatch.StartNew(); watched.Elapsed < QuietTime;)
            Assert.Equal(versions, await ReadVersionsAsync(hosts));
        Assert.Equal(running, instances.Running);
        Assert.True(await failing.StopAsync(Hang.Limit));

        foreach (string program in (string[])[ProductionEnsemble.CurrentApplication, released])
        {
            foreach (RunningProcess old in instances.Live)
                await ReplaceAsync(instances, old, program);
            await instances.WaitUntilEvenAsync();
        }
    }

    /// <summary>Returns the stats of the assignment, the list of members and each of the four members.</summary>
    private static async Task<string> ReadVersionsAsync(NamedHosts hosts)
    {
        string[] members = (await hosts.SucceedAsync($"ls {Group}/members --app orders")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(4, members.Length);
        List<string> stats = [];
        foreach (string path in (string[])["assignment/current", "members", .. members.Select(static member => $"members/{member}")])
            stats.Add(await hosts.SucceedAsync($"stat {Group}/{path} --app orders --json"));
        return string.Concat(stats);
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

    private static async Task ReplaceAsync(TenantInstances instances, RunningProcess old, string? program = null)
    {
        await instances.StartAsync(program ?? ProductionEnsemble.CurrentApplication);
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
