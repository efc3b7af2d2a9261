using System.Text.Json;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Cli.Tests.Settings;

/// <summary>Applications share <c>/config</c>, and each binds its own section.</summary>
public sealed class SharedRootTests : IAsyncLifetime
{
    private TestTool _tool = null!;

    public async ValueTask InitializeAsync()
    {
        _tool = await TestTool.StartAsync();
        await _tool.Client.CreateAsync("/config");
    }

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task A_key_is_not_checked_only_if_no_instance_has_checked_it()
    {
        using IHost api = Build("Sales"), worker = Build("Mail");

        (await ChangeAsync("set", "sales:vat", "21")).Expect(ExitCodes.Success, "2 applied, 0 rejected.");
        (await _tool.RunAsync("config", "status")).Expect(ExitCodes.Success, "2 applied, 0 rejected.");
        (await ChangeAsync("set", "Policy", "Amdin")).Expect(ExitCodes.Success, "2 applied (2 not checked)");

        using IHost later = Build("Mail");
        CommandResult status = await _tool.RunAsync("config", "status", "--json");
        Assert.Contains("sales:vat", status.Output, StringComparison.Ordinal);
        (await _tool.RunAsync("config", "status")).Expect(ExitCodes.Success, "not checked: Policy.");
    }

    [Fact]
    public async Task A_key_that_did_not_fit_into_a_full_list_is_still_not_checked()
    {
        string[] sales = [.. Enumerable.Range(0, 60).Select(static i => $"Sales:Rate{i}")];
        using IHost api = Build("Sales");
        await _tool.Client.CreateOrSetAsync(
            "/:config-status/%2Fconfig/old",
            $$"""{"application":"old","host":"h","processId":1,"layout":0,"zxids":{"/":{{long.MaxValue}}},"notChecked":{{JsonSerializer.Serialize(sales[..50])}}}""");
        _tool.WithInput(JsonSerializer.Serialize(sales.Append("Policy").ToDictionary(static key => key, static _ => 1)));

        (await ChangeAsync("import", "-")).Expect(ExitCodes.Success, "not checked: Policy").Expect(ExitCodes.Success, "2 applied (2 not checked)");
    }

    [Fact]
    public async Task The_status_says_that_a_full_list_may_hide_keys_but_a_change_whose_keys_were_all_checked_does_not()
    {
        using IHost api = Build("Sales"), worker = Build("Mail");
        await ChangeAsync("set", "Policy", "Amdin");
        string[] keys = [.. from i in Enumerable.Range(0, 60) from section in (string[])["Sales", "Mail"] select $"{section}:Rate{i}"];
        _tool.WithInput(JsonSerializer.Serialize(keys.ToDictionary(static key => key, static _ => 1)));

        (await ChangeAsync("import", "-")).Expect(ExitCodes.Success, "2 applied, 0 rejected.");

        (await _tool.RunAsync("config", "status")).Expect(ExitCodes.Success, "2 not checked").Expect(ExitCodes.Success, "possibly keys beyond");
    }

    [Fact]
    public async Task An_instance_that_overrides_a_key_has_not_checked_its_stored_value()
    {
        await _tool.Client.CreateOrSetAsync("/override/Sales/Vat", "7");
        using IHost api = Build("Sales", static builder => builder.AddConfiguration("/override", static source => source.ConnectTimeout = Hang.Limit));
        using IHost worker = Build("Mail");

        (await ChangeAsync("set", "Sales:Vat", "21%")).Expect(ExitCodes.Success, "not checked: Sales:Vat.");
    }

    [Fact]
    public async Task A_check_of_an_earlier_value_does_not_count()
    {
        using IHost api = Build("Sales", static builder => builder.Services.AddOptions<Dictionary<string, string>>().BindConfiguration("Plain"));
        await ChangeAsync("set", "Plain:Size", "1");
        Assert.Single(api.Services.GetRequiredService<IOptions<Dictionary<string, string>>>().Value);
        await ChangeAsync("set", "Sales:Vat", "21");

        (await ChangeAsync("set", "Plain:Size", "2")).Expect(ExitCodes.Success, "not checked: Plain:Size.");
    }

    private IHost Build(string section, Action<ICoordinationBuilder>? add = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = section });
        ICoordinationBuilder coordination = builder.Services.AddCoordination(_tool.Server.ConnectionString).UseTestClock()
            .AddConfiguration("/config", static source => source.ConnectTimeout = Hang.Limit)
            .AddLiveOptions<Dictionary<string, int>>(section);
        add?.Invoke(coordination);
        return builder.Build();
    }

    private Task<CommandResult> ChangeAsync(params string[] arguments) =>
        _tool.SucceedAsync(["config", .. arguments, "--wait", $"{(int)Hang.Limit.TotalSeconds}s"]);
}
