using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes.Tests;

/// <summary>A caller that has waited for five seconds logs the holder.</summary>
public sealed class LongWaitTests : LockCallers
{
    [Fact]
    public async Task A_wait_that_succeeds_after_eight_seconds_has_logged_its_holder()
    {
        Znode holder = await QueueAsync("a", "web-1/412 application=Shop _c_handler=GET%20/export");
        Task<IDistributedLockHandle>[] waiters = [HoldElsewhereAsync(One, "a"), HoldElsewhereAsync(One, "a")];

        await Clock.AdvanceToTimerAsync(FiveSeconds, timers: 2);
        await UntilLoggedAsync(3017);
        Clock.Advance(Short);
        await Log.Other.DeleteAsync(holder.Path);

        await Task.WhenAny(waiters).WaitAsync(Hang.Limit);
        Assert.StartsWith(
            "Still waiting for /locks/a after 00:00:05, which web-1/412 holds. Application: Shop. Work: GET /export.",
            Assert.Single(Messages(3017)), StringComparison.Ordinal);
        Assert.Equal(LogLevel.Information, Logger.Collector.GetSnapshot().Single(static record => record.Id == 3017).Level);
    }

    [Fact]
    public async Task A_holder_of_this_process_is_named_as_such_and_the_timeout_is_still_logged()
    {
        await using IDistributedLockHandle held = await HoldElsewhereAsync(One, "a");
        Task waiting = One.CreateLock("a").AcquireAsync(FiveSeconds + Short).AsTask();

        await Clock.AdvanceToTimerAsync(FiveSeconds);
        await UntilLoggedAsync(3017);
        await TimeOutAsync(waiting, "a");

        Assert.Contains($"which {Me} (this process) holds.", Assert.Single(Messages(3017)), StringComparison.Ordinal);
        await UntilLoggedAsync(3014);
    }

    [Fact]
    public async Task A_client_logs_a_limited_number_of_long_waits_a_minute()
    {
        const int Locks = HolderReadLimit.ReadsPerMinute + 5;
        foreach (char name in Enumerable.Range('a', Locks).Select(static code => (char)code))
        {
            await QueueAsync(name.ToString(), "holder");
            _ = HoldElsewhereAsync(One, name.ToString());
        }

        await Clock.AdvanceToTimerAsync(FiveSeconds, Locks);

        await UntilLoggedAsync(3017, HolderReadLimit.ReadsPerMinute);
        await Log.Client.ExistsAsync("/");
        Assert.Equal(HolderReadLimit.ReadsPerMinute, Log.DataReads.Count);
    }

    [Fact]
    public async Task The_locks_of_jobs_and_partitions_wait_silently()
    {
        await QueueAsync("part", "holder");
        await QueueAsync("a", "holder");
        _ = HoldElsewhereAsync(LocksOf(Log.Client, new LockOptions().AsPartOf(RecipeNames.Job)), "part");
        await UntilQueuedAsync("part", 2);
        _ = HoldElsewhereAsync(One, "a");

        await Clock.AdvanceToTimerAsync(FiveSeconds);

        await UntilLoggedAsync(3017);
        await Log.Client.ExistsAsync("/");
        Assert.StartsWith("/locks/a/", Assert.Single(Log.DataReads), StringComparison.Ordinal);
    }
}
