using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

[Collection(nameof(Exclusive))]
public sealed class GrowthTests
{
    private const string ThreeVoters = "1 voter, 2 voter, 3 voter";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_lock_request_fails_and_no_holders_overlap_while_one_server_grows_to_three_and_is_redeployed_and_rebuilt(bool isUpgraded)
    {
        await using NamedHosts hosts = await NamedHosts.CreateAsync();
        hosts.ServerArguments = [];
        Use(hosts, isUpgraded ? ReleasedBuild.Tool : ProductionEnsemble.CurrentTool);
        await hosts.InitAsync(members: 1);
        await hosts.ShellAsync("cp -R ensemble/member-1 first-copy; touch first-copy/data/initialize");
        await hosts.SucceedAsync("app add orders");
        ProductionApplication first = await hosts.StartApplicationAsync("orders");
        await using var requests = new LockRequests(first);
        await requests.ProgressAsync();

        await hosts.ServeAsync(1);
        await requests.ProgressAsync();

        await GrowAsync(hosts);
        Assert.Contains("zk3.example:2281", await hosts.SucceedAsync("status"), StringComparison.Ordinal);
        requests.SendTo(await hosts.StartApplicationAsync("orders", "zk2.example:2281,zk3.example:2281"));
        await requests.ProgressAsync();

        // If the ensemble splits, these instances are on different sides.
        await using var rivals = new RivalRequests(first, requests.Target);
        await rivals.ProgressAsync();
        if (isUpgraded)
        {
            Use(hosts, ProductionEnsemble.CurrentTool);
            await hosts.ServeAsync(2);
            await CheckAsync();
            await hosts.ServeAsync(3);
            await CheckAsync();
        }

        await hosts.ShellAsync("cp -RT first-copy host-1");
        await hosts.ServeAsync(1);
        await CheckAsync();

        await hosts.KillAsync(1);
        await requests.ProgressAsync();
        await hosts.ShellAsync("rm -r host-1");
        await hosts.DeployAsync(1);
        await CheckAsync();

        await hosts.KillAsync(1);
        await hosts.ShellAsync("rm -r host-1; cp -R ensemble/member-1 host-1; rm -f host-1/data/initialize");
        await hosts.ServeAsync(1);
        await CheckAsync();
        Assert.DoesNotContain("member-folder", (await hosts.RunAsync("doctor --json")).Output, StringComparison.Ordinal);

        async Task CheckAsync()
        {
            await hosts.WaitForVotersAsync(3);
            await requests.ProgressAsync();
            await rivals.ProgressAsync();
            Assert.Equal(ThreeVoters, await hosts.MembersAsync());
        }
    }

    [Fact]
    public async Task A_grown_ensemble_survives_lost_disks_a_restore_and_a_rollback_and_shrinks_to_one()
    {
        await using NamedHosts hosts = await NamedHosts.CreateAsync();
        await hosts.InitAsync(members: 1);
        await hosts.ShellAsync("cp -R ensemble/member-1 first-copy; touch first-copy/data/initialize");
        await hosts.SucceedAsync("app add orders");
        await GrowAsync(hosts);
        await hosts.SucceedAsync("create /kept");

        await LoseDataAsync(1);
        await hosts.ServeAsync(1);
        await CheckAsync();

        await LoseDataAsync(2);
        await LoseDataAsync(3);
        await hosts.ShellAsync("touch host-2/data/initialize");
        await hosts.ServeAsync(2);
        await hosts.ServeAsync(3);
        await CheckAsync();

        await RestoreOntoNewDisksAsync(hosts);
        await CheckAsync();

        await hosts.ShellAsync("rm host-1/zoo.cfg*; cp -RT first-copy host-1");
        await hosts.ServeAsync(1);
        await CheckAsync();

        hosts.Server = [ReleasedBuild.Tool, "serve"];
        for (int id = 1; id <= 3; id++)
        {
            await hosts.ServeAsync(id);
            await CheckAsync();
        }

        Use(hosts, ProductionEnsemble.CurrentTool);
        foreach (string command in await ReadCommandsAsync("Shrink from three members to one"))
            await hosts.SucceedAsync(command);
        await hosts.KillAsync(2);
        await hosts.KillAsync(3);
        await hosts.DeployAsync(1);
        await hosts.SucceedAsync("set /kept alone");
        Assert.Equal("1 voter", await hosts.MembersAsync());

        async Task LoseDataAsync(int id)
        {
            await hosts.KillAsync(id);
            await hosts.ShellAsync($"rm -r host-{id}/data/*; echo {id} > host-{id}/data/myid");
        }

        async Task CheckAsync()
        {
            await hosts.WaitForVotersAsync(3);
            await hosts.SucceedAsync("set /kept changed --context production --server zk1.example:2281");
            Assert.Contains("can take 1 more failure", await hosts.SucceedAsync("status"), StringComparison.Ordinal);
            Assert.Equal(ThreeVoters, await hosts.MembersAsync());
        }
    }

