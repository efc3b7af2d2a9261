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
    [
        Lock, "readme", "confirm", "read-lock", "semaphore", "one-semaphore", "composite",
        "read", "linearizable", "write", "sync-write", "counter", "queue", "cache", "update",
    ];

    public static readonly byte[] Data = new byte[100];

    /// <summary>Connects with TLS, or in plain text if the files are null.</summary>
    public static ServiceProvider Connect(string address, string? authoritiesFile, string? certificateFile) => new ServiceCollection()
        .AddCoordination(options =>
        {
            options.ConnectionString = address;
            options.Tls.Enabled = certificateFile is not null;
            options.Tls.AuthoritiesFile = authoritiesFile;
            options.Tls.CertificateFile = certificateFile;
        })
        .AddCacheInvalidation("/invalidation").AddLocks().Services.BuildServiceProvider();

    /// <summary>Holds a lock during the load. It stands for the application's leadership, which no load may cost it.</summary>
    public static async Task LeadAsync(IServiceProvider services, string path, Func<Task> load)
    {
        // A task of its own takes the lock. Otherwise every lock of the load would be nested in it.
        await using IDistributedLockHandle leadership =
            await Task.Run(async () => await services.GetRequiredService<ICoordinationClient>().CreateLock(path).AcquireAsync());
        await load();
        if (!await leadership.ConfirmAsync())
            throw new InvalidOperationException("The application lost its session.");
    }

    /// <param name="hold">How long a request keeps its lock or lease.</param>
    /// <param name="timeout">How long a request waits for it, or null for no limit.</param>
    public static async Task<Func<long, Task>> PrepareAsync(string name, IServiceProvider services, TimeSpan hold, TimeSpan? timeout)
    {
        ICoordinationClient client = services.GetRequiredService<ICoordinationClient>();
        IDistributedLockProvider locks = services.GetRequiredService<IDistributedLockProvider>();
        string path = $"/{name}";
        await client.CreateCounter(path).SetAsync(0);
        return name switch
        {
            Lock => id => HoldAsync(locks.CreateLock($"orders/{id}").AcquireAsync(timeout), hold),
            "readme" => id => RunReadmeAsync(locks, id, hold),
            "confirm" => id => ConfirmAsync(locks.CreateLock($"orders/{id}").AcquireAsync(timeout), hold),
            "read-lock" => _ => HoldAsync(locks.CreateReaderWriterLock("catalog").AcquireReadLockAsync(timeout), hold),
            "semaphore" => id => HoldAsync(locks.CreateSemaphore($"tenants/{id}", 10).AcquireAsync(timeout), hold),
            "one-semaphore" => _ => HoldAsync(locks.CreateSemaphore("backend", 500).AcquireAsync(timeout), hold),
            "composite" => id => HoldAsync(locks.CreateCompositeLock([$"from/{id}", $"to/{id}"]).AcquireAsync(timeout), hold),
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

    public static async Task HoldAsync<T>(ValueTask<T> acquiring, TimeSpan hold)
        where T : IAsyncDisposable
    {
        await using (await acquiring)
            await Task.Delay(hold);
    }

    private static Func<long, Task> Update(ISharedValue<long> value) => _ => value.UpdateAsync(static count => count + 1).AsTask();

    private static async Task RunReadmeAsync(IDistributedLockProvider locks, long id, TimeSpan hold)
    {
        using var request = new CancellationTokenSource();
        await using IDistributedLockHandle handle = await locks.CreateLock($"orders/{id}").TryAcquireAsync(TimeSpan.FromSeconds(5), request.Token)
            ?? throw new InvalidOperationException("A free lock timed out.");
        using CancellationTokenSource work = handle.CreateLinkedTokenSource(request.Token);
        await Task.Delay(hold, work.Token);
    }

    private static async Task ConfirmAsync(ValueTask<IDistributedLockHandle> acquiring, TimeSpan hold)
    {
        await using IDistributedLockHandle handle = await acquiring;
        await Task.Delay(hold);
        if (!await handle.ConfirmAsync())
            throw new InvalidOperationException("The lock was lost.");
    }

    private static async Task SyncAndWriteAsync(ICoordinationClient client, string path)
    {
        await client.SyncAsync(path);
        await client.SetAsync(path, Data, expectedVersion: null);
    }
}
