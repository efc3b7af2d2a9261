using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Cli.Tests.Settings;

/// <summary>The tool says which value each instance uses, and <c>--wait</c> succeeds only if that is the stored one.</summary>
public sealed class InstanceUseTests : IAsyncLifetime
{
    private static readonly string Wait = $"--wait {(int)Hang.Limit.TotalSeconds}s";

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task Each_instance_says_whether_it_uses_the_stored_value()
    {
        await SucceedAsync("set Shop:Timeout 1", "set Shop:Zone hunter2");
        using IHost plain = Build("a");
        using IHost overriding = Build("b", later: "Shop:Timeout");
        using IHost strict = Build("c", add: static builder => builder.Services.AddOptions<Shop>().Validate(static shop => shop.Timeout < 5));
        using IHost frozen = Build("d", configure: static source => source.ReloadOnChange = false);
        await SucceedAsync("set Shop:Timeout 7 --no-wait");
        await ShowsAsync("Shop:Timeout", "stored, overridden, held back, behind");
        await SucceedAsync("set Other 1 --no-wait");

        await ShowsAsync("Other", "stored, stored, stored, behind");
        await ShowsAsync("shop:zone", "stored, stored, stored, behind");
        await ShowsAsync("Absent", "local, local, local, behind");
        string table = (await RunAsync("get Shop:Timeout --instances")).Expect(ExitCodes.Success).Output;
        Assert.Contains("Overridden by MemoryConfigurationProvider.", table, StringComparison.Ordinal);
        Assert.Contains("Held back by Shop since revision 3.", table, StringComparison.Ordinal);
        foreach (string name in (await _tool.Client.GetChildrenAsync("/:config-status/%2Fconfig")).Names)
            Assert.DoesNotMatch("hunter2|424242", (await _tool.Client.TryGetAsync($"/:config-status/%2Fconfig/{name}"))!.ReadText());
    }

    [Fact]
    public async Task Options_that_fail_on_one_key_hold_back_their_other_changed_and_removed_keys_too()
    {
        await SucceedAsync("set Shop:Timeout 1", "set Shop:Zone x", "set Shop:Name x");
        using IHost host = Build("a");

        await SucceedAsync("set Shop:Timeout soon --no-wait", "set Shop:Zone y --no-wait", "rm Shop:Name --no-wait");

        await ShowsAsync("Shop:Name", "held back");
        await ShowsAsync("Shop:Zone", "held back");
    }

