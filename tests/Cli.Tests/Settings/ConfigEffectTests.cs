using System.Text.Json;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;

namespace Coordination.Cli.Tests.Settings;

/// <summary>The tool says what a change does to a running application, and its remedies undo nothing else.</summary>
public sealed class ConfigEffectTests : IAsyncLifetime
{
    private const string Mixed = "has both a value and child keys";

    private static readonly string Wait = $"--wait {(int)Hang.Limit.TotalSeconds}s";
    private static readonly string Keep = $"{Wait} --keep-if-rejected";

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task A_flag_with_a_filter_refuses_a_value_until_its_shape_is_replaced()
    {
        const string Off = "set FeatureManagement:Beta false";
        _tool.WithInput("""{"FeatureManagement": {"Beta": {"EnabledFor": [{"Name": "Percentage", "Parameters": {"Value": 100}}]}}}""");
        await SucceedAsync("import -");
        using IHost host = Build(static builder => builder.Services.AddFeatureManagement());
        IFeatureManager flags = host.Services.GetRequiredService<IFeatureManager>();

        (await RunAsync($"{Off} {Wait}")).Expect(ExitCodes.Rejected, $"'FeatureManagement:Beta' {Mixed}");
        (await RunAsync($"{Off} --allow-mixed-shape {Wait}")).Expect(ExitCodes.Success, Mixed);
        (await RunAsync(Off)).Expect(ExitCodes.Success, Mixed);
        Assert.True(await flags.IsEnabledAsync("Beta"));
        Assert.Equal("false", (await RunAsync("get FeatureManagement:Beta")).Expect(ExitCodes.Success, "Beta:EnabledFor:0:Name").Output);
        (await RunAsync($"{Off} --replace-shape")).Expect(ExitCodes.Declined);

        Assert.DoesNotContain(Mixed, (await RunAsync($"{Off} --replace-shape --yes {Wait}")).Expect(ExitCodes.Success).Error, StringComparison.Ordinal);
        Assert.False(await flags.IsEnabledAsync("Beta"));
    }

    [Theory]
    [InlineData("keys", "Level", """{"Level": {"Default": "new"}}""", "Level:Default=new")]
    [InlineData("json", "Level", """{"Level": {"Default": "new"}}""", "Level:Default=new")]
    [InlineData("keys", "Level:Default", """{"level": "new"}""", "Level=new")]
    [InlineData("json", "Level:Default", """{"Level": "new"}""", "Level=new")]
    public async Task An_import_refuses_to_keep_the_old_shape_or_replaces_it_in_one_change(string layout, string old, string json, string expected)
    {
        await SucceedAsync($"set {old} old --layout {layout}", "set Levels 1");
        _tool.WithInput(json);
        (await RunAsync("import - --dry-run")).Expect(ExitCodes.Rejected, Mixed);

        _tool.WithInput(json);
        (await RunAsync("import - --replace-shape --yes")).Expect(ExitCodes.Success, "2 keys under /config in revision 3");

        Assert.Equal([expected, "Levels=1"], (await RunAsync("get")).Lines);
    }

    [Fact]
    public async Task The_writer_warns_only_about_the_shape_of_the_keys_that_it_sets()
    {
        var writer = new ConfigurationWriter(_tool.Client, "/config");
        await writer.ImportAsync("""{"Level": "Debug", "Hosts": [], "Mail": {}}""");

        ConfigurationPlan plan = (await writer.ReadAsync()).PlanSet("Level:Override:System", "Error").AllowMixedShape();
        Assert.Contains($"'Level' {Mixed}", (await writer.CommitAsync(plan)).Warning, StringComparison.Ordinal);
        Assert.Empty((await writer.ImportAsync("""{"Hosts": ["a"], "Mail": {"Port": 25}}""")).Warnings);
        Assert.Empty((await writer.ImportAsync("""{"Hosts": [], "Mail": {}}""")).Warnings);
    }

    [Fact]
    public async Task A_rejection_names_the_options_held_back_and_its_remedy_keeps_other_changes()
    {
        await SucceedAsync("set Tenants:Max 1");
        using IHost host = Build(static builder => builder.AddLiveOptions<Tenants>("Tenants").AddLiveOptions<Billing>("Billing"));

        CommandResult result = await RunAsync($"set Tenants:Max many {Keep}");

        result.Expect(ExitCodes.CheckFailed, "only these options: Tenants. All their other options").Expect(ExitCodes.CheckFailed, "config revert 2 ");
        ExpectEarlierRejection(await RunAsync($"set Billing:Fee 4 {Wait}"), "Tenants");
        Assert.Equal(4, host.Services.GetRequiredService<IOptionsMonitor<Billing>>().CurrentValue.Fee);
        await SucceedAsync($"{result.Error.Split("run: coordination config ")[1].Trim()} {Wait}");
        Assert.Equal(["Billing:Fee=4", "Tenants:Max=1"], (await RunAsync("get")).Lines);
    }

