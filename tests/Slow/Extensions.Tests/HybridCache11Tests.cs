using System.Reflection;
using Coordination.Integrations.Tests;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Extensions.Tests;

public sealed class HybridCache11Tests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    private static readonly HybridCacheEntryOptions SharedLookup =
        new() { Flags = HybridCacheEntryFlags.DisableLocalCache | HybridCacheEntryFlags.DisableUnderlyingData };

    private readonly string _chroot = ServerFixture.NewChroot();
    private int _loads;

    [Fact]
    public async Task Every_member_of_the_base_class_and_every_entry_option_is_handled()
    {
        await using CacheInstance instance = await StartAsync();

        MethodInfo[] inherited =
        [
            .. instance.Cache.GetType().GetMethods(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Where(static method => method.IsVirtual && method.DeclaringType == typeof(HybridCache)),
        ];

        // These two only convert their key to a string.
        Assert.Equal(
            ["GetOrCreateAsync ReadOnlySpan`1", "GetOrCreateAsync ReadOnlySpan`1"],
            inherited.Select(static method => $"{method.Name} {method.GetParameters().FirstOrDefault()?.ParameterType.Name}"));
        Assert.Equal(["Expiration", "Flags", "LocalCacheExpiration", "LocalSize"], PropertiesOf<HybridCacheEntryOptions>());
        Assert.Equal(["Expiration", "Flags", "LocalCacheExpiration", "LocalSize", "Revision"], PropertiesOf<HybridCacheEntryContext>());

        static IEnumerable<string> PropertiesOf<T>() => typeof(T).GetProperties().Select(static p => p.Name).Order(StringComparer.Ordinal);
    }

    [Fact]
    public async Task Two_instances_load_once_each_and_write_no_znode()
    {
        await using CacheInstance first = await StartAsync(), second = await StartAsync();

        for (int i = 0; i < 100; i++)
            await ReadAsync(i % 2 == 0 ? first : second);

        Assert.Equal(2, _loads);
        Assert.Equal("all", Assert.Single((await first.Client.GetChildrenAsync("/cache")).Names));
    }

    [Theory]
    [InlineData("key", null)]
    [InlineData("tag", null)]
    [InlineData("set", "set")]
    public async Task A_slow_factory_does_not_undo_a_change(string by, string? expected)
    {
        await using CacheInstance instance = await StartAsync(shared: new());

        string loaded = await ReadAsync(instance, () => by switch
        {
            "key" => instance.Cache.RemoveAsync("a"),
            "tag" => instance.Cache.RemoveByTagAsync("red"),
            _ => instance.Cache.SetAsync("a", "set"),
        });

        Assert.Equal(("load 1", expected), (loaded, await instance.FindAsync("a")));
    }

    [Fact]
    public async Task Reads_in_an_outage_share_a_factory_and_store_nothing_even_if_it_enables_writes()
    {
        await using EmbeddedLink link = fixture.Server.OpenLink();
        await using CacheInstance instance = await StartAsync(link);
        await link.RefuseAsync();
        await instance.WaitForAsync("probe", null);
        TaskCompletionSource loaded = new();

        Task<string>[] reads = [.. Enumerable.Range(0, 10).Select(_ => ReadAsync(instance, () => new(loaded.Task)))];
        loaded.SetResult();

        Assert.Equal(["load 1"], (await Task.WhenAll(reads)).Distinct());
        link.Restore();
        await instance.WaitUntilCachingAsync();
        Assert.Equal("load 2", await ReadAsync(instance));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_entry_lives_as_long_as_its_factory_says(bool hasUntaggedHeader)
    {
        await using CacheInstance instance = await StartAsync(shared: new());
        if (hasUntaggedHeader)
            await Assert.ThrowsAsync<IOException>(() => instance.Cache.GetOrCreateAsync<string>("a", static _ => throw new IOException()).AsTask());
        await ReadAsync(instance);
        await Eventually.HoldsAsync(async () => await FindAsync() is not null, static () => "The value was not stored.");

        instance.ApplicationClock.Advance(TimeSpan.FromMinutes(59));
        Assert.Equal("load 1", await FindAsync());
        instance.ApplicationClock.Advance(TimeSpan.FromMinutes(2));
        Assert.Null(await FindAsync());

        ValueTask<string?> FindAsync() => instance.Cache.GetOrCreateAsync<string?>("a", static _ => default, SharedLookup);
    }

    [Fact]
    public async Task A_host_starts_without_a_warning_and_counts_an_entrys_size_once()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddFakeLogging().AddMemoryCache(static memory => (memory.SizeLimit, memory.TrackStatistics) = (1_000_000, true));
        builder.Services.AddCoordination(fixture.Server.ConnectionString + _chroot).AddCacheInvalidation("/cache");
        using IHost host = builder.Build();
        await host.StartAsync();

        await host.Services.GetRequiredService<HybridCache>().SetAsync("a", "large", new() { LocalSize = 100_000 });

        Assert.InRange(host.Services.GetRequiredService<IMemoryCache>().GetCurrentStatistics()!.CurrentEstimatedSize ?? 0, 100_000, 101_000);
        Assert.DoesNotContain(host.Services.GetFakeLogCollector().GetSnapshot(), static record => record.Level >= LogLevel.Warning);
        await host.StopAsync();
    }

    private Task<string> ReadAsync(CacheInstance instance, Func<ValueTask>? meanwhile = null)
    {
        return instance.Cache.GetOrCreateAsync("a".AsSpan(), LoadAsync, tags: ["red"]).AsTask().WaitAsync(Hang.Limit);

        async ValueTask<string> LoadAsync(HybridCacheEntryContext context, CancellationToken token)
        {
            context.Expiration = TimeSpan.FromHours(1);
            context.Flags = HybridCacheEntryFlags.None;
            await (meanwhile?.Invoke() ?? default);
            return $"load {Interlocked.Increment(ref _loads)}";
        }
    }

    private async Task<CacheInstance> StartAsync(EmbeddedLink? link = null, SharedCache? shared = null)
    {
        var instance = new CacheInstance((link?.ConnectionString ?? fixture.Server.ConnectionString) + _chroot, shared);
        await instance.WaitUntilCachingAsync();
        return instance;
    }
}
