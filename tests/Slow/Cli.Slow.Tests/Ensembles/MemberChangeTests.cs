using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Tests that the <c>members</c> command refuses changes that would leave too few running voters.</summary>
public sealed class MemberChangeTests
{
    [Theory]
    [InlineData(MemberKind.Current, "mntr")]
    [InlineData(MemberKind.Apache, "srvr")]
    public async Task An_unsafe_membership_change_requires_the_force_option(MemberKind kind, string whitelist)
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(
            new()
            {
                Kinds = [kind, kind, kind],
                Configuration = new Dictionary<string, string>
                {
                    ["reconfigEnabled"] = "true",
                    ["standaloneEnabled"] = "false",
                    ["skipACL"] = "yes",
                    ["4lw.commands.whitelist"] = whitelist,
                },
            },
            Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess[] followers = [.. ensemble.Members.Where(member => member != leader)];
        (MemberProcess moved, MemberProcess other) = (followers[0], followers[1]);
        string line = ensemble.Lines[(int)moved.Id - 1];
        int[] unused = LoopbackPort.Free(4);
        string nowhere = $"127.0.0.1:{unused[0]}:{unused[1]}";
        await using var tool = new TestTool();
        tool.Variables["COORDINATION_SERVER"] = leader.ConnectionString;
        string before = (await tool.SucceedAsync("members", "list", "--json")).Output;

        (await tool.RunAsync("members", "add", $"4={nowhere}")).Expect(ExitCodes.CheckFailed, "Server 4");
        (await tool.RunAsync("members", "remove", $"{moved.Id}")).Expect(ExitCodes.CheckFailed, "--force");
        (await tool.RunAsync("members", "add", line, "--observer", "--replace")).Expect(ExitCodes.CheckFailed, "next failure");
        Assert.Equal(before, (await tool.SucceedAsync("members", "list", "--json")).Output);

        // After a nonexistent voter is added with --force, the ensemble tolerates no failure until that voter is removed.
        await tool.SucceedAsync("members", "add", $"4={nowhere}", "--force");
        await ensemble.ServesAsync(Cancellation);
        (await tool.RunAsync("members", "add", $"5=127.0.0.1:{unused[2]}:{unused[3]}")).Expect(ExitCodes.CheckFailed, "Server 5");
        await tool.SucceedAsync("members", "remove", "4");

        // A server that already follows the leader can be added as a member, but only with its correct address.
        await tool.SucceedAsync("members", "remove", $"{moved.Id}", "--force");
        await moved.KillAsync();
        moved.WriteConfiguration();
        moved.Start();
        await ensemble.ServesAsync(Cancellation);
        (await tool.RunAsync("members", "add", $"{moved.Id}={nowhere}")).Expect(ExitCodes.CheckFailed, $"127.0.0.1:{unused[1]}");
        await tool.SucceedAsync("members", "add", line);
        await ensemble.ServesAsync(Cancellation);

        // Removing a failed member, the first step in replacing it, does not need --force once the leader has detected the failure.
        await other.KillAsync();
        CommandResult? last = null;
        await Eventually.HoldsAsync(
            async () => (last = await tool.RunAsync("members", "remove", $"{other.Id}")).ExitCode == ExitCodes.Success, () => last!.Error);
    }
}
