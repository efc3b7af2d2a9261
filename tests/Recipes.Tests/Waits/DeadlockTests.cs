using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The deadlocks that a timeout or a long wait names.</summary>
public sealed class DeadlockTests : LockCallers
{
    private static string OwnLock => $"Possible deadlock: {Me} holds /locks/a and waits for it again.";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_timeout_of_opposite_transfers_names_both_locks_and_the_remedy(bool sharesClient)
    {
        Task[] calls = await StartRingAsync(Short, (One, "a"), (sharesClient ? One : Two, "b"));

        string message = await TimeOutAsync(calls[0], "b");

        string cycle = $"Possible deadlock: {Me} holds /locks/a and waits for /locks/b; {Me} holds /locks/b and waits for /locks/a. ";
        Assert.Contains(cycle + "Take locks that you need together with one composite lock", message, StringComparison.Ordinal);
        Assert.DoesNotContain(Busy, message, StringComparison.Ordinal);
        Assert.StartsWith(cycle, Assert.Single(Warnings), StringComparison.Ordinal);
        Assert.Contains("false alarm", Warnings[0], StringComparison.Ordinal);
        await calls[1].WaitAsync(Hang.Limit);
    }

    [Theory]
    [MemberData(nameof(HolderRecordTests.Namings), MemberType = typeof(HolderRecordTests))]
    public async Task Three_callers_without_timeouts_are_named_after_ten_seconds_and_keep_waiting(ContenderNaming naming)
    {
        await using CoordinationClient third = FrozenTime.CreateClient(Log.Server.ConnectionString);
        LockOptions options = new() { Naming = naming };
        Task[] calls = await StartRingAsync(
            null, (LocksOf(Log.Client, options), "a"), (LocksOf(Log.Other, options), "b b;@,"), (LocksOf(third, options), "c"));

        await Clock.AdvanceToTimerAsync(FiveSeconds, timers: 3);
        Assert.Empty(Warnings);
        await Clock.AdvanceToTimerAsync(FiveSeconds, timers: 3);

        await UntilLoggedAsync(3016, 3);
        Assert.Contains(Warnings, warning => warning.Contains(
            $"{Me} holds /locks/a and waits for /locks/b b;@,; {Me} holds /locks/b b;@, and waits for /locks/c; {Me} holds /locks/c and waits for /locks/a.",
            StringComparison.Ordinal));
        Assert.DoesNotContain(calls, static call => call.IsCompleted);
    }

    [Fact]
    public async Task Callers_of_one_client_that_time_out_together_both_name_the_cycle()
    {
        var proceed = new TaskCompletionSource();
        var kept = new ConcurrentQueue<IDistributedLockHandle>();
        Task[] calls = [KeepAsync("a", "b"), KeepAsync("b", "a")];
        await Task.WhenAll(UntilQueuedAsync("a", 1), UntilQueuedAsync("b", 1));
        proceed.SetResult();
        await Task.WhenAll(UntilNotedAsync("a"), UntilNotedAsync("b"));

        Clock.Advance(Short);

        Assert.All(await Task.WhenAll(calls.Select(TimeoutOfAsync)), static text => Assert.Contains("Possible deadlock", text, StringComparison.Ordinal));

        async Task KeepAsync(string held, string awaited)
        {
            kept.Enqueue(await One.CreateLock(held).AcquireAsync());
            await proceed.Task;
            kept.Enqueue(await One.CreateLock(awaited).AcquireAsync(Short));
        }
    }

    [Fact]
    public async Task Code_that_requests_its_own_lock_is_named_each_time_and_logged_once()
    {
        await using IDistributedLockHandle? held = await One.CreateLock("a").TryAcquireAsync();

        Assert.Contains(OwnLock, await TimeOutAsync(One.CreateLock("a").AcquireAsync(Short).AsTask(), "a"), StringComparison.Ordinal);
        await UntilQueuedAsync("a", 1);
        Assert.Contains(OwnLock, await TimeOutAsync(ServiceMethodAsync(), "a"), StringComparison.Ordinal);
        await UntilQueuedAsync("a", 1);
        Assert.Contains(OwnLock, await TimeOutAsync(One.CreateCompositeLock("0", "a").AcquireAsync(Short).AsTask(), "a"), StringComparison.Ordinal);

        Assert.StartsWith(OwnLock, Assert.Single(Warnings), StringComparison.Ordinal);

        async Task ServiceMethodAsync()
        {
            await Task.Yield();
            await using IDistributedLockHandle again = await One.CreateLock("a").AcquireAsync(Short);
        }
    }

