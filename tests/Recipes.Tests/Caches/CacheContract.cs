using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The behavior of caches, tested against every kind of server.</summary>
public abstract class CacheContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Root = "/cache";

    [Theory]
    [InlineData(CacheScope.Node, "/cache")]
    [InlineData(CacheScope.Children, "/cache /cache/a /cache/b")]
    [InlineData(CacheScope.Tree, "/cache /cache/a /cache/a/1 /cache/b")]
    public async Task A_cache_lists_the_znodes_in_its_CacheScope_in_order_and_tracks_their_changes(CacheScope scope, string paths)
    {
        await _two.CreateAsync(Root, "root"u8.ToArray());
        foreach (string path in new[] { "/cache/b", "/cache/a", "/cache/a/1" })
            await _two.CreateAsync(path);
        await _one.SyncAsync(Root);
        await using IZnodeCache cache = _one.CreateCache(Root, scope);
        ZnodeCacheView first = await cache.GetAsync();
        Assert.Equal(paths, string.Join(' ', first.Znodes.Keys));
        Assert.Equal(scope == CacheScope.Node ? [] : ["a", "b"], first.ChildrenOf(Root).Select(static z => z.Path.Name));

        await _two.SetAsync(Root, "changed"u8.ToArray());
        await _two.DeleteAsync("/cache/b");
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(cache.Current.Find(Root)!.Data.Span.SequenceEqual("changed"u8) && cache.Current.Find("/cache/b") is null),
            "the cache is updated");
        Assert.Equal("root"u8.ToArray(), first.Find(Root)!.Data.ToArray());
    }

    [Fact]
    public async Task A_cache_tracks_the_creation_and_deletion_of_its_root()
    {
        await using IZnodeCache cache = _one.CreateCache(Root);
        Assert.Empty((await cache.GetAsync()).Znodes);

        await _two.CreateAsync("/cache/deep/er", default, new() { CreateParents = true });
        await cache.FirstAsync(static view => view.Find("/cache/deep/er") is not null).Timeout(Hang.Limit).ToTask();
        await _two.DeleteAsync("/cache/deep/er");
        await _two.DeleteAsync("/cache/deep");
        await _two.DeleteAsync(Root);
        await cache.FirstAsync(static view => view.Znodes.IsEmpty).Timeout(Hang.Limit).ToTask();
        Assert.Null(await _one.TryGetAsync(Root));
    }

    /// <summary>Curator's cache misses this change, because the new znode has the same version as the old one.</summary>
    [Fact]
    public async Task A_cache_detects_a_znode_recreated_between_sessions()
    {
        await _two.CreateAsync(Root, "old"u8.ToArray());
        await _one.SyncAsync(Root);
        await using IZnodeCache cache = _one.CreateCache(Root, CacheScope.Node);
        long before = (await cache.GetAsync()).Find(Root)!.Stat.Czxid;

        await Fixture.EndSessionAsync(_one);
        await _two.DeleteAsync(Root);
        await _two.CreateAsync(Root, "old"u8.ToArray());

        await cache.FirstAsync(view => view.Find(Root) is { } znode && znode.Stat.Czxid > before).Timeout(Hang.Limit).ToTask();
    }

    [Fact]
    public async Task A_caches_Updated_event_contains_the_znode_before_and_after_the_change()
    {
        await _two.CreateAsync(Root, "a"u8.ToArray());
        await _one.SyncAsync(Root);
        await using IZnodeCache cache = _one.CreateCache(Root, CacheScope.Children);
        Task<TreeChange> updated =
            cache.Changes.FirstAsync(static c => c.Kind == TreeChangeKind.Updated).Timeout(Hang.Limit).ToTask();
        await cache.Changes.FirstAsync(static c => c.Kind == TreeChangeKind.Initialized).Timeout(Hang.Limit).ToTask();
        await cache.GetAsync();

        await RecipeFixture.UntilAsync(
            async () =>
            {
                await _two.SetAsync(Root, "b"u8.ToArray());
                return updated.IsCompleted;
            },
            "the subscriber receives the update");

        TreeChange change = await updated;
        Assert.Equal(change.Before!.Stat.Czxid, change.After!.Stat.Czxid);
        Assert.True(change.Before.Stat.Mzxid < change.After.Stat.Mzxid);
    }

    [Fact]
    public async Task A_slow_or_throwing_subscriber_does_not_block_other_subscribers()
    {
        await using IZnodeCache cache = _one.CreateCache(Root);
        using var blocked = new SemaphoreSlim(0);
        using IDisposable slow = cache.Subscribe(_ => blocked.Wait(Hang.Limit));
        using IDisposable throwing = cache.Subscribe(static _ => throw new InvalidOperationException("This subscriber is broken."));
        await cache.GetAsync();

        await _two.CreateAsync(Root);

        await RecipeFixture.UntilAsync(() => cache.Current.Znodes.Count == 1, "the cache is updated");
        await cache.FirstAsync(static view => view.Znodes.Count == 1).Timeout(Hang.Limit).ToTask();
        blocked.Release(100);
    }

    [Fact]
    public async Task Disposing_the_cache_or_its_client_ends_every_WatchAsync_enumeration()
    {
        IZnodeCache cache = _one.CreateCache(Root);
        Task<int> reading = cache.WatchAsync().CountAsync().AsTask();
        await cache.GetAsync();
        await cache.DisposeAsync();
        Assert.InRange(await reading.WaitAsync(Hang.Limit), 0, 1);
        await cache.DisposeAsync();

        await using IZnodeCache other = _two.CreateCache(Root);
        await other.GetAsync();
        Task<int> readingOther = other.WatchAsync().CountAsync().AsTask();
        await ((IAsyncDisposable)_two).DisposeAsync();
        await readingOther.WaitAsync(Hang.Limit);
    }
}

public sealed class CacheInMemoryTests() : CacheContract(new FakeFixture());

public sealed class CacheOnEmbeddedServerTests() : CacheContract(new EmbeddedFixture());
