using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

public sealed class ConfigurationWriterTests : ConfigurationFixture
{
    [Fact]
    public async Task Parents_value_and_revision_are_one_transaction()
    {
        var writer = new ConfigurationWriter(Writer, "/apps/orders") { Author = "ann" };

        await writer.SetAsync("Backends:1:Url", "https://b", "Add a backend");

        long zxid = (await Writer.ExistsAsync("/apps/orders/Backends/1/Url"))!.Value.Czxid;
        Assert.Equal(zxid, (await Writer.ExistsAsync("/apps"))!.Value.Czxid);
        Assert.Equal(zxid, (await Writer.ExistsAsync("/:config-history/%2Fapps%2Forders/0000000001"))!.Value.Czxid);
        ConfigurationRevision revision = (await writer.GetHistoryAsync())[0];
        Assert.Equal(("ann", "Add a backend", "Backends:1:Url"), (revision.Author, revision.Message, Assert.Single(revision.Keys)));
    }

    [Fact]
    public async Task Edit_survives_a_later_change_to_another_key_and_a_rollback_does_not()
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
    public async Task Write_by_another_client_between_the_read_and_the_commit_is_a_gap()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.CommitAsync((await writer.ReadAsync()).PlanImport("""{"A": 1, "B": 1}"""));
        ConfigurationPlan edit = (await writer.ReadAsync()).PlanSet("A", "2");

        await WriteAsync("/config/B", "foreign");
        await writer.CommitAsync(edit);

        Assert.Equal(ErrorCode.BadVersion, (await Assert.ThrowsAsync<CoordinationException>(() => writer.PlanRollbackAsync(1))).Code);
    }

    [Fact]
    public async Task Undo_keeps_later_changes_to_other_keys_and_refuses_to_overwrite_one()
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
    public async Task History_follows_a_root_that_is_protected_later_and_a_secret_returns_with_its_own_ACL()
    {
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1")];
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("Db:Password", "hunter2");
        await writer.SetAsync("Db:Host", "db");
        await Writer.SetAclAsync("/config", acl);
        await Writer.SetAclAsync("/config/Db/Password", acl);
        await writer.RemoveAsync("Db:Password");
        await writer.SetAsync("Db:Password", "");
        await writer.RemoveAsync("Db:Password");

        await writer.CommitAsync(await writer.PlanRollbackAsync(2));

        Assert.Equal(acl, (await Writer.GetAclAsync("/config/Db/Password")).Entries);
        Assert.Equal(acl, (await Writer.GetAclAsync("/:config-history/%2Fconfig")).Entries);
    }

    [Fact]
    public async Task Revision_that_lost_an_old_value_is_not_restored()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("A", "1");
        await writer.SetAsync("A", "2");

        await Writer.DeleteAsync("/:config-history/%2Fconfig/0000000002/0");

        await Assert.ThrowsAsync<InvalidDataException>(() => writer.PlanRollbackAsync(1));
    }
}