    [Fact]
    public async Task A_rejection_of_the_whole_update_claims_no_effect()
    {
        await SucceedAsync("set Tenants:Max 1");
        using IHost host = Build(static builder => builder.AddLiveOptions<Tenants>("Tenants"));

        CommandResult result = await RunAsync($"set Tenants:Max refused {Keep}");

        Assert.DoesNotContain("took the change", result.Expect(ExitCodes.CheckFailed, "config revert 2 ").Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_typo_in_another_root_is_not_blamed_on_valid_changes()
    {
        await SucceedAsync("set Billing:Fee 1", "set Billing:Days 1 --root /runtime");
        using IHost host = Build(static builder => AddRuntime(builder).AddLiveOptions<Billing>("Billing"));
        await SucceedAsync($"set Billing:Fee 2 {Wait}");
        (await RunAsync($"set Billing:Days many --root /runtime {Keep}")).Expect(ExitCodes.CheckFailed, "config revert 2 --root /runtime");
        await Eventually.HoldsAsync(
            async () => (await RunAsync("status")).Error.Contains("1 rejected", StringComparison.Ordinal), static () => "/config is not rejected.");

        ExpectEarlierRejection(await RunAsync($"set Billing:Fee 3 {Wait}"), "Billing");
        ExpectEarlierRejection(await RunAsync($"set Billing:Fee 4 {Wait}"), "Billing");
    }

    [Fact]
    public async Task The_first_key_of_a_section_in_one_root_is_not_blamed_for_a_typo_in_another()
    {
        await SucceedAsync("set Billing:Fee 1", "set Other 1 --root /runtime");
        using IHost host = Build(static builder => AddRuntime(builder).AddLiveOptions<Billing>("Billing").AddLiveOptions<Tenants>("Tenants"));
        (await RunAsync($"set Billing:Fee much {Keep}")).Expect(ExitCodes.CheckFailed, "config revert 2 ");
        await SucceedAsync($"set Other 2 --root /runtime {Wait}");

        ExpectEarlierRejection(await RunAsync($"set Billing:Days 7 --root /runtime {Wait}"), "Billing");
    }

    [Fact]
    public async Task A_corrected_typo_is_not_blamed_and_a_new_one_after_the_last_correction_is()
    {
        await SucceedAsync("set Tenants:Max 1");
        using IHost host = Build(static builder => builder.AddLiveOptions<Tenants>("Tenants").AddLiveOptions<Billing>("Billing"));
        (await RunAsync($"set Tenants:Max many {Keep}")).Expect(ExitCodes.CheckFailed);
        (await RunAsync($"set Billing:Fee much {Keep}")).Expect(ExitCodes.CheckFailed);

        ExpectEarlierRejection(await RunAsync($"set Tenants:Max 2 {Wait}"), "Billing");
        ExpectEarlierRejection(await RunAsync($"set Tenants:Max 2 {Wait}"), "Billing");

        await SucceedAsync($"set Billing:Fee 2 {Wait}");
        await _tool.Client.CreateOrSetAsync("/config/Other", "1");
        await SucceedAsync($"set Other 1 {Wait}");
        (await RunAsync($"set Billing:Fee much {Keep}")).Expect(ExitCodes.CheckFailed, "config revert 7 ");
    }

    [Fact]
    public async Task A_stored_false_turns_off_a_flag_to_which_an_earlier_source_gives_a_filter()
    {
        const string Filter = """{"EnabledFor":[{"Name":"Percentage","Parameters":{"Value":100}}]}""";
        await SucceedAsync(
            $"set FeatureManagement:Beta {Filter} --section", "set FeatureManagement:Later false",
            $"set FeatureManagement:Later {Filter} --section --root /runtime");
        using IHost host = Build(static builder => AddRuntime(builder).Services.AddFeatureManagement());
        IFeatureManager flags = host.Services.GetRequiredService<IFeatureManager>();
        Assert.True(await flags.IsEnabledAsync("Beta"));

        await SucceedAsync($"set FeatureManagement:Beta False --root /runtime {Wait}");

        Assert.False(await flags.IsEnabledAsync("Beta"));
        Assert.True(await flags.IsEnabledAsync("Later"));
        await SucceedAsync($"rm FeatureManagement:Beta --root /runtime {Wait}");
        Assert.True(await flags.IsEnabledAsync("Beta"));
    }

    /// <summary>A step that starts with a slash is another client's write, or without a value its deletion.</summary>
    [Theory]
    [InlineData("set A 2; set B 1", ExitCodes.Success, "A=1 B=1")]
    [InlineData("set A 2; set A 3", ExitCodes.Conflict, "A=3")]
    [InlineData("set A 2; set A 3; revert 3", ExitCodes.Success, "A=1")]
    [InlineData("rm A; set B 1", ExitCodes.Success, "A=1 B=1")]
    [InlineData("rm A; set A 3", ExitCodes.Conflict, "A=3")]
    [InlineData("rm A; set a 3", ExitCodes.Conflict, "a=3")]
    [InlineData("set S:X 1; /B 1; set S:Y 1", ExitCodes.Success, "A=1 B=1 S:Y=1")]
    [InlineData("set A 2; /A 3; set B 1", ExitCodes.Conflict, "A=3 B=1")]
    [InlineData("set A 2; /A; set B 1", ExitCodes.Conflict, "B=1")]
    [InlineData("/A 2", ExitCodes.NotFound, "A=2")]
    public async Task Revert_undoes_one_change_only_if_its_znodes_are_as_it_left_them(string steps, int exitCode, string expected)
    {
        await SucceedAsync("set A 1");
        foreach (string step in steps.Split("; "))
        {
            if (step[0] != '/')
                await SucceedAsync(step);
            else if (step.Split(' ') is [var path, var value])
                await _tool.Client.CreateOrSetAsync("/config" + path, value);
            else
                await _tool.Client.DeleteAsync("/config" + step);
        }

        (await RunAsync("revert 2")).Expect(exitCode);

        Assert.Equal(expected, string.Join(' ', (await RunAsync("get")).Lines));
    }

    [Fact]
    public async Task Dry_runs_of_revert_and_rollback_list_their_keys_and_change_nothing()
    {
        await SucceedAsync("set A 1", "set A 2", "set B 1");

        Assert.Equal(["~ A"], (await RunAsync("revert 2 --dry-run")).Lines);
        Assert.Equal(["~ A", "- B"], (await RunAsync("rollback 1 --dry-run")).Lines);
        Assert.Equal(["A=2", "B=1"], (await RunAsync("get")).Lines);
    }

    [Fact]
    public async Task The_history_of_a_key_includes_gaps_and_truncated_records_as_possible_matches()
    {
        await SucceedAsync("set Billing:Fee 1", "set Billing:Fees 1", "set Other 1");
        _tool.WithInput(JsonSerializer.Serialize(new { A = new int[11] }));
        await SucceedAsync("import -");
        await _tool.Client.CreateOrSetAsync("/config/Other", "2");

        Assert.Equal("5? 4? 1", await ListAsync("billing:fee"));
        Assert.Equal("5? 4? 2 1", await ListAsync("Billing"));
        (await RunAsync("history Billing --purge --yes")).Expect(ExitCodes.Usage, "all keys");

        async Task<string> ListAsync(string key) => string.Join(' ', (await RunAsync($"history {key}")).Lines.Skip(1)
            .Select(static line => line[..1] + (line.Contains("(possible match)", StringComparison.Ordinal) ? "?" : "")));
    }

    private static void ExpectEarlierRejection(CommandResult result, string options)
    {
        result.Expect(ExitCodes.CheckFailed, "began before this change").Expect(ExitCodes.CheckFailed, $"keys of {options}, use 'config history'");
        Assert.DoesNotMatch("config (revert|rollback)|with revision", result.Error);
    }

    private static ICoordinationBuilder AddRuntime(ICoordinationBuilder builder) =>
        builder.AddConfiguration("/runtime", static source => source.ConnectTimeout = Hang.Limit);

    private IHost Build(Action<ICoordinationBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop", EnvironmentName = Environments.Development });
        add(builder.Services.AddCoordination(_tool.Server.ConnectionString).UseTestClock().AddConfiguration("/config", static source =>
        {
            source.ConnectTimeout = Hang.Limit;
            source.Validate = static values => _ = values["Tenants:Max"] == "refused" ? throw new InvalidOperationException("Refused.") : 0;
        }));
        return builder.Build();
    }

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(["config", .. command.Split(' ')]);

    private async Task SucceedAsync(params string[] commands)
    {
        foreach (string command in commands)
            (await RunAsync(command)).Expect(ExitCodes.Success);
    }

    public sealed class Tenants
    {
        public int Max { get; set; }
    }

    public sealed class Billing
    {
        public int Fee { get; set; }

        public int Days { get; set; }
    }
}
