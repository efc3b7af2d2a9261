using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Bench.Arrivals;

/// <summary>The SDK calls that an application can make for each of its requests.</summary>
internal static class RequestCalls
{
    public const string Lock = "lock";

    public static readonly string[] Names =
        [Lock, "confirm", "read-lock", "semaphore", "composite", "read", "linearizable", "write", "sync-write", "counter", "queue", "cache", "update"];

    private static readonly byte[] Data = new byte[100];

    public static async Task<Func<long, Task>> PrepareAsync(string name, IServiceProvider services)
    {
        ICoordinationClient client = services.GetRequiredService<ICoordinationClient>();
        IDistributedLockProvider locks = services.GetRequiredService<IDistributedLockProvider>();
        string path = $"/{name}";
        await client.CreateCounter(path).SetAsync(0);
        return name switch
        {
            Lock => id => ReleaseAsync(locks.CreateLock($"orders/{id}").AcquireAsync()),
            "confirm" => id => ConfirmAsync(locks.CreateLock($"orders/{id}")),
            "read-lock" => _ => ReleaseAsync(locks.CreateReaderWriterLock("catalog").AcquireReadLockAsync()),
            "semaphore" => id => ReleaseAsync(locks.CreateSemaphore($"tenants/{id}", 10).AcquireAsync()),
            "composite" => id => ReleaseAsync(locks.CreateCompositeLock([$"from/{id}", $"to/{id}"]).AcquireAsync()),
            "read" => _ => client.TryGetAsync(path).AsTask(),
            "linearizable" => _ => client.TryGetLinearizableAsync(path).AsTask(),
            "write" => _ => client.SetAsync(path, Data, expectedVersion: null).AsTask(),
            "sync-write" => _ => SyncAndWriteAsync(client, path),
            "counter" => _ => client.CreateCounter(path).AddAsync(1).AsTask(),
            "queue" => _ => client.CreateQueue(path).PutAsync(Data).AsTask(),
            "cache" => id => services.GetRequiredService<HybridCache>().RemoveAsync($"order-{id}").AsTask(),
            "update" => Update(client.CreateSharedLongCount(path)),
            _ => throw new ArgumentOutOfRangeException(nameof(name)),
        };
    }

    public static async Task ReleaseAsync<T>(ValueTask<T> acquiring)
        where T : IAsyncDisposable => await (await acquiring).DisposeAsync();

    private static Func<long, Task> Update(ISharedValue<long> value) => _ => value.UpdateAsync(static count => count + 1).AsTask();

    private static async Task ConfirmAsync(IDistributedLock distributedLock)
    {
        await using IDistributedLockHandle handle = await distributedLock.AcquireAsync();
        if (!await handle.ConfirmAsync())
            throw new InvalidOperationException("The lock was lost.");
    }

    private static async Task SyncAndWriteAsync(ICoordinationClient client, string path)
    {
        await client.SyncAsync(path);
        await client.SetAsync(path, Data, expectedVersion: null);
    }
}
