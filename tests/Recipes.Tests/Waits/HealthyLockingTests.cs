using System.Runtime.CompilerServices;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Programs that wait for locks, and must not be accused of a deadlock.</summary>
public sealed class HealthyLockingTests : LockCallers
{
    [Fact]
    public async Task A_loop_keeps_nothing_of_its_released_locks()
    {
        List<WeakReference> holds = [];
        IDistributedLockHandle? previous = null;
        for (int i = 0; i < 100; i++)
        {
            // Each lock is taken before the previous one is released, so no call finds the record empty.
            IDistributedLockHandle next = await One.CreateLock(FormattableString.Invariant($"row/{i}")).AcquireAsync();
            holds.Add(WeakHoldOf(next));
            await (previous?.DisposeAsync() ?? default);
            previous = next;
        }

        await previous!.DisposeAsync();

        // The test's own locals and the last continuations can still refer to the newest ones.
        await RecipeFixture.UntilAsync(
            () =>
            {
                GC.Collect();
                return !holds.SkipLast(2).Any(static hold => hold.IsAlive);
            },
            "the released locks are collected");
        Assert.Empty(Warnings);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Parallel_tasks_on_one_name_time_out_without_a_warning(bool usesWhenAll)
    {
        const int Tasks = 4;
        var release = new TaskCompletionSource();
        int timeouts = 0;
        Task all = usesWhenAll
            ? Task.WhenAll(Enumerable.Range(0, Tasks).Select(_ => WorkAsync().AsTask()))
            : Parallel.ForEachAsync(Enumerable.Range(0, Tasks), new ParallelOptions { MaxDegreeOfParallelism = Tasks }, (_, _) => WorkAsync());
        await UntilQueuedAsync("a", Tasks);

        await Clock.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => Volatile.Read(ref timeouts) == Tasks - 1, "the waiters time out");
        release.SetResult();

        await all.WaitAsync(Hang.Limit);
        Assert.Empty(Warnings);

        async ValueTask WorkAsync()
        {
            await using IDistributedLockHandle? handle = await One.CreateLock("a").TryAcquireAsync(TimeSpan.FromSeconds(12));
            if (handle is null)
                Interlocked.Increment(ref timeouts);
            else
                await release.Task;
        }
    }

    [Fact]
    public async Task Unawaited_work_that_gets_the_same_lock_after_three_seconds_is_silent()
    {
        IDistributedLockHandle handle = await One.CreateLock("a").AcquireAsync();
        Task background = Task.Run(() => One.RunAsync("a", static _ => Task.CompletedTask));
        await Clock.WaitForTimerAsync(FiveSeconds);

        Clock.Advance(Short);
        await handle.DisposeAsync();

        await background.WaitAsync(Hang.Limit);
        Clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_caller_that_has_passed_its_handle_on_and_gets_the_lock_after_three_seconds_is_silent()
    {
        Task worker = ReleaseLaterAsync(await One.CreateLock("a").AcquireAsync());
        Task<IDistributedLockHandle> again = One.CreateLock("a").AcquireAsync().AsTask();
        await Clock.WaitForTimerAsync(FiveSeconds);

        Clock.Advance(Short);

        await worker.WaitAsync(Hang.Limit);
        await (await again.WaitAsync(Hang.Limit)).DisposeAsync();
        Assert.Empty(Warnings);

        async Task ReleaseLaterAsync(IDistributedLockHandle handle)
        {
            await using (handle)
                await Task.Delay(Short, Clock);
        }
    }

    [Fact]
    public async Task A_lock_for_the_life_of_the_process_is_silent_although_another_instance_waits_for_it()
    {
        await using IDistributedLockHandle busy = await HoldElsewhereAsync(Two, "a");
        await using IDistributedLockHandle lifetime = await One.CreateLock("singleton").AcquireAsync();
        _ = HoldElsewhereAsync(Two, "singleton");
        await UntilQueuedAsync("singleton", 2);

        Assert.Contains(Busy, await TimeOutAsync(One.CreateLock("a").AcquireAsync(Short).AsTask(), "a"), StringComparison.Ordinal);
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task Contended_nested_locks_in_one_order_are_silent()
    {
        await using IDistributedLockHandle last = await HoldElsewhereAsync(Two, "c");
        Task second = NestAsync(One, "b", "c", Short);
        await UntilQueuedAsync("c", 2);
        Task first = NestAsync(Two, "a", "b", timeout: null);
        await UntilNotedAsync("b");
        Task queued = NestAsync(One, "a", "b", timeout: null);
        await UntilQueuedAsync("a", 2);

        Assert.Contains(Busy, await TimeOutAsync(second, "c"), StringComparison.Ordinal);

        await Task.WhenAll(first, queued).WaitAsync(Hang.Limit);
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_waiter_whose_lock_now_has_another_holder_closes_no_cycle()
    {
        var proceed = new TaskCompletionSource();
        IDistributedLockHandle released = await Two.CreateLock("b").AcquireAsync();
        Task call = NestAsync(One, "a", "b", Short, proceed.Task);
        await UntilQueuedAsync("a", 1);
        Task<IDistributedLockHandle> unawaited = Two.CreateLock("a").AcquireAsync().AsTask();
        await UntilNotedAsync("a");
        await released.DisposeAsync();
        await using IDistributedLockHandle successor = await HoldElsewhereAsync(Two, "b");
        proceed.SetResult();

        Assert.Contains(Busy, await TimeOutAsync(call, "b"), StringComparison.Ordinal);
        await (await unawaited.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Fact]
    public async Task A_zero_timeout_and_a_semaphore_with_the_same_name_are_silent()
    {
        await using IDistributedSemaphoreHandle lease = await Two.CreateSemaphore("a", 1).AcquireAsync();
        await using IDistributedLockHandle held = await One.CreateLock("a").AcquireAsync();

        Assert.Null(await One.CreateLock("a").TryAcquireAsync());
        Task leasing = One.CreateSemaphore("a", 1).AcquireAsync(Short).AsTask();
        Assert.Contains(Busy, await TimeOutAsync(leasing, "a/leases"), StringComparison.Ordinal);
        Assert.Empty(Warnings);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference WeakHoldOf(IDistributedLockHandle handle) => new(((HoldHandle)handle).Hold);
}
