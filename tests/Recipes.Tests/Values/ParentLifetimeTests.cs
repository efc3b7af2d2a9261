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

    [Theory]
    [InlineData("ephemeral")]
    [InlineData("protected")]
    [InlineData("container")]
    [InlineData("ttl")]
    [InlineData("temporary")]
    [InlineData("entry")]
    public async Task A_value_is_refused_in_each_container_that_the_client_created_as_a_parent(string child)
    {
        await _client.CreateAsync("/tenants");
        await _client.CreateAsync("/tenants/acme/users/ann", default, child switch
        {
            "ephemeral" => new() { CreateParents = true, Kind = CreateKind.Ephemeral },
            "protected" => new() { CreateParents = true, Kind = CreateKind.EphemeralSequential, SurviveLostReply = true },
            "container" => new() { CreateParents = true, Kind = CreateKind.Container },
            "ttl" => new() { CreateParents = true, TimeToLive = TimeSpan.FromDays(1) },
            "temporary" => new() { TemporaryParentsUnder = "/tenants/acme" },
            _ => new() { TemporaryParentsUnder = "/tenants/acme", Kind = CreateKind.EphemeralSequential },
        });

        foreach (string parent in (string[])["/tenants/acme", "/tenants/acme/users"])
        {
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => _client.CreateOrSetAsync(parent, "gold").AsTask());
            Assert.Contains("PersistentParents", refusal.Message, StringComparison.Ordinal);
            Assert.Equal(0, (await _client.ExistsAsync(parent))!.Value.Version);
        }

        Assert.Equal(1, (await _client.SetAsync("/tenants", "gold")).Version);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_parents_of_an_election_take_a_value_only_if_they_existed_before(bool existed)
    {
        if (existed)
            await _client.CreateAsync("/svc");
        await using (ILeaderLatch latch = _client.CreateLeaderLatch("/svc/leader"))
        {
            await latch.WaitForLeadershipAsync();

            Exception? refusal = await Record.ExceptionAsync(() => _client.CreateOrSetAsync("/svc", "meta").AsTask());
            Assert.Equal(existed ? null : typeof(InvalidOperationException), refusal?.GetType());
            await Assert.ThrowsAsync<InvalidOperationException>(() => _client.SetAsync("/svc/leader", "meta").AsTask());
        }

        await ScanAsync();
        Assert.Equal(existed ? "meta" : null, (await _client.TryGetAsync("/svc"))?.ReadText());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_value_is_refused_in_the_base_path_that_a_lock_created_and_in_its_parents(bool isSemaphore)
    {
        await _client.CreateAsync("/eu");
        LockOptions options = new() { BasePath = "/eu/svc/locks" };
        await using IAsyncDisposable held = isSemaphore
            ? await _client.CreateSemaphore("/eu/svc/locks/a", 2, options).AcquireAsync()
            : (IAsyncDisposable)await _client.CreateLock("/eu/svc/locks/a", options).AcquireAsync();

        await Assert.ThrowsAsync<InvalidOperationException>(() => _client.SetAsync("/eu/svc", "meta").AsTask());
        await Assert.ThrowsAsync<InvalidOperationException>(() => _client.SetAsync("/eu/svc/locks", "meta").AsTask());
        Assert.Equal(1, (await _client.SetAsync("/eu", "meta")).Version);
    }

    [Fact]
    public async Task A_recipe_that_writes_to_its_container_does_not_exempt_the_parents_above_it()
    {
        await _client.CreateAsync("/svc/assignment/a", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true, RefuseValuesInParents = false });

        Assert.Equal(1, (await _client.SetAsync("/svc/assignment", "own")).Version);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _client.SetAsync("/svc", "meta").AsTask());
    }

    [Fact]
    public async Task A_persistent_parent_of_an_ephemeral_znode_takes_a_value_even_where_a_container_was()
    {
        CreateOptions ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };
        await _client.DeleteAsync((await _client.CreateAsync("/acme/ann", default, ephemeral)).Path);
        await UntilDeletedAsync("/acme");

        await _client.CreateAsync("/acme/ann", default, ephemeral with { PersistentParents = true });
        await _client.SetAsync("/acme", "gold");
        await _client.DeleteAsync("/acme/ann");
        await ScanAsync();

        Assert.Equal("gold", (await _client.TryGetAsync("/acme"))?.ReadText());
    }

    [Fact]
    public async Task The_parent_of_a_kept_node_takes_only_the_value_that_it_already_has()
    {
        await using CoordinationClient other = FrozenTime.CreateClient(_server.ConnectionString);
        await using IPersistentNode child = _client.KeepNode("/hosts/a", default);
        await child.WaitUntilPresentAsync();
        await other.SetAsync("/hosts", "old");

        Assert.Equal(2, (await _client.SetAsync("/hosts", "old")).Version);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _client.SetAsync("/hosts", "new").AsTask());
    }

    [Fact]
    public void The_client_remembers_only_its_latest_containers()
    {
        RecentContainers containers = new();
        OwnedParent[] created = [.. Enumerable.Range(1, 50_000).Select(static number => new OwnedParent($"/orders/{number}", number))];
        Array.ForEach(created, containers.Add);

        Assert.Null(containers.Find(created[0].Path));
        Assert.All(created[^20_000..], parent => Assert.Equal(parent, containers.Find(parent.Path)));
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
