using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A change of the keys or of their history must not rest on a znode that was written since.</summary>
public sealed class StalePlanTests : ConfigurationFixture
{
    private const string Root = "/shop/config";
    private const string History = "/shop/:config-history/%2Fconfig";
    private const string MisplacedHistory = "/:config-history/%2Fshop%2Fconfig";

    [Theory]
    [InlineData("remove")]
    [InlineData("prune")]
    [InlineData("set")]
    public async Task A_stale_plan_leaves_a_newer_value(string change)
    {
        var writer = new ConfigurationWriter(Writer, Root);
        await writer.ImportAsync("""{"A": "old", "B": "other"}""");
        StoredConfiguration stored = await writer.ReadAsync();
        ConfigurationPlan plan = change switch
        {
            "remove" => stored.PlanRemove("A"),
            "prune" => stored.PlanImport("""{"B": "other"}""", prune: true),
            _ => stored.PlanSet("A", "stale"),
        };
        await writer.SetAsync("A", "newer");

        var error = await Assert.ThrowsAsync<CoordinationException>(() => writer.CommitAsync(plan));

        Assert.Equal(ErrorCode.BadVersion, error.Code);
        Assert.Equal("newer", (await Writer.TryGetAsync($"{Root}/A"))?.ReadText());
    }

    [Fact]
    public async Task A_stale_plan_does_not_reuse_the_number_of_a_purged_revision()
    {
        var writer = new ConfigurationWriter(Writer, Root);
        await writer.ImportAsync("""{"A": "1", "B": "1"}""");
        ConfigurationPlan plan = (await writer.ReadAsync()).PlanSet("A", "2");
        ConfigurationCommit purged = await writer.SetAsync("B", "2");
        await writer.PurgeHistoryAsync();

        Assert.True((await writer.CommitAsync(plan)).Revision > purged.Revision);
    }

    [Theory]
    [InlineData("rewritten")]
    [InlineData("replaced")]
    public async Task A_rollback_refuses_old_values_that_were_edited(string edit)
    {
        ConfigurationWriter writer = await WriteTwoRevisionsAsync();

        await EditAsync($"{History}/0000000002/0", edit);

        await Assert.ThrowsAsync<InvalidDataException>(() => writer.PlanRollbackAsync(1));
    }

    [Theory]
    [InlineData("rewritten")]
    [InlineData("replaced")]
    public async Task Moving_a_history_does_not_make_edited_values_look_intact(string edit)
    {
        ConfigurationWriter writer = await WriteMisplacedHistoryAsync();
        await EditAsync($"{MisplacedHistory}/0000000002/0", edit);

        await ConfigurationWriter.PurgeExposedHistoryAsync(Writer, Root);

        await Assert.ThrowsAsync<InvalidDataException>(() => writer.PlanRollbackAsync(1));
    }

    [Theory]
    [InlineData(MisplacedHistory)]
    [InlineData(MisplacedHistory + "/0000000002")]
    public async Task A_history_that_is_written_during_its_move_stays_until_the_next_attempt(string written)
    {
        await WriteMisplacedHistoryAsync();
        await using var proxy = FaultProxy.Start(Server.ConnectionString);
        await using CoordinationClient mover = FrozenTime.CreateClient(proxy.ConnectionString);
        Task writing = proxy.BeforeRequestAsync(OpCode.Multi, History, () => EditAsync(written, "rewritten"));

        await Task.WhenAll(writing, ConfigurationWriter.PurgeExposedHistoryAsync(mover, Root));
        Assert.NotNull(await Writer.ExistsAsync(written));

        await ConfigurationWriter.PurgeExposedHistoryAsync(mover, Root);
        Assert.Null(await Writer.ExistsAsync(written));
    }

    private async Task<ConfigurationWriter> WriteTwoRevisionsAsync()
    {
        var writer = new ConfigurationWriter(Writer, Root);
        await writer.SetAsync("A", "1");
        await writer.SetAsync("A", "2");
        return writer;
    }

    /// <summary>Blocks the history's proper place while the revisions are written.</summary>
    private async Task<ConfigurationWriter> WriteMisplacedHistoryAsync()
    {
        await Writer.CreateAsync("/shop");
        await Writer.CreateAsync("/shop/:config-history", options: new() { Acl = Acl.ReadOnly });
        ConfigurationWriter writer = await WriteTwoRevisionsAsync();
        await Writer.DeleteAsync("/shop/:config-history");
        return writer;
    }

    /// <summary>Keeps the data valid, so that only the versions reveal the edit.</summary>
    private async Task EditAsync(string path, string edit)
    {
        Znode znode = (await Writer.TryGetAsync(path))!;
        if (edit == "replaced")
            await Writer.DeleteAsync(path);
        await WriteAsync(path, znode.Data);
    }
}
