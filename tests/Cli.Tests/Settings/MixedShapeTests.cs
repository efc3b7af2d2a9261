using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Tests.Settings;

/// <summary>Most readers of a key with both a value and children ignore one of the two, so no change may create such a key by accident.</summary>
public sealed class MixedShapeTests : IAsyncLifetime
{
    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData("set F:On:0 1", "set f false")]
    [InlineData("set F:On:0 1 --layout json", "set F false")]
    [InlineData("set F true", "set F:On:0 1")]
    [InlineData("set F true", "set F:On [1] --section")]
    [InlineData("set F true", "import {\"F\":[1]}")]
    [InlineData("set F:a/b 1", "import {\"F\":false}")]
    public async Task A_change_that_mixes_shapes_is_refused_unless_it_replaces_or_allows_them(string stored, string change)
    {
        await SucceedAsync(stored);
        string[] before = (await RunAsync("get")).Lines;

        (await RunAsync(change)).Expect(ExitCodes.Rejected, "--replace-shape").Expect(ExitCodes.Rejected, "Nothing was changed");
        Assert.Equal(before, (await RunAsync("get")).Lines);

        (await RunAsync($"{change} --allow-mixed-shape")).Expect(ExitCodes.Success, "both a value and child keys");
        Assert.Equal(2, (await RunAsync("get")).Lines.Length);

        await SucceedAsync("rollback 1", $"{change} --replace-shape --yes");
        Assert.NotEqual(before[0], Assert.Single((await RunAsync("get")).Lines));
        (await RunAsync($"{change} --replace-shape --allow-mixed-shape")).Expect(ExitCodes.Usage);
    }

    [Theory]
    [InlineData("set F:On 1 --layout spring; set F false --layout spring")]
    [InlineData("set F:On 1; set F ; set F --null")]
    [InlineData("set F true; set F:On ; set F:Off --null")]
    [InlineData("set F ; set F:On 1")]
    [InlineData("set F:On 1; set F 1 --allow-mixed-shape; set F 2; set F:Off 1; set Other 1")]
    [InlineData("set F:On 1; set F 1 --allow-mixed-shape; rm F:On; revert 3; rm F:On; rollback 2")]
    [InlineData("set F 1; rm F; set F:On 1; set Other 1; import {\"F\":1} --prune --yes")]
    public Task Spring_empty_values_keys_that_were_mixed_and_undoing_are_not_refused(string steps) => SucceedAsync(steps.Split("; "));

    [Fact]
    public async Task The_writer_refuses_every_kind_of_edit_but_not_an_undo()
    {
        var writer = new ConfigurationWriter(_tool.Client, "/config");
        await writer.SetAsync("F:On", "1");
        ConfigurationPlan edit = (await writer.ReadAsync()).PlanSetZnode("/config/F", "false"u8.ToArray());

        foreach (Func<Task> change in (Func<Task>[])[() => writer.SetAsync("F", "false"), () => writer.CheckAsync(edit), () => writer.CommitAsync(edit)])
            Assert.Contains("--replace-shape", (await Assert.ThrowsAsync<CoordinationException>(change)).Message, StringComparison.Ordinal);

        await _tool.Client.CreateOrSetAsync("/config/F", "true");
        await writer.UndoAsync(await writer.RemoveAsync("F:On"));
        Assert.Equal(["F=true", "F:On=1"], (await RunAsync("get")).Lines);
    }

    private async Task SucceedAsync(params string[] commands)
    {
        foreach (string command in commands)
            (await RunAsync(command)).Expect(ExitCodes.Success);
    }

    private Task<CommandResult> RunAsync(string command) => command.Split(' ') is ["import", var json, .. var rest]
        ? _tool.WithInput(json).RunAsync(["config", "import", "-", .. rest])
        : _tool.RunAsync(["config", .. command.Split(' ')]);
}
