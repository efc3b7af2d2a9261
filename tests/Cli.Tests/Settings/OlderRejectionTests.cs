using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Billing = Coordination.Cli.Tests.Settings.ConfigEffectTests.Billing;
using Tenants = Coordination.Cli.Tests.Settings.ConfigEffectTests.Tenants;

namespace Coordination.Cli.Tests.Settings;

/// <summary>While an older invalid value is stored, the tool still says what became of each later change.</summary>
public sealed class OlderRejectionTests : IAsyncLifetime
{
    private const string Older = "Tenants:Max is not an Int32.";

    private readonly List<IHost> _hosts = [];
    private TestTool _tool = null!;

    public async ValueTask InitializeAsync()
    {
        _tool = await TestTool.StartAsync();
        await _tool.WithInput("""{"Tenants": {"Max": 1}, "Billing": {"Fee": 1}}""").SucceedAsync("config", "import", "-");
    }

    public ValueTask DisposeAsync()
    {
        _hosts.ForEach(static host => host.Dispose());
        return _tool.DisposeAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_typo_that_breaks_healthy_instances_gets_a_revert_although_another_one_already_rejects(bool readsBilling)
    {
        Action<ICoordinationBuilder> first = readsBilling ? Both : OnlyTenants;
        await StartAsync(first, OnlyBilling, OnlyBilling);
        (await RunAsync("set Tenants:Max many")).Expect(ExitCodes.CheckFailed, "1 rejected");

        CommandResult result = await RunAsync("set Billing:Fee much");

        result.Expect(ExitCodes.CheckFailed, " rejected: Billing:Fee is not an Int32.").Expect(ExitCodes.CheckFailed, "config revert 3 ");
        Assert.Matches($"Another rejection began before this change on 1 instance .*: {Older}", result.Error);
        (await RunAsync(result.Error.Split("run: coordination config ")[1].Trim())).Expect(ExitCodes.CheckFailed, Older);
        Assert.Equal("1", (await _tool.SucceedAsync("config", "get", "Billing:Fee")).Output);
    }

    [Theory]
    [InlineData("Billing:Fee", "Tenants:Max much")]
    [InlineData("Tenants:Max", "Billing:Fee much")]
    [InlineData("Tenants:Max", "Other refused")]
    public async Task A_typo_that_breaks_more_on_a_rejecting_instance_gets_a_revert_and_its_own_reason(string first, string second)
    {
        await StartAsync(Both);
        (await RunAsync($"set {first} many")).Expect(ExitCodes.CheckFailed);

        CommandResult result = (await RunAsync($"set {second}")).Expect(ExitCodes.CheckFailed, "config revert 3 ");

        Assert.DoesNotContain($"1 rejected: {first}", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_valid_change_is_reported_as_in_effect_before_the_older_rejection()
    {
        await StartAsync(Both, Both);
        await RunAsync("set Tenants:Max many");

        string[] lines = VerdictOf(await RunAsync("set Billing:Fee 4"));

        Assert.Equal("This change is in effect on 2 of 2 instances, except in the options that are held back: Tenants.", lines[0]);
        Assert.Matches($"^error: A rejection began before this change on 2 instances .*: {Older}$", lines[1]);
        Assert.All(_hosts, static host => Assert.Equal(4, FeeOf(host)));
        CommandResult json = (await RunAsync("set Billing:Fee 5 --json")).Expect(ExitCodes.CheckFailed);
        Assert.Equal("Billing:Fee", json.Json[0].GetProperty("key").GetString());
        (await _tool.RunAsync("config", "status")).Expect(ExitCodes.CheckFailed, "0 applied, 2 rejected");
    }

    [Theory]
    [InlineData("Billing:Days many", "Billing:Fee 4", "on 1 of 1 instance it does not reach the options that are held back: Billing.")]
    [InlineData("Billing:Days many", "Billing:Fee much", "does not reach the options")]
    [InlineData("Other refused", "Billing:Fee 4", "may have no effect on 1 of 1 instance.")]
    [InlineData("Tenants:Max many", "Billing:Fee 4 --rollback-if-rejected", "was undone")]
    public async Task A_change_that_is_not_in_effect_is_never_reported_as_in_effect(string first, string second, string outcome)
    {
        await StartAsync(Both);
        await RunAsync($"set {first}");

        string[] lines = VerdictOf(await RunAsync($"set {second}"));

        Assert.Contains(outcome, lines[0], StringComparison.Ordinal);
        Assert.Contains("began before this change", lines[1], StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => Task.FromResult(FeeOf(_hosts[0]) == 1), static () => "The fee has changed.");
    }

    [Fact]
    public async Task A_change_that_valid_and_held_back_options_both_read_names_those_that_miss_it()
    {
        await StartAsync(BillingTwice);
        await RunAsync("set Billing:Days many");

        string[] lines = VerdictOf(await RunAsync("set Billing:Fee 5"));

        Assert.Equal("This change is in effect on 1 of 1 instance, except in the options that are held back: Billing.", lines[0]);
        Assert.Equal((1, 5), (FeeOf(_hosts[0]), _hosts[0].Services.GetRequiredService<IOptionsMonitor<Pricing>>().CurrentValue.Fee));
    }

    [Fact]
    public async Task An_instance_whose_held_back_options_miss_a_rejected_change_does_not_count_as_applied()
    {
        await StartAsync(BillingTwice, static builder => builder.AddLiveOptions<Pricing>("Billing").Services
            .AddOptions<Pricing>().Validate(static pricing => pricing.Fee < 5, "The fee is too high."));
        await RunAsync("set Billing:Days many");

        (await RunAsync("set Billing:Fee 5")).Expect(ExitCodes.CheckFailed, "0 applied, 2 rejected");
    }

    private static void BillingTwice(ICoordinationBuilder builder) => builder.AddLiveOptions<Billing>("Billing").AddLiveOptions<Pricing>("Billing");

    private static void Both(ICoordinationBuilder builder) => builder.AddLiveOptions<Tenants>("Tenants").AddLiveOptions<Billing>("Billing");

    private static void OnlyTenants(ICoordinationBuilder builder) => builder.AddLiveOptions<Tenants>("Tenants");

    private static void OnlyBilling(ICoordinationBuilder builder) => builder.AddLiveOptions<Billing>("Billing");

    private static int FeeOf(IHost host) => host.Services.GetRequiredService<IOptionsMonitor<Billing>>().CurrentValue.Fee;

    /// <summary>Returns the lines that follow those about the stored revisions.</summary>
    private static string[] VerdictOf(CommandResult result) =>
        [.. result.Expect(ExitCodes.CheckFailed).Error.Split('\n').SkipWhile(static line => line.Contains(" in revision ", StringComparison.Ordinal))];

    private async Task StartAsync(params Action<ICoordinationBuilder>[] instances)
    {
        foreach (Action<ICoordinationBuilder> add in instances)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop", EnvironmentName = Environments.Development });
            add(builder.Services.AddCoordination(_tool.Server.ConnectionString).UseTestClock().AddConfiguration("/config", static source =>
            {
                source.ConnectTimeout = Hang.Limit;
                source.Validate = static values => _ = values["Other"] == "refused" ? throw new InvalidOperationException("Refused.") : 0;
            }));
            _hosts.Add(builder.Build());
        }

        await Eventually.HoldsAsync(
            async () => (await ConfigurationRollout.GetInstancesAsync(_tool.Client, "/config")).Count == instances.Length,
            static () => "An instance does not report.");
    }

    private Task<CommandResult> RunAsync(string command)
    {
        string[] keep = command.Contains("--rollback-if-rejected", StringComparison.Ordinal) ? [] : ["--keep-if-rejected"];
        return _tool.RunAsync(["config", .. command.Split(' '), .. keep, "--wait", $"{(int)Hang.Limit.TotalSeconds}s"]);
    }

    public sealed class Pricing
    {
        public int Fee { get; set; }
    }
}
