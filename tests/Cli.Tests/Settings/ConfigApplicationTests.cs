using System.Text.Json;
using Coordination.Client;

namespace Coordination.Cli.Tests.Settings;

public sealed class ConfigApplicationTests : IAsyncLifetime
{
    private TestTool _tool = null!;
    private CommitPause _pause = null!;

    public async ValueTask InitializeAsync()
    {
        _tool = await TestTool.StartAsync();
        _pause = new(_tool);
        await _tool.Client.CreateOrSetAsync("/apps/:registry/orders", """{"root":"/orders"}""");
        await _tool.Client.CreateAsync("/orders");
    }

    public async ValueTask DisposeAsync()
    {
        await _pause.DisposeAsync();
        await _tool.DisposeAsync();
    }

    [Fact]
    public async Task A_change_without_the_app_option_is_refused_unless_the_root_exists_or_is_named()
    {
        (await RunAsync("set Vat 21")).Expect(ExitCodes.Usage, "(orders), pass --app");
        (await RunAsync("set Vat 21 --application orders")).Expect(ExitCodes.Usage, "(orders), pass --app");
        Assert.Null(await _tool.Client.ExistsAsync("/config"));

        (await RunAsync("set Vat 21 --root /config")).Expect(ExitCodes.Success, "warning: No registered application");
        (await RunAsync("set Vat 22")).Expect(ExitCodes.Success, "warning: No registered application");
        Assert.DoesNotContain("warning", (await RunAsync("set Vat 21 --root /orders/config")).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/orders/config", "/orders", "/config")]
    [InlineData("/team/shop/config/eu", "/team/shop", "/config/eu")]
    [InlineData("/shop", "/shop", "/")]
    public async Task A_change_inside_the_chroot_continues_a_history_from_before_the_first_start(string outside, string chroot, string root)
    {
        string inside = $"--root {root} --server {_tool.Server.ConnectionString}{chroot}";
        await _tool.WithInput("""{"Vat": 19}""").SucceedAsync("config", "import", "-", "--root", outside);
        await _tool.Client.CreateAsync($"{chroot}/:config-status");

        (await RunAsync($"set Vat 21 {inside}")).Expect(ExitCodes.Success, "revision 2");
        (await RunAsync($"rollback 1 {inside}")).Expect(ExitCodes.Success);

        Assert.Equal("19", (await RunAsync($"get Vat --root {outside}")).Output);
    }

    [Fact]
    public async Task Removing_a_section_that_holds_another_roots_history_names_the_cause()
    {
        (await RunAsync("set Vat 21 --app orders --root /config/eu/nl")).Expect(ExitCodes.Success);

        (await RunAsync("rm eu --yes --app orders")).Expect(ExitCodes.Conflict, "history of another configuration root");
    }

    [Theory]
    [InlineData("set Vat 21%")]
    [InlineData("rm Vat")]
    [InlineData("import -")]
    [InlineData("rollback 0")]
    public async Task A_change_that_is_rejected_without_a_cause_fails_with_an_undo_command_that_works(string change)
    {
        await File.WriteAllTextAsync(_tool.Directory.Combine("c.json"), $$"""{"server": "{{_pause.ConnectionString}}"}""");
        await RunAsync("set Vat 19 --app orders");
        _tool.WithInput("""{"Vat": "21%"}""");

        CommandResult result = await RunRejectedAsync($"{change} --app orders --context c.json");

        result.Expect(ExitCodes.CheckFailed, "error: 0 applied, 1 rejected: Vat is wrong.").Expect(ExitCodes.CheckFailed, "can fail to start");
        string undo = result.Error.Split("run: coordination config ")[1].Trim();
        Assert.EndsWith("--app orders --context c.json", undo, StringComparison.Ordinal);
        await ReportAsync(rejection: null);
        (await RunAsync(undo)).Expect(ExitCodes.Success);
        Assert.Equal("19", (await RunAsync("get Vat --app orders")).Output);
    }

    [Theory]
    [InlineData("y\n", "", ExitCodes.CheckFailed, "19")]
    [InlineData("\n", "", ExitCodes.CheckFailed, "21%")]
    [InlineData("y\n", " --json", ExitCodes.CheckFailed, "21%")]
    [InlineData("y\n", " --keep-if-rejected", ExitCodes.Success, "21%")]
    [InlineData("y\n", " --no-wait", ExitCodes.Success, "21%")]
    public async Task A_terminal_offers_to_undo_a_rejected_change(string answer, string options, int exitCode, string value)
    {
        await RunAsync("set Vat 19 --app orders");
        _tool.WithInput(answer).IsTerminal = true;

        (await RunRejectedAsync($"set Vat 21% --app orders{options}")).Expect(exitCode);

        Assert.Equal([value], (await RunAsync("get Vat --app orders")).Lines);
    }

    [Fact]
    public async Task A_change_and_the_status_show_the_warnings_of_the_instances()
    {
        const string Warning = "warning: Vatt matches no property. (orders on h/1)";
        await ReportAsync(rejection: null, warnings: [new { key = "Vatt", message = "Vatt matches no property." }]);

        (await RunAsync("set Vatt 21 --app orders")).Expect(ExitCodes.Success, Warning).Expect(ExitCodes.Success, "1 applied (1 with warnings)");
        (await RunAsync("status --app orders")).Expect(ExitCodes.Success, Warning);

        JsonElement instance = (await RunAsync("status --app orders --json")).Json[0];
        Assert.Equal("Vatt", instance.GetProperty("warnings")[0].GetProperty("key").GetString());
    }

    [Fact]
    public async Task A_change_is_not_checked_only_if_an_instance_says_so_about_one_of_its_keys()
    {
        await ReportAsync(rejection: null);

        CommandResult result = await RunAsync("set policy Amdin --app orders --wait 10s");

        result.Expect(ExitCodes.Success, "1 applied (1 not checked), 0 rejected.").Expect(ExitCodes.Success, "not checked: Policy.");
        Assert.DoesNotContain("warning", result.Error, StringComparison.Ordinal);
        (await RunAsync("set Vat 21 --app orders")).Expect(ExitCodes.Success, "1 applied, 0 rejected.");
        Assert.Equal("Policy", (await RunAsync("status --app orders --json")).Json[0].GetProperty("notChecked")[0].GetString());
    }

    [Theory]
    [InlineData("", ExitCodes.CheckFailed, "22%")]
    [InlineData(" --wait 10s --rollback-if-rejected", ExitCodes.CheckFailed, "21%")]
    public async Task After_an_earlier_rejection_only_the_rollback_option_undoes_a_change(string options, int exitCode, string value)
    {
        await RunAsync("set Vat 19 --app orders");
        await RunRejectedAsync("set Vat 21% --app orders");
        _tool.WithInput("y\n").IsTerminal = true;

        CommandResult result = await RunAsync($"set Vat 22% --app orders{options}");

        Assert.DoesNotContain("run: coordination", result.Expect(exitCode, "began before this change").Error, StringComparison.Ordinal);
        Assert.Equal([value], (await RunAsync("get Vat --app orders")).Lines);
    }

    [Fact]
    public async Task A_change_is_not_blamed_if_the_instance_reports_late_that_an_earlier_one_was_invalid()
    {
        await RunAsync("set Vat 19 --app orders");
        await RunAsync("set Fee 4% --app orders");

        CommandResult result = await RunRejectedAsync("set Name shop --app orders");

        Assert.DoesNotContain("run: coordination", result.Expect(ExitCodes.CheckFailed, "may have begun before this change").Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejection_points_to_the_history_if_no_instance_knows_a_good_revision()
    {
        await RunAsync("set Fee 4% --app orders");

        (await RunRejectedAsync("set Vat 22% --app orders")).Expect(ExitCodes.CheckFailed, "choose one from 'config history'");
    }

    /// <summary>Runs a change that a simulated instance rejects. Its last good configuration is that of the previous write of Vat.</summary>
    private async Task<CommandResult> RunRejectedAsync(string command)
    {
        long? lastGoodZxid = (await _tool.Client.ExistsAsync("/orders/config/Vat"))?.Mzxid;
        await ReportAsync(rejection: null);
        return await _pause.RunAsync(["config", .. command.Split(' ')], () => ReportAsync("Vat is wrong.", lastGoodZxid));
    }

    /// <summary>Writes the report of a simulated instance that has processed every change.</summary>
    private async Task ReportAsync(string? rejection, long? lastGoodZxid = null, object[]? warnings = null)
    {
        Dictionary<string, long> zxids = new() { ["/"] = long.MaxValue };
        string[] notChecked = ["Policy"];
        await _tool.Client.CreateOrSetAsync(
            "/orders/:config-status/%2Fconfig/1",
            JsonSerializer.Serialize(new { application = "orders", host = "h", processId = 1, layout = 0, zxids, rejection, warnings, notChecked, lastGoodZxid }));
    }

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(["config", .. command.Split(' ')]);
}
