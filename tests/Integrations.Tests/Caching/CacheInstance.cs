using System.Collections.Concurrent;
using Coordination.Caching;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>One application instance with a <see cref="HybridCache"/>.</summary>
internal sealed class CacheInstance : IAsyncDisposable
{
    private static readonly HybridCacheEntryOptions LookupOnly = new() { Flags = HybridCacheEntryFlags.DisableUnderlyingData };
    private readonly ServiceProvider _services;

    public CacheInstance(
        string connectionString,
        SharedCache? shared = null,
        Action<CacheInvalidationOptions>? configure = null,
        Action<CoordinationOptions>? client = null)
    {
        var services = new ServiceCollection();
        services.AddSingleton<TimeProvider>(ApplicationClock).AddLogging(logging => logging.AddProvider(new FakeLoggerProvider(Log)));
        if (shared is not null)
            services.AddSingleton<IDistributedCache>(shared);
        services.AddCoordination(options => client?.Invoke(options));
        services.AddCoordination(connectionString).UseTestClock(ClientClock).AddHealthCheck().AddCacheInvalidation("/cache", configure);
        services.AddHybridCache(static options => options.MaximumKeyLength = 10);
        _services = services.BuildServiceProvider();
        Cache = _services.GetRequiredService<HybridCache>();
    }

    public ObservedTimeProvider ApplicationClock { get; } = new();

    public ObservedTimeProvider ClientClock { get; } = new();

    public FakeLogCollector Log { get; } = new();

    public HybridCache Cache { get; }

    public ICoordinationClient Client => _services.GetRequiredService<ICoordinationClient>();

    /// <summary>Returns the cached value, or else caches and returns <paramref name="fresh"/>.</summary>
    public Task<string> GetAsync(string key, string fresh, params string[] tags) =>
        Cache.GetOrCreateAsync(key, _ => ValueTask.FromResult(fresh), tags: tags).AsTask().WaitAsync(Hang.Limit);

    public Task<string?> FindAsync(string key) =>
        Cache.GetOrCreateAsync<string?>(key, static _ => throw new InvalidOperationException(), LookupOnly).AsTask().WaitAsync(Hang.Limit);

    public Task WaitForAsync(string key, string? value) =>
        Eventually.HoldsAsync(async () => await FindAsync(key) == value, () => $"{key} is not '{value}'.");

    /// <summary>Waits until the instance stops bypassing its cache.</summary>
    public Task WaitUntilCachingAsync() => Eventually.HoldsAsync(
        async () => await GetAsync("probe", "cached") == await FindAsync("probe"), static () => "the cache is bypassed.");

    public async Task<string?> DescribeHealthAsync() =>
        (await _services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["coordination"].Description;

    public ValueTask DisposeAsync() => _services.DisposeAsync();
}

/// <summary>A second-level cache whose entries never expire. It is needed because HybridCache ignores MemoryDistributedCache.</summary>
internal sealed class SharedCache : IDistributedCache
{
    private readonly ConcurrentDictionary<string, byte[]> _entries = new();

    public int Bytes => _entries.Values.Sum(static value => value.Length);

    /// <summary>Runs before each write or removal, and can delay or fail it.</summary>
    public Func<Task> BeforeChange { get; set; } = static () => Task.CompletedTask;

    public byte[]? Get(string key) => _entries.GetValueOrDefault(key);

    public Task<byte[]?> GetAsync(string key, CancellationToken token = default) => Task.FromResult(Get(key));

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => _entries[key] = value;

    public async Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        await BeforeChange();
        _entries[key] = value;
    }

    public void Refresh(string key) => throw new NotSupportedException();

    public Task RefreshAsync(string key, CancellationToken token = default) => throw new NotSupportedException();

    public void Remove(string key) => throw new NotSupportedException();

    public async Task RemoveAsync(string key, CancellationToken token = default)
    {
        await BeforeChange();
        _entries.TryRemove(key, out _);
    }
}