    [Fact]
    public async Task A_local_key_that_a_stored_list_hides_is_not_shown_as_in_use()
    {
        await SucceedAsync("""set Users ["bob"] --section""");
        using IHost host = Build("a");

        foreach (string key in (string[])["Users:0:IsAdmin", "Users:1:Name"])
            Assert.Contains("The stored configuration leaves it out", (await RunAsync($"get {key} --instances")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_older_or_truncated_report_is_unknown_and_fails_no_wait()
    {
        await SucceedAsync("set Shop:Timeout 1");
        (await RunAsync("get Shop:Timeout --instances")).Expect(ExitCodes.CheckFailed, "No running instance");
        (await RunAsync("get --instances")).Expect(ExitCodes.Usage, "needs a key");
        string longKey = new('k', 300);
        await SucceedAsync($"set {longKey} 1");
        using IHost host = Build("a", later: longKey);
        await _tool.Client.CreateAsync("/:config-status/%2Fconfig/old", """
            {"application":"old","host":"h","processId":1,"layout":0,"zxids":{"/":9000000000000},
             "warnings":[{"key":"Shop:Timeuot","message":"'Shop:Timeuot' matches no property of Shop."}]}
            """u8.ToArray());

        await ShowsAsync("Shop:Timeout", "unknown, unknown");
        (await RunAsync($"set Shop:Timeuot 5 {Wait}")).Expect(ExitCodes.Success, "matches no property");
    }

    [Theory]
    [InlineData("Shop:Timeuot", "Did you mean")]
    [InlineData("Shop:Timeout", "a later source overrides it")]
    public async Task Waiting_for_a_key_that_no_instance_uses_fails_and_keeps_the_change(string key, string warning)
    {
        await SucceedAsync("set Shop:Zone x");
        using IHost host = Build("a", later: "Shop:Timeout");

        (await RunAsync($"set {key} 5 {Wait}")).Expect(ExitCodes.CheckFailed, warning).Expect(ExitCodes.CheckFailed, "no effect on any instance");

        Assert.Equal("5", (await RunAsync($"get {key}")).Output);
        await SucceedAsync($"set {key} 5 {Wait}", $"set {key} 6", $"set Shop:NextRelease 1 {Wait}", $"set Shop:Zone y {Wait}");
        (await _tool.WithInput($$"""{"{{key}}":7}""").RunAsync(["config", "import", "-", .. Wait.Split(' ')])).Expect(ExitCodes.Success, warning);
        await SucceedAsync($"rm {key} {Wait}");
    }

    [Fact]
    public async Task Waiting_succeeds_if_one_instance_uses_the_key()
    {
        await SucceedAsync("set Shop:Zone x");
        using IHost overriding = Build("a", later: "Shop:Timeout");
        using IHost plain = Build("b");

        (await RunAsync($"set Shop:Timeout 5 {Wait}")).Expect(ExitCodes.Success, "a later source overrides it");
    }

    [Fact]
    public async Task Waiting_succeeds_for_a_key_that_resembles_a_property_if_the_application_reads_it()
    {
        await SucceedAsync("set Shop:Zones x");
        using IHost host = Build("a");
        Assert.Equal("x", host.Services.GetRequiredService<IConfiguration>()["Shop:Zones"]);

        (await RunAsync($"set Shop:Zones y {Wait}")).Expect(ExitCodes.Success, "1 applied");
    }

    [Fact]
    public async Task A_subscriber_that_threw_fails_only_the_changes_of_its_options_and_nothing_is_undone()
    {
        await SucceedAsync("set Shop:Timeout 1");
        using IHost host = Build("a");
        using IDisposable subscription = host.Services.GetRequiredService<IObservable<Shop>>()
            .Subscribe(static shop => _ = shop.Timeout == 13 ? throw new InvalidOperationException() : 0);

        (await RunAsync($"set Shop:Timeout 13 {Wait} --rollback-if-rejected")).Expect(ExitCodes.Timeout, "A subscriber to Shop threw");

        Assert.Equal("13", (await RunAsync("get Shop:Timeout")).Output);
        await SucceedAsync($"set Other 1 {Wait}");
        Assert.Contains("A subscriber to Shop threw", (await RunAsync("status")).Expect(ExitCodes.CheckFailed).Output, StringComparison.Ordinal);
        await ShowsAsync("Shop:Timeout", "behind");
        await SucceedAsync($"set Shop:Timeout 2 {Wait}", "status");
    }

    [Fact]
    public async Task A_list_that_a_local_element_would_show_through_is_undone()
    {
        await SucceedAsync("set Other 1");
        using IHost host = Build("a");

        (await RunAsync($$"""set Users [{"Name":"bob"}] --section {{Wait}}""")).Expect(ExitCodes.CheckFailed, "'Users:0:IsAdmin'").Expect(ExitCodes.CheckFailed, "was undone");

        Assert.Equal("eve", host.Services.GetRequiredService<IConfiguration>()["Users:0:Name"]);
    }

    /// <param name="later">A key that a later source overrides.</param>
    private IHost Build(string name, string? later = null, Action<ICoordinationBuilder>? add = null, Action<CoordinationConfigurationSource>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = name });
        builder.Configuration.Sources.Add(new MemoryConfigurationSource { InitialData = [new("Users:0:Name", "eve"), new("Users:0:IsAdmin", "true")] });
        ICoordinationBuilder coordination = builder.Services.AddCoordination(_tool.Server.ConnectionString).UseTestClock()
            .AddConfiguration("/config", configure + (static source => source.ConnectTimeout = Hang.Limit))
            .AddLiveOptions<Shop>("Shop");
        add?.Invoke(coordination);
        builder.Configuration.AddInMemoryCollection(later is null ? [] : [new(later, "424242")]);
        return builder.Build();
    }

    private async Task ShowsAsync(string key, string states)
    {
        string? shown = null;
        await Eventually.HoldsAsync(
            async () => states == (shown = string.Join(", ", JsonNode.Parse((await RunAsync($"get {key} --instances --json")).Expect(ExitCodes.Success).Output)!
                .AsArray().Select(static row => (string?)row!["state"]))),
            () => $"{key} is shown as '{shown}', not '{states}'");
    }

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(["config", .. command.Split(' ')]);

    private async Task SucceedAsync(params string[] commands)
    {
        foreach (string command in commands)
            (await RunAsync(command)).Expect(ExitCodes.Success);
    }

    public sealed class Shop
    {
        public int Timeout { get; set; }

        public string? Zone { get; set; }

        public string? Name { get; set; }
    }
}
