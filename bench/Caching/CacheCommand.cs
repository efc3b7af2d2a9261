using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Coordination.Bench.Locks;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using StackExchange.Redis;
using ZiggyCreatures.Caching.Fusion;

namespace Coordination.Bench.Caching;

/// <summary><c>cache</c>: makes the same calls through three implementations of <see cref="HybridCache"/>, each with its own Redis.</summary>
internal static class CacheCommand
{
    private const int Keys = 20_000;
    private static readonly HybridCacheEntryOptions LongLived = new() { Expiration = TimeSpan.FromHours(1) };

    private static readonly string[] Rows =
    [
        "Values missing after 1,000 `SetAsync` calls",
        "Growth of Redis after setting one 200 kB key 300 times, MB",
        "Loads in 100,000 reads of 20,000 keys, with 1,000 removals",
        "One `SetAsync`, µs",
        "One hit in memory, µs",
    ];

    public static Command Create()
    {
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("cache", "Compare cache invalidation with a plain HybridCache and FusionCache.") { jit, markdown };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            Table table = await CompareAsync();
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("cache", $"One run.", table);
        });
        return command;
    }

    private static async Task<Table> CompareAsync()
    {
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        string[] plain = await MeasureAsync(static (services, _) => services.AddHybridCache());
        string[] fusion = await MeasureAsync(static (services, redis) => services.AddFusionCache()
            .WithSystemTextJsonSerializer()
            .WithRegisteredDistributedCache()
            .WithStackExchangeRedisBackplane(options => options.Configuration = redis)
            .AsHybridCache());
        string[] own = await MeasureAsync((services, _) => services.AddCoordination(server.EndPoint.ToString()).AddCacheInvalidation("/cache"));

        var table = new Table("HybridCache with Redis", "Workload", "Plain", "FusionCache 2.9", KnownServers.CoordinationName);
        foreach ((int index, string row) in Rows.Index())
            table.Add(row, plain[index], fusion[index], own[index]);
        return table;
    }

    private static async Task<string[]> MeasureAsync(Action<IServiceCollection, string> register)
    {
        using ServerProcess redis = PeerServers.Redis(isDurable: false);
        string address = redis.EndPoint.ToString();
        IServiceCollection services = new ServiceCollection().AddStackExchangeRedisCache(options => options.Configuration = address);
        register(services, address);
        await using ServiceProvider provider = services.BuildServiceProvider();
        HybridCache cache = provider.GetRequiredService<HybridCache>();

        int missing = await CountMissingAsync(cache);
        double growth = await MeasureGrowthAsync(cache, address);
        int loads = await CountLoadsAsync(cache);
        double set = await TimeAsync(async () => await cache.SetAsync("timed", "value", LongLived));
        double hit = await TimeAsync(async () => await cache.GetOrCreateAsync("timed", static _ => ValueTask.FromResult("value"), LongLived));
        return [Count(missing), Table.Number(growth), Count(loads), Table.Number(set), Table.Number(hit)];

        static string Count(int count) => count.ToString("#,0", CultureInfo.InvariantCulture);
    }

    private static async Task<int> CountMissingAsync(HybridCache cache)
    {
        int missing = 0;
        for (int i = 0; i < 1000; i++)
            await cache.SetAsync($"set:{i}", i, LongLived);
        for (int i = 0; i < 1000; i++)
            await cache.GetOrCreateAsync($"set:{i}", _ => ValueTask.FromResult(++missing), LongLived);
        return missing;
    }

    private static async Task<double> MeasureGrowthAsync(HybridCache cache, string address)
    {
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(address);
        long before = await StoredBytesAsync();
        string value = new('x', 200 * 1024);
        for (int i = 0; i < 300; i++)
            await cache.SetAsync("large", value, LongLived);
        return (await StoredBytesAsync() - before) / (1024.0 * 1024);

        // Sums the keys, because used_memory includes the connections' buffers.
        async Task<long> StoredBytesAsync() => (long)await redis.GetDatabase().ScriptEvaluateAsync(
            "local sum = 0 for _, key in ipairs(redis.call('KEYS', '*')) do sum = sum + redis.call('MEMORY', 'USAGE', key) end return sum");
    }

    private static async Task<int> CountLoadsAsync(HybridCache cache)
    {
        int loads = 0;
        await Parallel.ForAsync(0, Keys, new ParallelOptions { MaxDegreeOfParallelism = 32 }, ReadAsync);
        loads = 0;
        var random = new Random(1);
        for (int i = 0; i < 100_000; i++)
        {
            if (i % 100 == 0)
                await cache.RemoveAsync($"product:{random.Next(Keys)}");
            await ReadAsync(random.Next(Keys), CancellationToken.None);
        }

        return loads;

        async ValueTask ReadAsync(int key, CancellationToken token) =>
            await cache.GetOrCreateAsync($"product:{key}", _ => ValueTask.FromResult(Interlocked.Increment(ref loads)), LongLived, tags: null, token);
    }

    /// <summary>Returns the mean duration of a call in microseconds, in the second of two rounds.</summary>
    private static async Task<double> TimeAsync(Func<Task> call)
    {
        var duration = TimeSpan.FromSeconds(0.7);
        int calls = 0;
        for (int round = 0; round < 2; round++)
        {
            long start = Stopwatch.GetTimestamp();
            for (calls = 0; Stopwatch.GetElapsedTime(start) < duration; calls++)
                await call();
        }

        return duration.TotalMicroseconds / calls;
    }
}