    [Fact]
    public async Task A_lock_that_is_requested_inside_its_composite_lock_is_logged_although_the_call_returns_null()
    {
        await using IDistributedCompositeLockHandle? held = await One.CreateCompositeLock("a", "b").TryAcquireAsync();
        Task<IDistributedLockHandle?> again = One.CreateLock("a").TryAcquireAsync(Short).AsTask();
        await UntilQueuedAsync("a", 2);

        Clock.Advance(Short);

        Assert.Null(await again.WaitAsync(Hang.Limit));
        Assert.StartsWith(OwnLock, Assert.Single(Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_composite_lock_and_nested_locks_in_the_other_order_are_named()
    {
        var proceed = new TaskCompletionSource();
        Task nested = NestAsync(Two, "b", "a", Short, proceed.Task);
        await UntilQueuedAsync("b", 1);
        Task<IDistributedCompositeLockHandle> composite = One.CreateCompositeLock("a", "b").AcquireAsync().AsTask();
        await UntilNotedAsync("b");
        proceed.SetResult();

        Assert.Contains("holds /locks/a and waits for /locks/b", await TimeOutAsync(nested, "a"), StringComparison.Ordinal);
        await (await composite.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Fact]
    public async Task A_reader_that_asks_for_the_write_lock_or_for_a_read_lock_behind_a_writer_is_named()
    {
        IDistributedReaderWriterLock prices = One.CreateReaderWriterLock("a");
        await using IDistributedLockHandle reading = await prices.AcquireReadLockAsync();

        Assert.Contains(OwnLock, await TimeOutAsync(prices.AcquireWriteLockAsync(Short).AsTask(), "a"), StringComparison.Ordinal);
        await UntilQueuedAsync("a", 1);
        Task<IDistributedWriteLockHandle> writer = Two.CreateReaderWriterLock("a").AcquireWriteLockAsync().AsTask();
        await UntilQueuedAsync("a", 2);
        Assert.Contains(OwnLock, await TimeOutAsync(prices.AcquireReadLockAsync(Short).AsTask(), "a", contenders: 3), StringComparison.Ordinal);
        await reading.DisposeAsync();
        await (await writer.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Fact]
    public async Task A_writer_that_has_become_a_reader_is_named()
    {
        var proceed = new TaskCompletionSource();
        Task writer = WriteAsync();
        await UntilQueuedAsync("b", 1);
        IDistributedWriteLockHandle writing = await One.CreateReaderWriterLock("a").AcquireWriteLockAsync();
        IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();
        Task<IDistributedLockHandle> waiting = One.CreateLock("b").AcquireAsync().AsTask();
        await UntilNotedAsync("b");
        proceed.SetResult();

        Assert.Contains("holds /locks/a and waits for /locks/b", await TimeOutAsync(writer, "a"), StringComparison.Ordinal);
        await (await waiting.WaitAsync(Hang.Limit)).DisposeAsync();
        await reading.DisposeAsync();

        async Task WriteAsync()
        {
            await using IDistributedLockHandle held = await Two.CreateLock("b").AcquireAsync();
            await proceed.Task;
            await using IDistributedWriteLockHandle never = await Two.CreateReaderWriterLock("a").AcquireWriteLockAsync(Short);
        }
    }

    [Fact]
    public async Task A_lock_of_RunAsync_is_named_beside_the_warning_on_its_second_request()
    {
        Task call = One.RunAsync("a", ct => One.RunAsync("a", Short, static _ => Task.CompletedTask, ct));

        Assert.Contains(OwnLock, await TimeOutAsync(call, "a"), StringComparison.Ordinal);
        Assert.Single(Messages(3012));
    }

    [Fact]
    public async Task Many_unawaited_calls_do_not_hide_a_held_lock()
    {
        await using IDistributedLockHandle busy = await HoldElsewhereAsync(Two, "busy");
        await using IDistributedLockHandle held = await One.CreateLock("a").AcquireAsync();
        Task[] unawaited = [.. Enumerable.Range(0, 3 * LockTicket.MaxLocks).Select(_ => One.CreateLock("busy").AcquireAsync().AsTask())];

        Assert.Contains(OwnLock, await TimeOutAsync(One.CreateLock("a").AcquireAsync(Short).AsTask(), "a"), StringComparison.Ordinal);
        Assert.DoesNotContain(unawaited, static call => call.IsCompleted);
    }

    [Fact]
    public async Task A_cycle_is_found_behind_a_long_queue_within_the_limit_of_reads()
    {
        TaskCompletionSource first = new(), second = new();
        Task[] calls = [NestAsync(One, "a", "b", Short, first.Task), NestAsync(Two, "b", "a", timeout: null, second.Task)];
        await Task.WhenAll(UntilQueuedAsync("a", 1), UntilQueuedAsync("b", 1));
        await Task.WhenAll(Enumerable.Range(0, 500).SelectMany(_ => (Task[])[QueueAsync("a", "other"), QueueAsync("b", "other")]));
        first.SetResult();
        second.SetResult();
        await Task.WhenAll(UntilQueuedAsync("a", 502), UntilNotedAsync("a"));

        Assert.Contains("Possible deadlock", await TimeOutAsync(calls[0], "b", contenders: 502), StringComparison.Ordinal);
        Assert.InRange(Log.DataReads.Count, 4, DeadlockSearch.MaxReads);
    }

    [Fact]
    public async Task A_search_without_answers_delays_the_timeout_only_briefly()
    {
        Task[] calls = await StartRingAsync(Short, (One, "a"), (Two, "b"));
        Log.Proxy.Filter = frame =>
        {
            if (frame.Direction == FrameDirection.ToServer && RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type == OpCode.GetChildren2
                && frame.Body.Span.IndexOf("/locks/a"u8) >= 0)
            {
                Log.Proxy.BlackHole(FrameDirection.ToClient);
            }

            return FrameVerdict.Forward;
        };
        Clock.Advance(Short);

        await Clock.AdvanceToTimerAsync(DeadlockReport.TimeoutDelay);

        await calls[1].WaitAsync(Hang.Limit);
        Log.Proxy.Heal();
        Assert.Contains(Busy, await TimeoutOfAsync(calls[0]), StringComparison.Ordinal);

        // That search has used up the time of its period.
        Task[] skipped = await StartRingAsync(Short, (One, "c"), (Two, "d"));
        Assert.Contains(Busy, await TimeOutAsync(skipped[0], "d"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_crowded_lock_is_searched_unless_it_has_changed_hands(bool changesHands)
    {
        IDistributedLockHandle earlier = await HoldElsewhereAsync(One, "b");
        if (!changesHands)
            await earlier.DisposeAsync();
        var proceed = new TaskCompletionSource();
        _ = NestAsync(One, "b", "a", timeout: null, proceed.Task);
        await UntilQueuedAsync("b", changesHands ? 2 : 1);
        Task call = NestAsync(One, "a", "b", FiveSeconds + Short);
        await UntilQueuedAsync("b", changesHands ? 3 : 2);
        for (int i = 0; i < SearchBudget.MaxCallers; i++)
            _ = HoldElsewhereAsync(One, "b");
        await Clock.WaitForTimerAsync(FiveSeconds, SearchBudget.MaxCallers + (changesHands ? 2 : 1));
        await earlier.DisposeAsync();
        proceed.SetResult();
        await UntilNotedAsync("a");
        Clock.Advance(FiveSeconds);

        string message = await TimeOutAsync(call, "b", SearchBudget.MaxCallers + 2);

        Assert.Contains(changesHands ? Busy : "Possible deadlock", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_spent_budget_skips_searches_until_its_next_period()
    {
        const int Callers = 300;
        await using IDistributedLockHandle busy = await HoldElsewhereAsync(Two, "busy");
        Task[] rush = [.. Enumerable.Range(0, Callers).Select(i => NestAsync(One, FormattableString.Invariant($"own/{i}"), "busy", Short))];
        await UntilQueuedAsync("busy", Callers + 1);
        await Log.UntilJoinedAsync("/locks/busy", QueueRules.Mutex().Kinds[0]);
        Log.Requests.Clear();
        Clock.Advance(Short);
        await Task.WhenAll(rush.Select(TimeoutOfAsync));
        Assert.InRange(Log.Requests.Count(static type => type == OpCode.GetChildren2), 1, Callers / 3);

        Task[] skipped = await StartRingAsync(Short, (One, "a"), (Two, "b"));
        Assert.Contains(Busy, await TimeOutAsync(skipped[0], "b"), StringComparison.Ordinal);
        await skipped[1].WaitAsync(Hang.Limit);

        Clock.Advance(SearchBudget.Period);
        Task[] named = await StartRingAsync(Short, (One, "c"), (Two, "d"));
        Assert.Contains("Possible deadlock", await TimeOutAsync(named[0], "d"), StringComparison.Ordinal);
    }
}
