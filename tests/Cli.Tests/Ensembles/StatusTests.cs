using System.Text.Json;
using Coordination.Cli.Ensembles;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Ensembles;

public sealed class StatusTests
{
    [Fact]
    public async Task Status_has_one_row_for_each_server_and_warns_about_unreachable_ones()
    {
        await using TestTool tool = await TestTool.StartAsync();
        string stopped = $"127.0.0.1:{LoopbackPort.Free()}";

        CommandResult table = await tool.SucceedAsync("status", "--server", $"{tool.Server.ConnectionString},{stopped}");
        JsonElement json = (await tool.SucceedAsync("status", "--json")).Json;

        Assert.Equal(3, table.Lines.Length);
        Assert.Contains(table.Lines, static line => line.Contains(" standalone ", StringComparison.Ordinal));
        Assert.Contains($"warning: {stopped}: ", table.Error, StringComparison.Ordinal);
        Assert.Equal("standalone", json.GetProperty("servers")[0].GetProperty("role").GetString());
        (await tool.RunAsync("status", "--server", stopped)).Expect(ExitCodes.CannotConnect, "No server answered");
    }

    [Fact]
    public async Task A_stale_port_forward_is_the_first_suspect_only_for_a_loopback_address()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await using FaultProxy forward = FaultProxy.Start(tool.Server.ConnectionString);
        forward.RefusesConnections = true;

        CommandResult stale = await tool.RunAsync("status", "--server", forward.ConnectionString);

        Assert.Matches("port forward.*stale.*repeat the command.*maxClientCnxns", stale.Expect(ExitCodes.CannotConnect).Error);

        // An address without a port is not probed.
        var remote = new EnsembleServer { Address = "zk1" };
        Assert.StartsWith(
            "Check whether its process", await ReachabilityCheck.AdviseAsync(new() { Servers = [remote] }, remote, Cancellation), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_members_and_transfer_commands_fail_on_a_standalone_server_or_invalid_arguments()
    {
        await using TestTool tool = await TestTool.StartAsync();

        (await tool.RunAsync("members", "list")).Expect(ExitCodes.Rejected, "standalone");
        (await tool.RunAsync("members", "add", "zk4:2888:3888")).Expect(ExitCodes.Usage, "member's id");
        (await tool.RunAsync("members", "add", "4=zk4:2888")).Expect(ExitCodes.Usage, "is not a member");
        (await tool.RunAsync("members", "add", "4=a,server.5=b:1:2")).Expect(ExitCodes.Usage, "comma");
        (await tool.RunAsync("transfer")).Expect(ExitCodes.Usage, "--admin");
        (await tool.RunAsync("transfer", "--admin", $"127.0.0.1:{LoopbackPort.Free()}")).Expect(ExitCodes.CannotConnect, "Cannot reach");
    }
}
