using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Caching.Hybrid;

namespace Coordination.Integrations.Tests;

public sealed class ExactInvalidationTests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    /// <summary>Names that share the znode key-0 or tag-0.</summary>
    private static readonly string[] Neighbors = [.. Enumerable.Range(0, int.MaxValue).Select(static i => $"n{i}").Where(IsInFirstBucket).Take(100)];

    private readonly string _chroot = ServerFixture.NewChroot();
    private readonly SharedCache _shared = new();

    [Theory]
    [InlineData("key")]
    [InlineData("tag")]
    [InlineData("set")]
    public async Task Changes_keep_other_entries_of_the_same_znode_even_after_it_overflows(string by)
    {
        await using CacheInstance first = await StartAsync(), second = await StartAsync();
        await second.GetAsync(Neighbors[0], "kept", Neighbors[0]);

        foreach (string[] names in Neighbors[1..41].Chunk(20))
        {
            await second.GetAsync(names[^1], "old", names[^1]);
            await Task.WhenAll(names.Select(name => ChangeAsync(first, by, name)));
            await second.WaitForAsync(names[^1], by == "set" ? "set" : null);
        }

        Assert.Equal(("kept", "kept"), (await first.FindAsync(Neighbors[0]), await second.FindAsync(Neighbors[0])));
    }

    [Fact]
    public async Task A_znode_stays_small_and_an_instance_that_missed_more_than_it_holds_still_applies_every_removal()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance first = await StartAsync(), second = await StartAsync(link, serveStale: true);
        await second.GetAsync(Neighbors[0], "old");
        await link.RefuseAsync();

        await first.Cache.RemoveAsync(Neighbors);
        link.Restore();

        await second.WaitForAsync(Neighbors[0], null);
        Assert.InRange(Assert.NotNull(await first.Client.ExistsAsync("/cache/key-0")).DataLength, 1, 1700);
    }

    [Theory]
    [InlineData("")]
    [InlineData("typed by hand")]
    [InlineData("0\n1 7fffffffffffffff 0")]
    public async Task A_write_that_names_no_key_drops_the_znodes_entries_even_if_an_exact_removal_overwrites_it(string data)
    {
        await using CacheInstance first = await StartAsync();
        await first.Cache.SetAsync(Neighbors[0], "old");

        await first.Client.SetAsync("/cache/key-0", data);
        await first.Cache.RemoveAsync(Neighbors[1]);

        await using CacheInstance started = await StartAsync();
        Assert.Equal((null, null), (await started.FindAsync(Neighbors[0]), await first.FindAsync(Neighbors[0])));
    }

    [Fact]
    public async Task Replaced_and_removed_values_leave_the_distributed_cache()
    {
        await using CacheInstance first = await StartAsync(), second = await StartAsync();
        string large = new('x', 10_000);
        int empty = _shared.Bytes;
        await second.GetAsync("a", large);
        await second.GetAsync("b", large);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => (i % 2 == 0 ? first : second).Cache.SetAsync("a", large).AsTask()));
        Assert.InRange(_shared.Bytes, 20_000, 21_000);

        await first.Cache.RemoveAsync(["a", "b"]);
        Assert.Equal(empty, _shared.Bytes);
    }

    [Fact]
    public async Task A_set_value_wins_over_reads_at_every_step_of_SetAsync()
    {
        await using CacheInstance first = await StartAsync(), second = await StartAsync();
        var isSetter = new AsyncLocal<bool> { Value = true };
        _shared.BeforeChange = async () =>
        {
            if (!isSetter.Value)
                return;
            isSetter.Value = false;

            // Removing a key of the same znode brings the reader up to date.
            await second.Cache.RemoveAsync(Neighbors[1]);
            await second.GetAsync(Neighbors[0], "loaded");
        };

        await first.Cache.SetAsync(Neighbors[0], "set");

        _shared.BeforeChange = static () => Task.CompletedTask;
        Assert.Equal("set", await second.GetAsync(Neighbors[0], "loaded"));
    }

    [Theory]
    [InlineData("key", null)]
    [InlineData("tag", null)]
    [InlineData("set", "set")]
    public async Task A_slow_factory_on_an_instance_that_missed_a_change_cannot_undo_it_through_the_distributed_cache(string by, string? expected)
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance first = await StartAsync(), second = await StartAsync(link, serveStale: true);
        await link.RefuseAsync();

        await second.Cache.GetOrCreateAsync("a", LoadAsync, tags: ["a"]);

        await using CacheInstance started = await StartAsync();
        Assert.Equal((expected, expected), (await started.FindAsync("a"), await first.FindAsync("a")));
        link.Restore();
        await second.WaitForAsync("a", expected);

        async ValueTask<string> LoadAsync(CancellationToken cancellationToken)
        {
            await ChangeAsync(first, by, "a");
            return "old";
        }
    }

    [Fact]
    public async Task A_reader_with_other_tags_gets_the_set_value_until_one_of_them_is_removed()
    {
        await using CacheInstance instance = await StartAsync();
        await instance.Cache.SetAsync("a", "set");
        await instance.Cache.SetAsync("b", "set");
        Assert.Equal("set", await instance.GetAsync("a", "loaded", "red"));

        await instance.Cache.RemoveByTagAsync("red");
        Assert.Equal("loaded", await instance.GetAsync("a", "loaded", "red"));
        await instance.Cache.RemoveByTagAsync("*");
        Assert.Null(await instance.FindAsync("b"));
    }

    [Fact]
    public async Task Readers_share_one_factory_in_an_outage_unless_it_started_before_a_removal()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance instance = await StartAsync(link);
        await link.RefuseAsync();
        await instance.WaitForAsync("probe", null);
        TaskCompletionSource loaded = new();
        int loads = 0;

        Task<int>[] before = [.. Enumerable.Range(0, 200).Select(_ => ReadAsync())];
        Task removal = ChangeAsync(instance, "key", "a");
        Task<int> after = ReadAsync();
        loaded.SetResult();
        link.Restore();

        Assert.Equal((1, 2), ((await Task.WhenAll(before)).Max(), await after));
        await removal;

        Task<int> ReadAsync() => instance.Cache.GetOrCreateAsync("a", async token =>
        {
            int load = Interlocked.Increment(ref loads);
            await loaded.Task.WaitAsync(Hang.Limit, token);
            return load;
        }).AsTask();
    }

    [Theory]
    [InlineData("key")]
    [InlineData("tag")]
    [InlineData("set")]
    [InlineData("*")]
    public async Task A_change_in_an_outage_removes_the_entry_locally_and_is_published_later(string by)
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance first = await StartAsync(link, serveStale: true), second = await StartAsync();
        await first.GetAsync("a", "old", "a");
        await second.GetAsync("a", "old", "a");
        await link.RefuseAsync();

        Task change = ChangeAsync(first, by, "a");
        if (by != "set")
            Assert.Null(await first.FindAsync("a"));
        await Assert.ThrowsAnyAsync<CoordinationException>(() => first.ClientClock.AdvanceUntilAsync(change, TimeSpan.FromSeconds(15)));
        Assert.Null(await first.FindAsync("a"));

        link.Restore();
        await second.WaitForAsync("a", null);
        Assert.Null(await first.FindAsync("a"));
    }

    [Fact]
    public async Task A_removal_succeeds_while_the_distributed_cache_fails()
    {
        await using CacheInstance first = await StartAsync();
        await first.GetAsync("a", "old");
        _shared.BeforeChange = static () => throw new IOException();

        await first.Cache.RemoveAsync("a");

        await using CacheInstance started = await StartAsync();
        Assert.Equal(("new", "new"), (await first.GetAsync("a", "new"), await started.GetAsync("a", "new")));
    }

    [Fact]
    public async Task An_entry_has_the_tags_of_the_factory_that_succeeded()
    {
        await using CacheInstance instance = await StartAsync();
        await Assert.ThrowsAsync<IOException>(() => instance.Cache.GetOrCreateAsync<string>("a", static _ => throw new IOException()).AsTask());
        await instance.GetAsync("a", "old", "red");

        await instance.Cache.RemoveByTagAsync("red");

        Assert.Null(await instance.FindAsync("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_value_removed_by_tag_stays_removed_for_a_reader_whose_own_load_without_tags_had_failed(bool isSameInstance)
    {
        await using CacheInstance reader = await StartAsync(), other = await StartAsync();
        await Assert.ThrowsAsync<IOException>(() => reader.Cache.GetOrCreateAsync<string>("a", static _ => throw new IOException()).AsTask());
        await (isSameInstance ? reader : other).GetAsync("a", "old", "red");
        _shared.BeforeChange = static () => throw new IOException();

        await reader.Cache.RemoveByTagAsync("red");

        Assert.Equal("new", await reader.GetAsync("a", "new"));
    }

    [Fact]
    public async Task A_reader_with_other_tags_gets_a_set_value_of_zero_and_keeps_it_in_memory()
    {
        await using CacheInstance first = await StartAsync();
        await first.Cache.SetAsync("a", 0);
        await using CacheInstance second = await StartAsync();
        HybridCacheEntryOptions memoryOnly = new() { Flags = HybridCacheEntryFlags.DisableDistributedCache };

        Assert.Equal(0, await second.Cache.GetOrCreateAsync("a", static _ => ValueTask.FromResult(1), tags: ["red"]));
        Assert.Equal(0, await second.Cache.GetOrCreateAsync("a", static _ => ValueTask.FromResult(2), memoryOnly, ["red"]));
    }

    [Fact]
    public async Task An_instance_that_missed_the_removal_of_all_entries_does_not_delete_a_value_that_was_set_afterwards()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance first = await StartAsync(), second = await StartAsync(link, serveStale: true);
        await link.RefuseAsync();
        await first.Cache.RemoveByTagAsync("*");
        await first.Cache.SetAsync("a", "set");

        await second.GetAsync("a", "loaded");

        await using CacheInstance started = await StartAsync();
        Assert.Equal("set", await started.GetAsync("a", "loaded"));
        link.Restore();
    }

    [Fact]
    public async Task Concurrent_readers_never_undo_a_change_while_instances_compete_for_one_znode()
    {
        await using CacheInstance first = await StartAsync(), second = await StartAsync();
        _shared.BeforeChange = static async () => await Task.Yield();

        await Task.WhenAll(Neighbors[..4].Select(async (key, index) =>
        {
            for (int round = 0; round < 15; round++)
            {
                (CacheInstance writer, CacheInstance reader) = (round + index) % 2 == 0 ? (first, second) : (second, first);
                string value = $"set {round}";
                await writer.Cache.RemoveAsync(key);
                Task set = writer.Cache.SetAsync(key, value).AsTask();
                while (!set.IsCompleted)
                    await Task.WhenAll(Task.Run(() => reader.GetAsync(key, "loaded")), Task.Run(() => writer.GetAsync(key, "loaded")));

                await set;
                Assert.Equal(value, await writer.GetAsync(key, "loaded"));
                await reader.WaitForAsync(key, value);
            }
        }));
    }

    private static Task ChangeAsync(CacheInstance instance, string by, string name) => by switch
    {
        "key" => instance.Cache.RemoveAsync(name).AsTask(),
        "set" => instance.Cache.SetAsync(name, "set").AsTask(),
        _ => instance.Cache.RemoveByTagAsync(by == "*" ? by : name).AsTask(),
    };

    private static bool IsInFirstBucket(string name)
    {
        ulong hash = name.Aggregate(14695981039346656037, static (sum, unit) => (sum ^ unit) * 1099511628211);
        return (hash ^ (hash >> 32)) % 1024 == 0;
    }

    private async Task<CacheInstance> StartAsync(EmbeddedLink? link = null, bool serveStale = false)
    {
        string address = (link?.ConnectionString ?? fixture.Server.ConnectionString) + _chroot;
        var instance = new CacheInstance(address, _shared, options => options.ServeStaleWhileDisconnected = serveStale);
        await instance.WaitUntilCachingAsync();
        return instance;
    }
}
