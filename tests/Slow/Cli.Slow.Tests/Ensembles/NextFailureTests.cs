using System.Net;
using System.Text.RegularExpressions;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Tests on real processes that the log, <c>status</c> and <c>doctor</c> name a fault before it breaks an election.</summary>
public sealed class NextFailureTests : IAsyncDisposable
{
    private const string AdviceToStart = @"\b[Ss]tart (the server|those|a majority|it)\b";

    private readonly TestTool _tool = new();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task A_killed_follower_is_named_and_leaves_no_fault_tolerance_until_it_returns()
    {
        await using ProcessEnsemble ensemble = Create(new());
        ensemble.StartAll();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess follower = ensemble.Members.First(member => member != leader);
        await _tool.WaitForToleranceAsync(1);
        await VerifiedAsync(leader, follower);

        await follower.KillAsync();

        await _tool.WaitForFindingAsync("peers error", $"voter {follower.Id}");
        await _tool.WaitForFindingAsync("tolerance warning", "can take no failure");
        await LogsAsync(leader.Process, "[902]");
        await _tool.WaitForToleranceAsync(0);
        follower.Start();
        await _tool.WaitForToleranceAsync(1);
    }

    [Fact]
    public async Task Followers_that_cannot_connect_to_each_other_are_reported_while_all_members_serve()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = Create(new() { Network = network });
        ensemble.StartAll();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess[] followers = [.. ensemble.Members.Except([leader])];
        await _tool.WaitForToleranceAsync(1);
        await VerifiedAsync(followers[0], followers[1]);

        await network.SilenceAsync(followers[0].Id, followers[1].Id);

