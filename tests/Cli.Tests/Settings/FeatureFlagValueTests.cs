namespace Coordination.Cli.Tests.Settings;

public sealed class FeatureFlagValueTests : IAsyncLifetime
{
    private const string Problem = "must be true or false";

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData("FeatureManagement:Beta yes")]
    [InlineData("featuremanagement:Beta 1 --layout json")]
    [InlineData("FeatureManagement:Beta on --layout spring")]
    [InlineData("FeatureManagement:Beta yes --replace-shape")]
    [InlineData("FeatureManagement:Beta yes --allow-mixed-shape")]
    [InlineData("""FeatureManagement {"Alpha":true,"Beta":"yes"} --section""")]
    public async Task Set_refuses_a_flag_that_is_not_a_Boolean(string arguments)
    {
        (await RunAsync($"set {arguments}")).Expect(ExitCodes.Rejected, $":Beta' {Problem}");

        Assert.Null(await _tool.Client.ExistsAsync("/config"));
    }

    [Theory]
    [InlineData("FeatureManagement:Beta true")]
    [InlineData("FeatureManagement:Beta FALSE")]
    [InlineData("FeatureManagement:Beta ")]
    [InlineData("FeatureManagement:Beta --null")]
    [InlineData("FeatureManagement:Beta:RequirementType All")]
    [InlineData("Shop:FeatureManagement:Beta yes")]
    [InlineData("FeatureManagementUrl:Beta yes")]
    [InlineData("""FeatureManagement:Beta {"EnabledFor":[{"Name":"AlwaysOn"}]} --section""")]
    public async Task Set_stores_Booleans_empty_flags_filters_and_other_keys(string arguments)
    {
        CommandResult result = (await RunAsync($"set {arguments}")).Expect(ExitCodes.Success);

        Assert.Contains($"+ {arguments.Split(' ')[0]}", result.Output, StringComparison.Ordinal);
        Assert.DoesNotContain(Problem, result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("import -")]
    [InlineData("import - --prune")]
    [InlineData("import - --replace-shape")]
    [InlineData("import - --dry-run")]
    public async Task An_import_warns_of_each_flag_that_is_not_a_Boolean(string command)
    {
        _tool.WithInput("""{"FeatureManagement": {"Alpha": true, "Beta": "yes", "Gamma": 1}}""");

        CommandResult result = (await RunAsync(command)).Expect(ExitCodes.Success, $"'FeatureManagement:Beta', 'FeatureManagement:Gamma' {Problem}");

        Assert.DoesNotContain("Alpha", result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("revert 2")]
    [InlineData("rollback 1")]
    public async Task A_stored_flag_that_is_not_a_Boolean_blocks_neither_an_undo_nor_other_keys(string undo)
    {
        await _tool.WithInput("""{"FeatureManagement": {"Beta": "yes"}}""").SucceedAsync("config", "import", "-");

        foreach (string command in (string[])["set FeatureManagement:Beta true", undo, "set FeatureManagement:Other false"])
            Assert.DoesNotContain(Problem, (await RunAsync(command)).Expect(ExitCodes.Success).Error, StringComparison.Ordinal);

        Assert.Equal(["FeatureManagement:Beta=yes", "FeatureManagement:Other=false"], (await RunAsync("get")).Lines);
        (await RunAsync("set FeatureManagement:Beta yes")).Expect(ExitCodes.Rejected, Problem);
    }

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(["config", .. command.Split(' ')]);
}
