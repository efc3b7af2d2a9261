using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Measures the round trips for an uncontended lock, and the traffic that many waiters cause.</summary>
public sealed class LockCostTests
{
    private const string Path = "/locks/queue";
    private const int Waiters = 400;

    // If each waiter listed the queue itself, it would receive about 20,000 bytes.
    private const int BytesPerWaiter = 2000;

    [Theory]
    [InlineData(null, "/locks/a")]
    [InlineData("/locks", "/locks/a")]
    [InlineData("/locks/a", "/locks/a")]
    [InlineData("/locks/tenant", "/locks/tenant/orders/7")]
    public async Task Acquiring_a_free_lock_takes_one_round_trip_even_if_its_parents_are_missing(string? existing, string path)
    {
        await using RequestLog log = await RequestLog.StartAsync(isStandard: true);
        if (existing is not null)
            await log.Other.CreateAsync(existing, default, new() { PersistentParents = true });

        log.Proxy.BlackHole(FrameDirection.ToClient);
        Task<IDistributedLockHandle> acquiring = log.Client.CreateLock(path).AcquireAsync().AsTask();
        await RecipeFixture.UntilAsync(() => log.Requests.Contains(OpCode.GetChildren2), "the requests are sent");
        OpCode[] withoutResponse = [.. log.Requests];
        log.Proxy.Heal();
        await using IDistributedLockHandle handle = await acquiring.WaitAsync(Hang.Limit);

        // Compare only creates and listings, because the holder's watch and the parent cleanup can send other requests at any time.
        Assert.Equal(withoutResponse, log.Requests.Where(static type => type is OpCode.CreateContainer or OpCode.Create2 or OpCode.GetChildren2));
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("medallion")]
    [InlineData("write")]
    [InlineData("read")]
    [InlineData("read and write")]
    [InlineData("semaphore")]
    public async Task Waiters_on_one_client_acquire_in_order_with_a_linear_number_of_requests(string kind)
    {
        await using RequestLog log = await RequestLog.StartAsync();
        var tokens = new ConcurrentQueue<long>();
        IAsyncDisposable held = await AcquireAsync(log.Other, 1, kind == "read" ? "write" : kind);
        Task[] waiters = [.. Enumerable.Range(0, Waiters).Select(async i =>
        {
            await using IAsyncDisposable handle = await AcquireAsync(log.Client, i, kind);
            if (handle is IDistributedLockHandle exclusive && (kind != "read and write" || i % 2 == 1) && kind != "read")
                tokens.Enqueue(exclusive.FencingToken);
        })];
        await RecipeFixture.UntilChildrenAsync(log.Other, kind == "semaphore" ? Path + "/locks" : Path, kind == "semaphore" ? Waiters : Waiters + 1);

        await held.DisposeAsync();
        await Task.WhenAll(waiters).WaitAsync(Hang.Limit);

        Assert.Equal(tokens.Order(), tokens);
        Assert.InRange(log.ResponseBytes / Waiters, 1, BytesPerWaiter);
    }

    [Fact]
    public async Task Interleaved_waiters_on_two_clients_send_a_linear_number_of_requests()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        var order = new ConcurrentQueue<int>();
        IAsyncDisposable held = await log.Other.CreateLock(Path).AcquireAsync();
        List<Task> waiters = [];
        for (int i = 0; i < Waiters; i++)
        {
            // A client's requests are answered in order, so the znode exists when the read returns.
            CoordinationClient client = i % 2 == 0 ? log.Client : log.Other;
            waiters.Add(HoldAsync(client, i));
            await client.ExistsAsync(Path);
        }

        await held.DisposeAsync();
        await Task.WhenAll(waiters).WaitAsync(Hang.Limit);

        Assert.Equal(Enumerable.Range(0, Waiters), order);
        Assert.InRange(log.ResponseBytes / (Waiters / 2), 1, BytesPerWaiter);

        async Task HoldAsync(CoordinationClient client, int number)
        {
            await using IDistributedLockHandle handle = await client.CreateLock(Path).AcquireAsync();
            order.Enqueue(number);
        }
    }

    [Fact]
    public async Task Waiters_that_all_time_out_send_a_linear_number_of_requests()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        var time = new FakeTimeProvider();
        var locks = new DistributedLockProvider(RecipeContext.Of(log.Client) with { Time = time }, new());
        await using IDistributedLockHandle held = await log.Other.CreateLock(Path).AcquireAsync();
        Task<IDistributedLockHandle?>[] waiters =
            [.. Enumerable.Range(0, Waiters).Select(_ => locks.CreateLock("queue").TryAcquireAsync(TimeSpan.FromSeconds(1)).AsTask())];
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, Waiters + 1);

        // A caller that handled its reply while the others time out would look like a rush, whose overtime never ends on this clock.
        await log.UntilJoinedAsync(Path, QueueRules.Mutex().Kinds[0]);
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.All(await Task.WhenAll(waiters).WaitAsync(Hang.Limit), Assert.Null);
        Assert.InRange(log.ResponseBytes / Waiters, 1, BytesPerWaiter);
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 1);
    }

    private static async Task<IAsyncDisposable> AcquireAsync(CoordinationClient client, int number, string kind) => kind switch
    {
        "lock" => await client.CreateLock(Path).AcquireAsync(),
        "medallion" => await client.CreateLock(Path, new() { Naming = ContenderNaming.Medallion }).AcquireAsync(),
        "semaphore" => await client.CreateSemaphore(Path, 1).AcquireAsync(),
        "read" => await client.CreateReaderWriterLock(Path).AcquireReadLockAsync(),
        "read and write" when number % 2 == 0 => await client.CreateReaderWriterLock(Path).AcquireReadLockAsync(),
        _ => await client.CreateReaderWriterLock(Path).AcquireWriteLockAsync(),
    };
}
