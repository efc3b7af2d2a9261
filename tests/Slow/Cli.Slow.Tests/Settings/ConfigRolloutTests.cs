using Coordination.Cli.Tests;
using Coordination.Cli.Tests.Settings;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Settings;

public sealed class ConfigRolloutTests
{
    private static readonly string[] Layouts = ["keys", "json", "spring"];
    private static readonly string[] Wait = ["--wait", $"{Hang.Limit.TotalSeconds}s"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task The_config_rollback_command_can_restore_any_retained_revision_even_if_server_replies_are_lost(bool onApache) => OnServerAsync(onApache, static async (tool, server) =>
    {
        foreach (string layout in Layouts)
            await new RandomEdits(tool, layout, seed: 2).RunAsync(server, edits: 70);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task The_CLI_reports_the_configuration_rollout_status_of_each_host(bool onApache) => OnServerAsync(onApache, static async (tool, server) =>
    {
        await tool.SucceedAsync("config", "set", "Prices:Vat", "19");
        await using var observer = TestClient.Create(server, clock: TimeProvider.System);
        await using var hosts = new ThreeHosts(server);
        await hosts.StartAsync(observer);

        foreach (string change in (string[])["set Prices:Vat 20", "set Prices:Vat 20", "rm Prices:Vat", "revert 3", "rollback 1"])
            (await tool.RunAsync(["config", .. change.Split(' '), .. Wait])).Expect(ExitCodes.Success, "3 applied, 0 rejected.");

        (await tool.RunAsync(["config", "set", "Prices:Vat", "7%", .. Wait]))
            .Expect(ExitCodes.CheckFailed, "2 applied, 1 rejected: Prices:Vat is not an Int32. The change was undone.");
        Assert.Equal("19", (await tool.SucceedAsync("config", "get", "Prices:Vat")).Output);
        await tool.SucceedAsync(["config", "set", "Prices:Vat", "19", .. Wait]);

        hosts.Link.BlackHole();
        (await tool.RunAsync("config", "set", "Prices:Vat", "20", "--wait", "1s", "--rollback-if-rejected"))
            .Expect(ExitCodes.Timeout, "unknown. The configuration is stored.");
        CommandResult set = (await tool.RunAsync("config", "set", "Prices:Vat", "21%", "--wait", "5s", "--keep-if-rejected"))
            .Expect(ExitCodes.CheckFailed, "1 applied, 1 rejected, 1 unknown: Prices:Vat is not an Int32.");
        CommandResult status = (await tool.RunAsync("config", "status", "--json")).Expect(ExitCodes.CheckFailed);

        Assert.DoesNotContain("21%", set.Error + status.Output, StringComparison.Ordinal);
        Assert.Equal(
            ["lenient applied", "remote unknown", "strict rejected"],
            status.Json.EnumerateArray().Select(static instance => $"{instance.GetProperty("application")} {instance.GetProperty("state")}"));
    });

    private static async Task OnServerAsync(bool onApache, Func<TestTool, string, Task> test)
    {
        await using ApacheServer? apache = onApache ? await ApacheServer.StartAsync(new() { TickTime = 3000 }) : null;
        await using EmbeddedServer? own = onApache ? null : await EmbeddedServer.StartAsync();
        await using var tool = new TestTool();
        await test(tool, tool.Variables["COORDINATION_SERVER"] = apache?.ConnectionString ?? own!.ConnectionString);
    }
}
