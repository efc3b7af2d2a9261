using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Settings;

public sealed class ConfigHistoryTests : IAsyncLifetime
{
    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public Task Rollback_restores_each_revision_after_random_edits_even_if_server_replies_are_lost() =>
        new RandomEdits(_tool, "keys", seed: 1).RunAsync(_tool.Server.ConnectionString, edits: 4);

    [Fact]
    public async Task History_shows_who_changed_which_keys_and_only_diff_shows_values()
    {
        await ConfigAsync("set", "Db:Password", "hunter2");
        await ConfigAsync("set", "Db:Password", "hunter3", "-m", "Rotate\u001b[2J");

        CommandResult history = await ConfigAsync("history");
        CommandResult diff = (await RunAsync("diff", "1")).Expect(ExitCodes.CheckFailed);

        Assert.Matches($"^2 .*Z +{Environment.UserName}@.* Db:Password +Rotate", history.Lines[1]);
        Assert.DoesNotMatch("hunter|\u001b", history.Output);
        Assert.Equal(["- Db:Password=hunter3", "+ Db:Password=hunter2"], diff.Lines);
        (await RunAsync("rollback", "3")).Expect(ExitCodes.NotFound, "revisions 0 to 2");
    }

    [Theory]
    [InlineData("revert", "2")]
    [InlineData("rollback", "1")]
    public async Task An_undo_with_its_own_message_marks_the_revision_and_a_return_to_it_warns(string undo, string revision)
    {
        await ConfigAsync("set", "A", "1");
        await ConfigAsync("set", "A", "2");
        Assert.DoesNotContain("undid", (await ConfigAsync(undo, revision, "-m", "Ticket 7")).Error, StringComparison.Ordinal);

        Assert.Equal(["2 by 3"], await UndoneAsync());
        Assert.EndsWith("(undone by revision 3)", (await ConfigAsync("history", "A")).Lines[2], StringComparison.Ordinal);
        (await ConfigAsync("revert", "3", "--dry-run")).Expect(ExitCodes.Success, "Revision 3 undid");
        _tool.IsTerminal = true;
        (await ConfigAsync("rollback", "2")).Expect(ExitCodes.Success, "Revision 3 undid");
        Assert.DoesNotContain("undid", (await ConfigAsync("rollback", "1")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_undo_by_a_program_marks_only_the_revision_that_made_the_change()
    {
        var writer = new ConfigurationWriter(_tool.Client, "/config");
        await writer.SetAsync("A", "1");
        ConfigurationCommit change = await writer.SetAsync("A", "2");
        await writer.SetAsync("B", "1");
        Assert.Empty(await UndoneAsync());

        await writer.UndoAsync(change);

        Assert.Equal(["2 by 4"], await UndoneAsync());
    }

    [Fact]
    public async Task Rollback_past_a_write_by_another_client_requires_the_force_option()
    {
        await ConfigAsync("set", "A", "1");
        await _tool.Client.CreateOrSetAsync("/config/B", "foreign");
        (await RunAsync("rollback", "1", "--force")).Expect(ExitCodes.Conflict, "cannot undo them");
        (await ConfigAsync("set", "A", "2")).Expect(ExitCodes.Success, "revision 3");
        await ConfigAsync("set", "A", "3");

        await ConfigAsync("rollback", "3");
        (await RunAsync("rollback", "1")).Expect(ExitCodes.Conflict, "--force");
        Assert.Equal(["A=2", "B=foreign"], (await ConfigAsync("get")).Lines);
        (await ConfigAsync("rollback", "1", "--force")).Expect(ExitCodes.Success, "can differ");

        Assert.Equal(["A=1", "B=foreign"], (await ConfigAsync("get")).Lines);
        await _tool.Client.DeleteAsync("/config/B");
        Assert.Equal(
            ["gap", "change", "change", "change", "change", "gap", "change", "start"],
            (await ConfigAsync("history", "--json")).Json.EnumerateArray().Select(static revision => revision.GetProperty("kind").GetString()));
    }

    [Fact]
    public async Task A_deleted_keys_ACL_protects_its_value_in_the_history_and_is_restored_by_a_rollback()
    {
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1")];
        await ConfigAsync("set", "Db:Host", "db");
        await _tool.Client.CreateAsync("/config/Db/Password", "hunter2"u8.ToArray(), new() { Acl = acl });

        await ConfigAsync("rm", "Db", "--yes");
        await ConfigAsync("rollback", "2");

        Assert.Equal(["Db:Host=db", "Db:Password=hunter2"], (await ConfigAsync("get")).Lines);
        Assert.Equal(acl, (await _tool.Client.GetAclAsync("/config/Db/Password")).Entries);
        Assert.Equal(acl, (await _tool.Client.GetAclAsync(Assert.Single(await FindAsync("/:config-history", "hunter2"u8.ToArray())))).Entries);

        (await RunAsync("history", "--purge")).Expect(ExitCodes.Declined);
        await ConfigAsync("history", "--purge", "--yes");
        Assert.Empty(await FindAsync("/:config-history", "hunter2"u8.ToArray()));
        (await RunAsync("rollback", "2")).Expect(ExitCodes.NotFound, "history is empty");
        (await ConfigAsync("set", "A", "1")).Expect(ExitCodes.Success, "revision 5");
    }

    [Fact]
    public async Task Config_set_succeeds_with_a_warning_if_its_history_entry_is_too_large_or_denied()
    {
        var random = new Random(1);
        string[] limit = ["--max-request-size", "4096"];
        await ConfigAsync(["set", "A", random.GetHexString(3000), .. limit]);

        (await ConfigAsync(["set", "A", random.GetHexString(3000), .. limit])).Expect(ExitCodes.Success, "too large");
        await _tool.Client.SetAclAsync("/:config-history/%2Fconfig", Acl.ReadOnly);
        (await ConfigAsync("set", "A", "1")).Expect(ExitCodes.Success, "no permission");

        Assert.Equal("1", (await ConfigAsync("get", "A")).Output);
        Assert.Contains("gap", (await ConfigAsync("history")).Lines[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Clients_inside_and_outside_a_chroot_use_the_same_configuration_history()
    {
        string[] inside = ["--server", $"{_tool.Server.ConnectionString}/shop"];
        await ConfigAsync(["set", "A", "1", .. inside]);
        await ConfigAsync("set", "A", "2", "--root", "/shop/config");

        await ConfigAsync(["rollback", "1", .. inside]);

        Assert.Equal("1", (await ConfigAsync("get", "A", "--root", "/shop/config")).Output);
    }

    [Fact]
    public async Task If_no_application_is_running_the_config_set_command_prints_a_notice_or_fails_with_the_wait_option()
    {
        (await ConfigAsync("set", "A", "1")).Expect(ExitCodes.Success, "No running instance reports for /config");
        (await RunAsync("set", "A", "2", "--wait", "10s")).Expect(ExitCodes.Timeout, "no instance has confirmed");
        (await RunAsync("status")).Expect(ExitCodes.CheckFailed, "No running instance");
        (await RunAsync("set", "A", "3", "--rollback-if-rejected")).Expect(ExitCodes.Usage, "needs --wait");

        Assert.Equal("2", (await ConfigAsync("get", "A")).Output);
    }

    [Fact]
    public async Task The_wait_option_counts_only_instances_that_read_the_changed_Spring_context()
    {
        await ReportAsync("orders", ConfigurationLayout.SpringCloud, "/orders");
        await ReportAsync("billing", ConfigurationLayout.SpringCloud, "/billing", "It is wrong.");
        await ConfigAsync("set", "Vat", "19", "--application", "billing", "--no-wait");
        string[] set = ["set", "Vat", "21", "--wait", "10s", "--rollback-if-rejected"];

        (await RunAsync([.. set, "--application", "orders"])).Expect(ExitCodes.Success, "1 applied, 0 rejected.");
        (await RunAsync([.. set, "--application", "ordres"])).Expect(ExitCodes.Timeout, "No running instance reports for /config/ordres");
        (await RunAsync([.. set, "--application", "orders", "--profile", "eu"])).Expect(ExitCodes.Timeout, "No running instance");
        (await RunAsync(set)).Expect(ExitCodes.Timeout, "No running instance");
        (await RunAsync("status", "--application", "ordres")).Expect(ExitCodes.CheckFailed, "No running instance");
        (await RunAsync("status")).Expect(ExitCodes.CheckFailed, "1 applied, 1 rejected");
    }

    [Fact]
    public async Task The_wait_option_times_out_if_the_application_uses_another_configuration_layout()
    {
        await ReportAsync("orders", ConfigurationLayout.KeyPerZnode, "/");

        (await RunAsync("set", "Vat", "21", "--layout", "json", "--wait", "10s")).Expect(ExitCodes.Timeout, "uses the KeyPerZnode layout");
    }

    [Fact]
    public async Task Suggested_undo_command_keeps_all_options_and_rollback_reports_how_many_changes_it_undoes()
    {
        await using var pause = new CommitPause(_tool);
        string[] source = ["--application", "ann's $app", "--profile", "test,eu"];

        CommandResult rejected = await pause.RunAsync(
            ["config", "set", "Vat", "21", "--wait", "10s", .. source],
            () => ReportAsync("orders", ConfigurationLayout.SpringCloud, "/ann's $app,eu", "It is wrong."));

        rejected.Expect(
            ExitCodes.CheckFailed, @"config revert 1 --root /config --layout spring --application 'ann'\''s $app' --profile test --profile eu");
        await ConfigAsync(["set", "Vat", "22", "--no-wait", .. source]);

        (await RunAsync(["rollback", "0", .. source])).Expect(ExitCodes.CheckFailed, "undoes all 2 changes after revision 0");
    }

    [Fact]
    public async Task A_rollback_is_advised_with_its_size_if_the_rejected_key_has_changed_again()
    {
        await ConfigAsync("set", "Vat", "19");
        await using var pause = new CommitPause(_tool);

        CommandResult result = await pause.RunAsync(["config", "set", "Fee", "4%", "--wait", "10s"], async () =>
        {
            await Eventually.HoldsAsync(async () => await _tool.Client.ExistsAsync("/config/Fee") is not null, static () => "The key is not stored.");
            await new ConfigurationWriter(_tool.Client, "/config").SetAsync("Fee", "5%");
            await ReportAsync("orders", ConfigurationLayout.KeyPerZnode, "/", "It is wrong.");
        });

        result.Expect(ExitCodes.CheckFailed, "undoes 2 changes").Expect(ExitCodes.CheckFailed, "config rollback 1 ");
    }

    [Fact]
    public async Task Config_commands_warn_if_the_same_keys_have_a_second_history_written_via_a_chroot_until_it_is_purged()
    {
        // The first history starts outside the chroot, because the writer may not create it inside.
        await _tool.Client.CreateOrSetAsync("/shop/config", "");
        await _tool.Client.SetAclAsync("/shop", [new(Permissions.Read | Permissions.Admin, "world", "anyone")]);
        await ConfigAsync("set", "A", "hunter2", "--root", "/shop/config");
        await ConfigAsync("set", "A", "2", "--root", "/shop/config");
        await _tool.Client.SetAclAsync("/shop", Acl.Open);
        await using CoordinationClient inside = Testing.TestClient.Create($"{_tool.Server.ConnectionString}/shop");
        await new ConfigurationWriter(inside, "/config").SetAsync("A", "3");

        (await RunAsync("history", "--root", "/shop/config")).Expect(ExitCodes.Success, "/:config-history/%2Fshop%2Fconfig");
        (await RunAsync("set", "A", "4", "--root", "/shop/config")).Expect(ExitCodes.Success, "/:config-history/%2Fshop%2Fconfig");
        Assert.StartsWith("Purged 4 revisions", (await ConfigAsync("history", "--purge", "--yes", "--root", "/shop/config")).Output, StringComparison.Ordinal);

        Assert.Empty(await FindAsync("/:config-history", "hunter2"u8.ToArray()));
        Assert.DoesNotContain("%2F", (await ConfigAsync("history", "--root", "/shop/config")).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "/config/Db/Password")]
    [InlineData("", "/config", "--recursive", "--yes")]
    [InlineData("/shop", "/shop/config/Db/Password")]
    public async Task Tightening_the_ACL_of_a_key_purges_the_revisions_that_expose_its_old_values(string chroot, params string[] target)
    {
        string[] server = ["--server", _tool.Server.ConnectionString + chroot];
        await ConfigAsync(["set", "Db:Password", "hunter2", .. server]);
        await ConfigAsync(["set", "Db:Password", "hunter3", .. server]);
        await ConfigAsync(["set", "Vat", "19", .. server]);

        (await _tool.RunAsync(["acl", "set", target[0], "ip:127.0.0.1:cdrwa", .. target[1..]])).Expect(ExitCodes.Success, "Purged 2 revisions");

        Assert.Empty(await FindAsync($"{chroot}/:config-history", "hunter2"u8.ToArray()));
        await ConfigAsync(["rollback", "2", .. server]);
    }

    [Theory]
    [InlineData("set", "Vat", "19")]
    [InlineData("rm", "Password", "--yes")]
    public async Task After_another_client_tightens_a_keys_ACL_the_next_change_purges_its_old_values(params string[] change)
    {
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1"), new(Permissions.Read, "ip", "192.0.2.1")];
        await _tool.Client.CreateAsync("/config");
        await _tool.Client.CreateAsync("/config/Password", "hunter2"u8.ToArray(), new() { Acl = acl });
        await ConfigAsync("set", "Password", "hunter3");
        await _tool.Client.SetAclAsync("/config/Password", [.. acl, new(Permissions.Read, "ip", "192.0.2.2")]);
        await ConfigAsync("set", "Vat", "7");
        Assert.NotEmpty(await FindAsync("/:config-history", "hunter2"u8.ToArray()));

        await _tool.Client.SetAclAsync("/config/Password", acl[..1]);

        (await ConfigAsync(change)).Expect(ExitCodes.Success, "old value of /config/Password");
        Assert.Empty(await FindAsync("/:config-history", "hunter2"u8.ToArray()));
        await ConfigAsync("rollback", "1");
        Assert.Equal("hunter3", (await ConfigAsync("get", "Password")).Output);
    }

    [Fact]
    public async Task Tightening_a_keys_ACL_warns_if_its_old_value_cannot_be_purged_from_the_history()
    {
        await ConfigAsync("set", "Password", "hunter2");
        await ConfigAsync("set", "Password", "hunter3");
        await _tool.Client.SetAclAsync("/:config-history/%2Fconfig", Acl.ReadOnly);

        CommandResult result = await _tool.RunAsync("acl", "set", "/config/Password", "ip:127.0.0.1:cdrwa");

        result.Expect(ExitCodes.Success, "can still read its old value in /:config-history/%2Fconfig/0000000002");
    }

    /// <summary>Writes the status report of a simulated application instance that has processed every change of one subtree.</summary>
    private async Task<string[]> UndoneAsync() =>
    [
        .. from revision in (await ConfigAsync("history", "--json")).Json.EnumerateArray()
           where revision.TryGetProperty("undoneBy", out JsonElement undo) && undo.ValueKind != JsonValueKind.Null
           select $"{revision.GetProperty("revision")} by {revision.GetProperty("undoneBy")}",
    ];

    private async Task ReportAsync(string application, ConfigurationLayout layout, string subtree, string? rejection = null)
    {
        Dictionary<string, long> zxids = new() { [subtree] = long.MaxValue };
        await _tool.Client.CreateOrSetAsync(
            $"/:config-status/%2Fconfig/{application}", JsonSerializer.Serialize(new { application, host = "h", processId = 1, layout, zxids, rejection }));
    }

    private async Task<List<ZnodePath>> FindAsync(ZnodePath path, byte[] value)
    {
        List<ZnodePath> found = ZnodeData.Gunzip((await _tool.Client.TryGetAsync(path))!.Data).Span.IndexOf(value) >= 0 ? [path] : [];
        foreach (string name in (await _tool.Client.GetChildrenAsync(path)).Names)
            found.AddRange(await FindAsync(path / name, value));
        return found;
    }

    private Task<CommandResult> RunAsync(params string[] arguments) => _tool.RunAsync(["config", .. arguments]);

    private Task<CommandResult> ConfigAsync(params string[] arguments) => _tool.SucceedAsync(["config", .. arguments]);
}