    private static void Use(NamedHosts hosts, string tool)
    {
        hosts.Tool = tool;
        hosts.Server = [tool, "serve"];
    }

    private static async Task GrowAsync(NamedHosts hosts)
    {
        foreach (string command in await ReadCommandsAsync("Grow from one server to three"))
        {
            if (command.StartsWith("serve ", StringComparison.Ordinal))
            {
                await hosts.DeployAsync(2);
                await hosts.DeployAsync(3);
            }
            else
            {
                await hosts.SucceedAsync(command);
            }
        }

        Assert.Equal(ThreeVoters, await hosts.MembersAsync());
    }

    private static async Task RestoreOntoNewDisksAsync(NamedHosts hosts)
    {
        await hosts.SucceedAsync("backup grown.snapshot");
        for (int id = 1; id <= 3; id++)
        {
            await hosts.KillAsync(id);
            await hosts.ShellAsync($"rm -r host-{id}; cp -R ensemble/member-{id} host-{id}");
        }

        await hosts.SucceedAsync("restore grown.snapshot --data-dir host-1/data --data-dir host-2/data --data-dir host-3/data");
        for (int id = 1; id <= 3; id++)
            await hosts.ServeAsync(id);
        await Eventually.HoldsAsync(async () => (await hosts.RunAsync("end-hold --yes")).ExitCode == ExitCodes.Success, hosts.ToString);
    }

    private static async Task<IEnumerable<string>> ReadCommandsAsync(string heading)
    {
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "cli", "ensembles.md"), Cancellation);
        string section = page.Split("\n### ").Single(text => text.StartsWith($"{heading}\n", StringComparison.Ordinal));
        return section.Split("```sh\n").Skip(1).SelectMany(static block => block.Split("\n```")[0].Split('\n'))
            .Select(static line => line["coordination ".Length..]);
    }

    /// <summary>Starts 20 requests per second, whether or not the earlier ones have ended. Disposal throws if one has failed.</summary>
    private sealed class LockRequests : IAsyncDisposable
    {
        private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(50));
        private readonly ConcurrentQueue<Task<TimeSpan>> _sent = new();
        private readonly Task _sending;
        private volatile ProductionApplication _target;

        public LockRequests(ProductionApplication target)
        {
            _target = target;
            _sending = SendAllAsync();
        }

        public ProductionApplication Target => _target;

        public void SendTo(ProductionApplication target) => _target = target;

        /// <summary>Waits until 40 more requests, and all earlier ones, have succeeded.</summary>
        public async Task ProgressAsync()
        {
            int goal = _sent.Count + 40;
            await Eventually.HoldsAsync(() => _sent.Count >= goal, static () => "The requests have stalled.");
            await Task.WhenAll(_sent);
        }

        public async ValueTask DisposeAsync()
        {
            _timer.Dispose();
            await _sending.WaitAsync(Hang.Limit);
            TimeSpan[] times = await Task.WhenAll(_sent);
            TestReport.Line($"growth: {times.Length} lock requests, none failed, the slowest took {times.Max().TotalMilliseconds:F0} ms");
        }

        private async Task SendAllAsync()
        {
            while (await _timer.WaitForNextTickAsync(Cancellation))
                _sent.Enqueue(SendAsync(_sent.Count));
        }

        private async Task<TimeSpan> SendAsync(int number)
        {
            long started = Stopwatch.GetTimestamp();
            Assert.Equal("locked", await _target.GetAsync($"/locked/{number}"));
            return Stopwatch.GetElapsedTime(started);
        }
    }
}