        await _tool.WaitForToleranceAsync(0);
        await _tool.WaitForMembersAsync(3);
        Assert.DoesNotMatch(AdviceToStart, await _tool.WaitForFindingAsync("peers error", followers[1].Host));
        await LogsAsync(followers[0].Process, "[900]");
        await network.HealAsync();
        await _tool.WaitForToleranceAsync(1);
        await leader.KillAsync();
        await ensemble.ServesAsync(Cancellation);
    }

    [Fact]
    public async Task Differing_settings_are_reported_without_the_secret()
    {
        const string Secret = "not-a-real-secret";
        await using ProcessEnsemble ensemble = Create(new());
        foreach (MemberProcess member in ensemble.Members)
        {
            int factor = member.Id == 3 ? 2 : 1;
            string file = _tool.Directory.Combine($"secret-{member.Id}");
            await File.WriteAllTextAsync(file, $"{Secret}-{factor}", Cancellation);
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(file, UnixFileMode.UserRead);
            await EditAsync(member, text => $"{text}coordination.ensembleSecretFile={file}\n"
                + $"coordination.memoryLimitInKb={factor * 200_000}\njute.maxbuffer={factor * 1_000_000}\n");
        }

        ensemble.StartAll();
        await ensemble.ServesAsync(Cancellation);

        foreach (string setting in (string[])["coordination.ensembleSecretFile", "coordination.memoryLimitInKb", "jute.maxbuffer"])
            Assert.DoesNotContain(Secret, await _tool.WaitForFindingAsync("differing-settings warning", setting), StringComparison.Ordinal);
        await LogsAsync(ensemble.Members[0].Process, "[903]");
        Assert.All(ensemble.Members, static member => Assert.DoesNotContain(Secret, member.Process.Output, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_member_whose_own_name_resolves_to_loopback_is_named()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = Create(new() { Network = network });
        MemberProcess third = ensemble.Members[2];
        ensemble.Members[0].Start();
        ensemble.Members[1].Start();
        await ensemble.ServesAsync(Cancellation);
        await EditAsync(third, text => text.Replace($"server.3={third.Host}", "server.3=zk3.test", StringComparison.Ordinal));
        string hosts = _tool.Directory.Combine("hosts");
        await File.WriteAllTextAsync(hosts, "127.0.0.1 localhost\n127.0.1.1 zk3.test\n", Cancellation);

        // The private mount namespace shows the file only to this member.
        await using RunningProcess process = RunningProcess.Start(
            "unshare",
            [
                "--mount", "--propagation", "private", "sh", "-c", "mount --bind \"$0\" /etc/hosts && exec \"$@\"", hosts,
                .. network.CommandPrefixOf(3), .. ServerProgram.Command, third.ConfigurationFile, "-DpreAllocSize=1024",
            ]);

        await LogsAsync(process, "[906]");
        Assert.DoesNotMatch(AdviceToStart, await _tool.WaitForFindingAsync("own-address error", "127.0.1.1"));
        await _tool.WaitForToleranceAsync(0);
    }

    [Theory]
    [InlineData(1, true, "[905]")]
    [InlineData(2, false, "[905]")]
    [InlineData(1, false, "another server has the id 1")]
    public async Task Two_servers_with_one_id_are_named(int id, bool hasEqualPorts, string logged)
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = Create(
            new() { Network = network, Configuration = new Dictionary<string, string> { ["quorumListenOnAllIPs"] = "true" } });
        await File.WriteAllTextAsync(Path.Combine(ensemble.Members[2].DataDirectory, "myid"), $"{id}", Cancellation);
        foreach (MemberProcess member in hasEqualPorts ? ensemble.Members : [])
            await EditAsync(member, static text => Regex.Replace(text, @":\d+:\d+", ":2888:3888", RegexOptions.None, Hang.Limit));

        ensemble.StartAll();

        await Eventually.HoldsAsync(
            () => ensemble.Members.Any(member => member.Process.Output.Contains(logged, StringComparison.Ordinal)), ensemble.ToString);
        Assert.DoesNotMatch(AdviceToStart, await _tool.WaitForFindingAsync("duplicate-id error", "myid"));
        await _tool.WaitForToleranceAsync(0);
    }

    [Fact]
    public async Task An_application_at_maxClientCnxns_is_named_whether_or_not_the_tool_is_rejected_too()
    {
        const int Limit = 8;
        await using CoordinationProcess server = await CoordinationProcess.StartAsync(
            new() { Configuration = new Dictionary<string, string> { ["maxClientCnxns"] = $"{Limit}", ["maxSessionTimeout"] = "180000" } },
            Cancellation);
        _tool.Variables["COORDINATION_SERVER"] = server.ConnectionString;
        RawClient[] application = await Task.WhenAll(Enumerable.Range(0, Limit).Select(_ =>
            RawClient.ConnectWhenServingAsync(IPEndPoint.Parse(server.ConnectionString), 180_000, () => server.Process.Output)));
        try
        {
            string report = (await _tool.RunAsync("doctor")).Output;

            Assert.DoesNotMatch(AdviceToStart, report);
            Assert.Contains("maxClientCnxns", report, StringComparison.Ordinal);
            Assert.Contains("maxClientCnxns", (await _tool.RunAsync("status")).Error, StringComparison.Ordinal);
        }
        finally
        {
            Array.ForEach(application, static client => client.Dispose());
        }

        await LogsAsync(server.Process, "raise maxClientCnxns");
        await _tool.WaitForFindingAsync("connections warning", "raise maxClientCnxns");
    }

    private static Task LogsAsync(RunningProcess process, string text) => process.WaitForTextAsync(text, Hang.Limit, Cancellation);

    private static Task VerifiedAsync(MemberProcess member, MemberProcess peer) => Eventually.HoldsAsync(
        async () => (await member.SendCommandAsync("diag", Cancellation)).Contains($"peer.{peer.Id}\tverified", StringComparison.Ordinal),
        member.ToString);

    private static async Task EditAsync(MemberProcess member, Func<string, string> edit)
    {
        member.WriteConfiguration();
        await File.WriteAllTextAsync(member.ConfigurationFile, edit(await File.ReadAllTextAsync(member.ConfigurationFile, Cancellation)), Cancellation);
    }

    private ProcessEnsemble Create(ProcessEnsembleOptions options)
    {
        ProcessEnsemble ensemble = ProcessEnsemble.Create(options);
        _tool.Variables["COORDINATION_SERVER"] = ensemble.ConnectionString;
        return ensemble;
    }
}
