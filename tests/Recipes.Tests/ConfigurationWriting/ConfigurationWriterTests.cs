using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class ConfigurationWriterTests : ConfigurationFixture
{
    [Fact]
    public async Task The_injected_writer_changes_the_last_source_in_its_layout()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.AddCoordination(Server.ConnectionString)
            .AddConfiguration("/shared", static source => source.ConnectTimeout = Hang.Limit)
            .AddConfiguration("/config", static source => (source.ConnectTimeout, source.Layout) = (Hang.Limit, ConfigurationLayout.JsonDocument));
        IHost host = await Task.Run(builder.Build);
        await using var disposal = (IAsyncDisposable)host;
        IConfiguration configuration = host.Services.GetRequiredService<IConfiguration>();

        await host.Services.GetRequiredService<IConfigurationWriter>().ImportAsync("""{"Prices": {"Vat": 21}}""");

        await UntilAsync(() => configuration["Prices:Vat"] == "21", "the application reads the value");
        Assert.Null(await Writer.ExistsAsync("/shared"));
    }

    [Theory]
    [InlineData("Hosts:1")]
    [InlineData("Hosts:2")]
    public async Task Replacing_a_section_fails_if_another_writer_has_set_a_key_in_it(string key)
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.ImportAsync("""{"Hosts": ["a", "b"]}""");
        StoredConfiguration stored = await writer.ReadAsync();
        Dictionary<string, string?> hosts = new() { ["Hosts:0"] = "c", ["Hosts:1"] = "b" };
        await writer.SetAsync(key, "d");

        var error = await Assert.ThrowsAsync<CoordinationException>(() => writer.CommitAsync(stored.PlanSetSection("hosts", hosts)));

        Assert.Equal(ErrorCode.BadVersion, error.Code);
        Assert.Throws<ArgumentException>("values", () => stored.PlanSetSection("Host", hosts));
    }

    [Fact]
    public async Task Set_writes_the_parents_the_value_and_the_history_in_one_transaction()
    {
        var writer = new ConfigurationWriter(Writer, "/apps/orders") { Author = "ann" };

        await writer.SetAsync("Backends:1:Url", "https://b", "Add a backend");

        long zxid = (await Writer.ExistsAsync("/apps/orders/Backends/1/Url"))!.Value.Czxid;
        Assert.Equal(zxid, (await Writer.ExistsAsync("/apps"))!.Value.Czxid);
        Assert.Equal(zxid, (await Writer.ExistsAsync("/apps/:config-history/%2Forders/0000000001"))!.Value.Czxid);
        ConfigurationRevision revision = (await writer.GetHistoryAsync())[0];
        Assert.Equal(("ann", "Add a backend", "Backends:1:Url"), (revision.Author, revision.Message, Assert.Single(revision.Keys)));
    }

    [Fact]
    public async Task If_another_key_changes_between_planning_and_committing_a_rollback_fails_but_an_edit_succeeds()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.CommitAsync((await writer.ReadAsync()).PlanImport("""{"A": 1, "B": 1}"""));
        await writer.SetAsync("A", "2");
        ConfigurationPlan rollback = await writer.PlanRollbackAsync(1);
        ConfigurationPlan edit = (await writer.ReadAsync()).PlanSet("A", "3");

        await writer.SetAsync("B", "2");

        Assert.Equal(ErrorCode.BadVersion, (await Assert.ThrowsAsync<CoordinationException>(() => writer.CommitAsync(rollback))).Code);
        Assert.Equal(4, (await writer.CommitAsync(edit)).Revision);
        Assert.DoesNotContain(await writer.GetHistoryAsync(), static revision => revision.Kind == ConfigurationRevisionKind.Gap);
    }

    [Fact]
    public async Task Rollback_fails_if_a_key_was_written_outside_ConfigurationWriter_while_an_edit_was_in_progress()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.CommitAsync((await writer.ReadAsync()).PlanImport("""{"A": 1, "B": 1}"""));
        ConfigurationPlan edit = (await writer.ReadAsync()).PlanSet("A", "2");

        await WriteAsync("/config/B", "foreign");
        await writer.CommitAsync(edit);

        Assert.Equal(ErrorCode.BadVersion, (await Assert.ThrowsAsync<CoordinationException>(() => writer.PlanRollbackAsync(1))).Code);
    }

    [Fact]
    public async Task Undo_keeps_later_changes_to_other_keys_and_fails_if_its_own_key_changed()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        ConfigurationCommit first = await writer.SetAsync("Section:A", "1");
        ConfigurationCommit second = await writer.SetAsync("Section:B", "1");
        await writer.SetAsync("Section:B", "2");

        await writer.UndoAsync(first);

        Assert.Equal(ErrorCode.BadVersion, (await Assert.ThrowsAsync<CoordinationException>(() => writer.UndoAsync(second))).Code);
        Assert.Equal(new KeyValuePair<string, string?>("Section:B", "2"), Assert.Single((await writer.ReadAsync()).Snapshot.Values));
    }

    [Fact]
    public async Task History_takes_on_a_changed_root_ACL_and_rollback_restores_a_secret_with_its_ACL()
    {
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1")];
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("Db:Password", "hunter2");
        await writer.SetAsync("Db:Host", "db");
        await Writer.SetAclAsync("/config", acl);
        await Writer.SetAclAsync("/config/Db/Password", acl);
        await writer.RemoveAsync("Db:Password");
        await Writer.DeleteAsync("/:config-history/acls-config/key-DB%3APASSWORD");
        await writer.SetAsync("Db:Password", "");
        await writer.RemoveAsync("Db:Password");

        await writer.CommitAsync(await writer.PlanRollbackAsync(2));

        Assert.Equal(acl, (await Writer.GetAclAsync("/config/Db/Password")).Entries);
        Assert.Equal(acl, (await Writer.GetAclAsync("/:config-history/%2Fconfig")).Entries);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Rollback_does_not_write_a_secret_to_a_znode_that_more_users_can_read(bool isOpen)
    {
        Acl[] secret = [new(Permissions.All, "ip", "127.0.0.1")];
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("Db:Host", "db");
        await writer.SetAsync("Db:Password", "hunter2");
        await Writer.SetAclAsync("/config/Db/Password", secret);
        if (!isOpen)
            await Writer.SetAclAsync("/config/Db", [.. secret, new(Permissions.Read, "ip", "127.0.0.2")]);
        await writer.RemoveAsync("Db:Password");
        await Writer.DeleteAsync("/:config-history/acls-config/key-DB%3APASSWORD");
        await writer.SetAsync("Db:Password", "none");

        ConfigurationPlan plan = await writer.PlanRollbackAsync(2);
        CoordinationException rejection = await Assert.ThrowsAsync<CoordinationException>(() => writer.CommitAsync(plan));

        Assert.Contains("ACL of /config/Db/Password", rejection.Message, StringComparison.Ordinal);
        Assert.Equal("none", (await writer.ReadAsync()).Snapshot.Values["Db:Password"]);
        await writer.RemoveAsync("Db:Password");
        await writer.CommitAsync(await writer.PlanRollbackAsync(2));
        Assert.Equal(secret, (await Writer.GetAclAsync("/config/Db/Password")).Entries);
    }

    [Fact]
    public async Task Rollback_accepts_a_key_with_added_ACL_entries_but_not_one_that_became_world_readable()
    {
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1"), new(Permissions.Read, "ip", "127.0.0.2")];
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("Password", "hunter2");
        await Writer.SetAclAsync("/config/Password", acl[..1]);
        await writer.SetAsync("Password", "hunter3");
        await Writer.SetAclAsync("/config/Password", [new(Permissions.All, "world", "anyone")]);
        await writer.SetAsync("Password", "none");

        await Assert.ThrowsAsync<CoordinationException>(async () => await writer.CommitAsync(await writer.PlanRollbackAsync(1)));
        await Writer.SetAclAsync("/config/Password", acl);
        await writer.CommitAsync(await writer.PlanRollbackAsync(1));

        Assert.Equal("hunter2", (await writer.ReadAsync()).Snapshot.Values["Password"]);
        Assert.Equal(acl, (await Writer.GetAclAsync("/config/Password")).Entries);
    }

    [Fact]
    public async Task First_change_after_restricting_the_root_ACL_purges_world_readable_history()
    {
        var writer = new ConfigurationWriter(Writer, "/config", ConfigurationLayout.JsonDocument);
        await writer.SetAsync("Password", "hunter2");
        await writer.SetAsync("A", "1");
        await Writer.SetAclAsync("/config", [new(Permissions.All, "ip", "127.0.0.1")]);

        ConfigurationCommit commit = await writer.SetAsync("A", "2");

        Assert.Equal(["0000000003"], (await Writer.GetChildrenAsync("/:config-history/%2Fconfig")).Names);
        Assert.Contains("purged", commit.Warning, StringComparison.Ordinal);
        Assert.Null((await writer.CommitAsync(await writer.PlanRollbackAsync(2))).Warning);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task History_is_created_in_the_chroot_that_the_application_instances_use(bool isRunning)
    {
        if (isRunning)
            await WriteAsync("/shop/:config-status/%2Fconfig/instance", "");
        await using CoordinationClient inside = FrozenTime.CreateClient($"{Server.ConnectionString}/shop");

        await new ConfigurationWriter(Writer, "/shop/config").SetAsync("A", "1");

        Assert.Equal(2, (await new ConfigurationWriter(inside, "/config").SetAsync("A", "2")).Revision);
        Assert.Null(await Writer.ExistsAsync("/:config-history"));
    }

    [Fact]
    public async Task Layout_detection_ignores_the_status_and_history_znodes_under_a_JSON_document()
    {
        await WriteAsync("/shop", """{"A": 1}""");
        await WriteAsync("/shop/:config-status/%2F/instance", "");
        await WriteAsync("/shop/:config-history/%2F", "");
        Assert.Equal(ConfigurationLayout.JsonDocument, await ConfigurationLocator.DetectLayoutAsync(Writer, "/shop"));

        await Writer.DeleteAsync("/shop/:config-history/%2F");
        await Writer.DeleteAsync("/shop/:config-history");
        await WriteAsync("/shop/B", "1");
        Assert.Equal(ConfigurationLayout.KeyPerZnode, await ConfigurationLocator.DetectLayoutAsync(Writer, "/shop"));
    }

    [Fact]
    public async Task Rollback_fails_if_an_old_value_is_missing_from_the_history()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("A", "1");
        await writer.SetAsync("A", "2");

        await Writer.DeleteAsync("/:config-history/%2Fconfig/0000000002/0");

        await Assert.ThrowsAsync<InvalidDataException>(() => writer.PlanRollbackAsync(1));
    }
}
