using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Tests.Settings;

/// <summary>Tests the commands that copy values or ACLs. They run as ann, and the fixture's client has only its IP address as an identity.</summary>
public sealed class InheritedAclTests : IAsyncDisposable
{
    private const string Ann = "auth::cdrwa";
    private const string Guest = "ip:127.0.0.1:r";
    private const string Config = "--root /orders/config";

    private TestTool _tool = null!;

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData("/orders/config", null)]
    [InlineData("/orders/config", "/config")]
    [InlineData("/orders", null)]
    [InlineData("/orders", "/")]
    public async Task One_ACL_change_on_the_applications_root_reaches_its_keys_and_their_history(string root, string? rootInChroot)
    {
        await StartAsync();
        string source = rootInChroot is null ? $"--root {root}" : $"--root {rootInChroot} --server {_tool.Server.ConnectionString}/orders";
        await SucceedAsync($"acl set /orders {Ann}", $"config set Db:Password hunter2 {source}", $"config set Db:Password hunter3 {source}");
        Assert.Equal(0, await CountReadableSecretsAsync());

        await SucceedAsync($"acl set /orders {Ann} {Guest}");
        Assert.Equal(2, await CountReadableSecretsAsync());

        await SucceedAsync($"acl set /orders {Ann}", $"config rollback 1 {source}");
        Assert.Equal(0, await CountReadableSecretsAsync());
    }

    [Fact]
    public async Task An_old_value_has_the_readers_of_its_section_and_inherits_them_again_after_a_rollback()
    {
        await StartAsync();
        await SucceedAsync($"config set Db:Password hunter2 {Config}", $"config set Db:Host db {Config}", $"acl set /orders/config/Db {Ann}");

        await SucceedAsync($"config rm Db:Password {Config}");
        Assert.Equal(0, await CountReadableSecretsAsync());

        await SucceedAsync($"acl set /orders/config/Db {Ann} {Guest}", $"config rollback 2 {Config}");
        Assert.Equal(Acl.Open, (await _tool.Client.GetAclAsync("/orders/config/Db/Password")).Entries);
    }

    [Fact]
    public async Task A_rollback_does_not_put_a_secret_under_a_section_that_lost_its_ACL()
    {
        await StartAsync();
        await SucceedAsync($"acl set /orders {Ann} {Guest}", $"config set Db:Password hunter2 {Config}", $"acl set /orders/config/Db {Ann}");
        await SucceedAsync($"config rm Db --yes {Config}", "rm /orders/:config-history/acls-config/key-DB", $"config set Db:Host db {Config}");

        Assert.Contains("admits readers", (await RunAsync($"config rollback 1 {Config}")).Error, StringComparison.Ordinal);

        await SucceedAsync($"config rm Db --yes {Config}", $"config rollback 1 {Config}");
        Assert.Equal(0, await CountReadableSecretsAsync());
    }

    [Theory]
    [InlineData("set Db:Password hunter3")]
    [InlineData("rm Db:Password")]
    public async Task Protecting_a_section_purges_the_open_old_values_of_its_keys(string change)
    {
        await StartAsync();
        await SucceedAsync($"config set Db:Host db {Config}", $"config set Db:Password hunter2 {Config}", $"config {change} {Config}");

        (await RunAsync($"acl set /orders/config/Db {Ann}")).Expect(ExitCodes.Success, "Purged 3 revisions");

        Assert.Equal(0, await CountReadableSecretsAsync());
    }

    [Fact]
    public async Task A_grant_above_a_protected_section_does_not_reach_its_old_values()
    {
        await StartAsync();
        await SucceedAsync($"acl set /orders {Ann} ip:127.0.0.1:a", $"config set Db:Password hunter2 {Config}");
        await SucceedAsync($"config set Db:Password hunter3 {Config}", $"acl set /orders/config/Db {Ann}");

        // Like 'cert issue', this grant does not check the history.
        IReadOnlyList<Acl> acl = (await _tool.Client.GetAclAsync("/orders")).Entries;
        await _tool.Client.SetAclAsync("/orders", [.. acl, new(Permissions.Read, "ip", "127.0.0.1")]);

        Assert.Equal(0, await CountReadableSecretsAsync());
    }

    [Fact]
    public async Task A_removed_section_that_had_a_reader_of_its_own_can_be_restored_after_other_changes()
    {
        await StartAsync();
        await SucceedAsync($"acl set /orders {Ann}", $"config set Db:Password hunter2 {Config}", $"acl set /orders/config/Db {Ann} {Guest}");

        await SucceedAsync($"config rm Db --yes {Config}", $"config set Vat 21 {Config}", $"config rollback 1 {Config}");

        Assert.Equal("hunter2", (await _tool.Client.TryGetAsync("/orders/config/Db/Password"))!.ReadText());
    }

    [Theory]
    [InlineData("/orders")]
    [InlineData("/orders/config")]
    public async Task Protecting_a_root_moves_an_outside_history_under_its_ACL_unchanged(string path)
    {
        await StartAsync();

        // A writer that is denied beside the root puts the history where version 0.2 does.
        await _tool.Client.CreateAsync("/orders/:config-history", options: new() { Acl = Acl.ReadOnly });
        await SucceedAsync($"config set Password hunter2 {Config}", $"config set Password hunter3 {Config}");
        await _tool.Client.DeleteAsync("/orders/:config-history");
        string before = (await RunAsync($"config history {Config}")).Output;
        Assert.NotNull(await _tool.Client.ExistsAsync("/:config-history/%2Forders%2Fconfig"));

        await SucceedAsync($"acl set {path} {Ann}");

        Assert.Equal(before, (await RunAsync($"config history {Config}")).Output);
        await SucceedAsync($"config rollback 1 --server {_tool.Server.ConnectionString}/orders");
        Assert.Equal(0, await CountReadableSecretsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_change_under_a_protected_ancestor_warns_only_if_the_server_leaves_it_open(bool inherits)
    {
        await StartAsync(inherits);
        await SucceedAsync("create -p /orders/config", $"acl set /orders {Ann}");

        CommandResult set = (await RunAsync($"config set Password hunter2 {Config}")).Expect(ExitCodes.Success);
        await SucceedAsync("export /orders/config -o a.json");
        CommandResult import = (await RunAsync("import a.json --to /orders/copy")).Expect(ExitCodes.Success);

        Assert.Equal(!inherits, set.Error.Contains("has the open ACL", StringComparison.Ordinal));
        Assert.Empty(import.Error);
    }

    [Theory]
    [InlineData("/orders", false)]
    [InlineData("/orders", true)]
    [InlineData("/orders/db", false)]
    [InlineData("/orders/db", true)]
    public async Task A_copy_asks_before_a_value_loses_its_inherited_protection(string protectedPath, bool fromBackup)
    {
        await StartAsync();
        await SucceedAsync("create -p /orders/db/password hunter2", $"acl set {protectedPath} {Ann}", "export /orders/db -o a.json", "create /copy");
        string[] copy = fromBackup ? ["restore", _tool.Server.DataDirectory, "--subtree", "/orders/db", "--into"] : ["import", "a.json", "--to"];

        (await _tool.RunAsync([.. copy, "/copy"])).Expect(ExitCodes.Declined, "world:anyone could read /copy/password");
        await _tool.SucceedAsync([.. copy, "/orders/copy"]);
        Assert.Equal(0, await CountReadableSecretsAsync());

        await _tool.SucceedAsync([.. copy, "/copy", "--yes"]);
        Assert.Equal(1, await CountReadableSecretsAsync());
    }

    [Fact]
    public async Task The_history_names_the_authenticated_user()
    {
        await StartAsync();
        await SucceedAsync("config set A 1");

        CommandResult history = await RunAsync("config history --json");

        Assert.Equal($"ann ({Environment.UserName}@{Environment.MachineName})", history.Json[0].GetProperty("author").GetString());
    }

    private async Task StartAsync(bool inherits = true)
    {
        _tool = await TestTool.StartAsync(new() { Configure = options => options.Security.InheritAcls = inherits });
        (_tool.Variables["COORDINATION_USER"], _tool.Variables["COORDINATION_PASSWORD"]) = ("ann", "secret");
        await _tool.Client.CreateAsync("/orders");
    }

    /// <summary>Counts the znodes in the whole tree from which the guest can read a password.</summary>
    private async Task<int> CountReadableSecretsAsync()
    {
        int count = 0;
        foreach (string path in (await _tool.SucceedAsync("find", "/")).Lines)
        {
            try
            {
                count += ZnodeData.Gunzip((await _tool.Client.TryGetAsync(path))!.Data).Span.IndexOf("hunter"u8) >= 0 ? 1 : 0;
            }
            catch (AccessDeniedException)
            {
                // The znode is protected.
            }
        }

        return count;
    }

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(command.Split(' '));

    private async Task SucceedAsync(params string[] commands)
    {
        foreach (string command in commands)
            await _tool.SucceedAsync(command.Split(' '));
    }
}
