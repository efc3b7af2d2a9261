using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The znode of a <c>PersistentNode</c> with a time to live (TTL) outlives its process until the TTL expires.</summary>
public sealed class TimeToLiveTests
{
    private const string Path = "/kept/ttl";

    private static readonly PersistentNodeOptions Options = new() { TimeToLive = TimeSpan.FromHours(1) };

    [Fact]
    public async Task A_restarted_process_reuses_its_existing_TTL_znode()
    {
        await using EmbeddedServer server = await StartAsync(extendedTypes: true);
        await using var one = FrozenTime.CreateClient(server.ConnectionString);
        await using var two = FrozenTime.CreateClient(server.ConnectionString);
        IPersistentNode first = one.KeepNode(Path, "first"u8.ToArray(), Options);
        await first.WaitUntilPresentAsync();
        long czxid = (await two.ExistsAsync(Path))!.Value.Czxid;
        await first.DisposeAsync();
        await one.DisposeAsync();

        await using IPersistentNode second = two.KeepNode(Path, "second"u8.ToArray(), Options);
        await second.WaitUntilPresentAsync();

        Znode znode = (await two.TryGetAsync(Path))!;
        Assert.Equal((czxid, "second"), (znode.Stat.Czxid, Encoding.UTF8.GetString(znode.Data.Span)));
    }

    [Fact]
    public async Task The_server_deletes_a_TTL_znode_that_is_no_longer_refreshed()
    {
        var time = new FakeTimeProvider();
        await using EmbeddedServer server = await StartAsync(extendedTypes: true, time);
        await using var client = FrozenTime.CreateClient(server.ConnectionString);
        IPersistentNode node = client.KeepNode(Path, default, new() { TimeToLive = TimeSpan.FromSeconds(10) });
        await node.WaitUntilPresentAsync();
        await node.DisposeAsync();
        Assert.NotNull(await client.ExistsAsync(Path));

        time.Advance(TimeSpan.FromSeconds(11));

        await RecipeFixture.UntilAsync(async () => await client.ExistsAsync(Path) is null, "the server deletes the znode");
    }

    [Fact]
    public async Task A_TTL_znode_is_kept_alive_by_writing_to_a_child_twice_per_TTL_period()
    {
        await using var fixture = new FakeFixture();
        var time = new ObservedTimeProvider();
        await using var node = new PersistentNode(
            new(fixture.NewClient(), NullLogger.Instance, RecipeMetrics.Shared, time), Path, default, Options);
        await node.WaitUntilPresentAsync();

        for (int signs = 0; signs < 3; signs++)
        {
            await time.AdvanceToTimerAsync(TimeSpan.FromMinutes(30));
            await RecipeFixture.UntilAsync(
                () => Task.FromResult(fixture.Tree.Find(Path + "/touch")?.Stat.Version == signs), "the znode is refreshed");
        }

        Assert.Equal(0, fixture.Tree.Find(Path)!.Stat.Version);
    }

    [Fact]
    public async Task Two_PersistentNodes_for_the_same_TTL_znode_do_not_keep_overwriting_each_others_data()
    {
        await using var fixture = new FakeFixture();
        await using IPersistentNode first = fixture.NewClient().KeepNode(Path, "first"u8.ToArray(), Options);
        await first.WaitUntilPresentAsync();
        await using IPersistentNode second = fixture.NewClient().KeepNode(Path, "second"u8.ToArray(), Options);
        await second.WaitUntilPresentAsync();
        await first.SetAsync(default);
        await second.SetAsync("second"u8.ToArray());
        await first.SetAsync(default);

        Znode znode = fixture.Tree.Find(Path)!;
        Assert.Equal((4, 0), (znode.Stat.Version, znode.Data.Length));
        fixture.Tree.Delete(Path);
        await RecipeFixture.UntilAsync(() => fixture.Tree.Find(Path) is not null, "the znode is recreated");
    }

    [Fact]
    public async Task A_TTL_node_reports_an_error_if_the_server_has_extended_types_disabled()
    {
        await using EmbeddedServer server = await StartAsync(extendedTypes: false);
        await using var client = FrozenTime.CreateClient(server.ConnectionString);
        await using IPersistentNode node = client.KeepNode(Path, default, Options);

        PersistentNodeStatus status = await node.Status.FirstAsync(static s => s.Error is not null).Timeout(Hang.Limit).ToTask();

        Assert.Contains("extendedTypesEnabled", status.Error!.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentOutOfRangeException>(() => client.KeepNode(Path, default, new() { TimeToLive = TimeSpan.Zero }));
    }

    private static async Task<EmbeddedServer> StartAsync(bool extendedTypes, TimeProvider? time = null) => await FrozenTime.StartServerAsync(new()
    {
        TimeProvider = time,
        Configure = options => (options.ExtendedTypes, options.ContainerCheckInterval) = (extendedTypes, TimeSpan.FromMilliseconds(50)),
    });
}
