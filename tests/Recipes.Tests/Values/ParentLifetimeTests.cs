using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The parents of stored data outlast the server's scan for empty containers, and the parents of short-lived znodes do not.</summary>
public sealed class ParentLifetimeTests : IAsyncLifetime
{
    private static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(20);

    private readonly ObservedTimeProvider _clock = new();
    private EmbeddedServer _server = null!;
    private CoordinationClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync(new()
        {
            TimeProvider = _clock,
            Configure = static options => (options.ExtendedTypes, options.ContainerCheckInterval) = (true, ScanInterval),
        });
        _client = FrozenTime.CreateClient(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData(CreateKind.Persistent, false)]
    [InlineData(CreateKind.Persistent, true)]
    [InlineData(CreateKind.PersistentSequential, false)]
    public async Task A_value_in_the_parent_of_a_persistent_znode_outlasts_that_znode(CreateKind kind, bool survivesLostReply)
    {
        Znode child = await _client.CreateAsync(
            "/tenants/acme/ann", default, new() { Kind = kind, CreateParents = true, SurviveLostReply = survivesLostReply });
        await _client.SetAsync("/tenants/acme", "gold");

        await _client.DeleteAsync(child.Path);
        await ScanAsync();

        Assert.Equal("gold", (await _client.TryGetAsync("/tenants/acme"))?.ReadText());
    }

    [Fact]
    public async Task A_shared_value_and_a_counter_outlast_the_names_under_them()
    {
        await using ISharedValue<string> acme = _client.CreateSharedText("/plan/acme");
        await using ISharedValue<string> plan = _client.CreateSharedText("/plan", "free");
        await acme.SetAsync("gold");
        await plan.SetAsync("silver");
        await _client.CreateCounter("/visits/acme").AddAsync(1);
        await _client.CreateCounter("/visits").AddAsync(7);

        await _client.DeleteAsync("/plan/acme");
        await _client.DeleteAsync("/visits/acme");
        await ScanAsync();

        Assert.Equal(("silver", 7), ((await plan.GetAsync()).Value, await _client.CreateCounter("/visits").GetAsync()));
    }

    [Fact]
    public async Task The_parents_of_short_lived_znodes_are_deleted()
    {
        CreateOptions[] shortLived =
        [
            new() { CreateParents = true, Kind = CreateKind.Ephemeral },
            new() { CreateParents = true, Kind = CreateKind.Container },
            new() { CreateParents = true, TimeToLive = TimeSpan.FromDays(1) },
            new() { CreateParents = true, TemporaryParentsUnder = "/short" },
        ];
        foreach (CreateOptions options in shortLived)
            await _client.DeleteAsync((await _client.CreateAsync($"/short/{Guid.NewGuid()}/leaf", default, options)).Path);

        IDistributedBarrier barrier = _client.CreateBarrier("/short/barriers/7");
        Assert.True(await barrier.CloseAsync() && await barrier.OpenAsync());
        await using (_client.KeepNode("/short/kept/7", default, new() { Ephemeral = false }))
            await RecipeFixture.UntilChildrenAsync(_client, "/short/kept", 1);

        await UntilDeletedAsync("/short");
    }

    /// <summary>Deleting two nested containers takes two scans, so at least one scan has seen every other container.</summary>
    private async Task ScanAsync()
    {
        await _client.CreateAsync("/marker/a/b", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        await _client.DeleteAsync("/marker/a/b");
        await UntilDeletedAsync("/marker");
    }

    private Task UntilDeletedAsync(ZnodePath path) => _clock.AdvanceUntilAsync(_client.WaitUntilDeletedAsync(path).AsTask(), ScanInterval);
}
