using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Tests waiters on one client, which share one listing of the lock queue. The queues are long enough that the client checks individual
/// znodes instead of listing the queue again.
/// </summary>
public sealed class LocalQueueTests
{
    private const string Path = "/locks/queue";
    private const int ContenderCount = 60;

    [Fact]
    public async Task A_waiter_whose_znode_was_deleted_rejoins_instead_of_taking_the_lock()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLock mutex = log.Client.CreateLock(Path);
        IDistributedLockHandle first = await mutex.AcquireAsync();
        Task<IDistributedLockHandle>[] waiters = await QueueAsync(log, 1, () => mutex.AcquireAsync());
        await first.DisposeAsync();
        IDistributedLockHandle second = await waiters[0].WaitAsync(Hang.Limit);

        await log.Other.DeleteAsync((await mutex.InspectAsync()).Contenders[1].Path);
        await second.DisposeAsync();

        foreach (Task<IDistributedLockHandle> waiter in waiters[2..])
        {
            await using IDistributedLockHandle handle = await waiter.WaitAsync(Hang.Limit);
            Assert.False(waiters[1].IsCompleted);
        }

        await using IDistributedLockHandle last = await waiters[1].WaitAsync(Hang.Limit);
        Assert.True(await last.ConfirmAsync());
    }

    [Fact]
    public async Task Cancelling_a_waiter_does_not_grant_the_lock_to_the_waiter_behind_it()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLockHandle held = await log.Other.CreateLock(Path).AcquireAsync();
        using var cancel = new CancellationTokenSource();
        IDistributedLock mutex = log.Client.CreateLock(Path);
        Task<IDistributedLockHandle>[] leavers = await QueueAsync(log, 1, () => mutex.AcquireAsync(cancellationToken: cancel.Token));
        Task<IDistributedLockHandle>[] waiters = await QueueAsync(log, 1 + ContenderCount, () => mutex.AcquireAsync());

        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(leavers));
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 1 + ContenderCount);
        Assert.Null(await mutex.TryAcquireAsync());

        Assert.DoesNotContain(waiters, static waiter => waiter.IsCompleted);
        await held.DisposeAsync();
        await DrainAsync(waiters);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_lock_downgraded_after_the_waiters_listed_the_queue_still_blocks_writers(bool sameClient)
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedReaderWriterLock own = log.Client.CreateReaderWriterLock(Path);
        IDistributedWriteLockHandle first = await own.AcquireWriteLockAsync();
        Task<IDistributedWriteLockHandle> second = own.AcquireWriteLockAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 2);
        Task<IDistributedWriteLockHandle> third = (sameClient ? own : log.Other.CreateReaderWriterLock(Path)).AcquireWriteLockAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 3);
        Task<IDistributedLockHandle>[] waiters = await QueueAsync(log, 3, async () => await own.AcquireWriteLockAsync());
        await first.DisposeAsync();
        await (await second.WaitAsync(Hang.Limit)).DisposeAsync();
        IDistributedWriteLockHandle writing = await third.WaitAsync(Hang.Limit);

        IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(waiters[0].IsCompleted || log.StatReads.Contains(reading.HolderPath!.Value.Value, StringComparer.Ordinal)),
            "the next writer checks the reader that blocks it");
        await log.Client.SyncAsync(Path);

        Assert.False(waiters[0].IsCompleted);
        await reading.DisposeAsync();
        await DrainAsync(waiters);
    }

    [Fact]
    public async Task A_contender_that_joined_after_the_shared_listing_blocks_later_waiters()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLock mutex = log.Client.CreateLock(Path);
        IDistributedLockHandle first = await mutex.AcquireAsync();
        Task<IDistributedLockHandle>[] waiters = await QueueAsync(log, 1, () => mutex.AcquireAsync());
        await first.DisposeAsync();
        await DrainAsync(waiters[..^1]);
        IDistributedLockHandle last = await waiters[^1].WaitAsync(Hang.Limit);
        Task<IDistributedLockHandle> other = log.Other.CreateLock(Path).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 2);
        Task<IDistributedLockHandle> late = mutex.AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 3);

        await last.DisposeAsync();
        IDistributedLockHandle held = await other.WaitAsync(Hang.Limit);
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(late.IsCompleted || log.StatReads.Contains(held.HolderPath!.Value.Value, StringComparer.Ordinal)),
            "the late waiter checks the holder that blocks it");

        Assert.False(late.IsCompleted);
        await DrainAsync([other, late]);
    }

    [Fact]
    public async Task Waiters_on_the_same_client_as_the_holder_proceed_when_the_holders_znode_is_deleted()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLock mutex = log.Client.CreateLock(Path);
        await using IDistributedLockHandle held = await mutex.AcquireAsync();
        Task<IDistributedLockHandle>[] waiters = await QueueAsync(log, 1, () => mutex.AcquireAsync());

        await log.Other.DeleteAsync(held.HolderPath!.Value);

        await DrainAsync(waiters);
        Assert.True(held.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task All_waiters_of_an_expired_session_rejoin()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedLockHandle held = await log.Other.CreateLock(Path).AcquireAsync();
        IDistributedLock mutex = log.Client.CreateLock(Path);
        Task[] waiters = [.. Enumerable.Range(0, ContenderCount).Select(async _ => await (await mutex.AcquireAsync()).DisposeAsync())];
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 1 + ContenderCount);

        Assert.True(await log.Server.ExpireSessionAsync(log.Client.Session.Id));
        await log.Other.SyncAsync(Path);
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 1 + ContenderCount);

        Assert.DoesNotContain(waiters, static waiter => waiter.IsCompleted);
        await held.DisposeAsync();
        await Task.WhenAll(waiters).WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_release_completes_while_the_next_holder_blocks_its_thread()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        using var released = new ManualResetEventSlim();
        IDistributedLock mutex = log.Client.CreateLock(Path);
        IDistributedLockHandle held = await mutex.AcquireAsync();
        Task<bool> next = Task.Run(async () =>
        {
            await using IDistributedLockHandle handle = await mutex.AcquireAsync();
            return released.Wait(Hang.Limit);
        });
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, 2);

        await Task.Run(() => held.DisposeAsync().AsTask());
        released.Set();

        Assert.True(await next);
    }

    private static async Task<Task<IDistributedLockHandle>[]> QueueAsync(RequestLog log, int present, Func<ValueTask<IDistributedLockHandle>> acquire)
    {
        // Without a synchronization context, each AcquireAsync sends its create request before it returns its task.
        Task<IDistributedLockHandle>[] waiters = await Task.Run(() => Enumerable.Range(0, ContenderCount).Select(_ => acquire().AsTask()).ToArray());
        await RecipeFixture.UntilChildrenAsync(log.Other, Path, present + ContenderCount);
        return waiters;
    }

    private static async Task DrainAsync(Task<IDistributedLockHandle>[] waiters)
    {
        foreach (Task<IDistributedLockHandle> waiter in waiters)
            await (await waiter.WaitAsync(Hang.Limit)).DisposeAsync();
    }
}
