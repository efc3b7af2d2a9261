using Coordination.Testing;
using static System.FormattableString;

namespace Coordination.Recipes.Tests;

/// <summary>A dispatcher passes its handles on, so each of its timeouts looks like a deadlock.</summary>
public sealed class WarningRateTests : LockCallers
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Attempt = TimeSpan.FromMilliseconds(100);

    private int _jobs;

    [Fact]
    public async Task A_dispatcher_gets_one_warning_a_second_and_none_long_after_it_has_stopped()
    {
        for (int i = 0; i < 30; i++)
            await DispatchAsync();

        Assert.InRange(Warnings.Length, 1, 4);
        await AdvanceAsync(TimeSpan.FromSeconds(30));
        Assert.InRange(Warnings.Length, 1, 5);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_real_deadlock_beside_a_dispatcher_is_logged(bool timesOut)
    {
        await DispatchAsync();
        Task[] ring = await StartRingAsync(timesOut ? Attempt * 2.5 : null, (One, "a"), (One, "b"));
        if (timesOut)
        {
            for (int i = 0; i < 3; i++)
                await DispatchAsync();

            // The search at the timeout has a short time limit, so the clock must stand still until it has ended.
            Assert.Contains("Possible deadlock", await TimeoutOfAsync(ring[0]), StringComparison.Ordinal);
        }

        while (!Array.Exists(Warnings, static warning => warning.Contains("holds /locks/a and waits for /locks/b", StringComparison.Ordinal)))
        {
            Assert.InRange(_jobs, 0, 1000);
            await DispatchAsync();
        }
    }

    [Fact]
    public async Task Many_long_deadlocks_are_all_logged_one_a_second()
    {
        const int Deadlocks = 30;
        foreach (string name in Enumerable.Range(0, Deadlocks).Select(static i => Invariant($"own/{i}")))
            _ = NestAsync(One, name, name, timeout: null);
        await Clock.AdvanceToTimerAsync(FiveSeconds, Deadlocks);
        await Clock.AdvanceToTimerAsync(FiveSeconds, Deadlocks);

        for (int logged = 1; logged <= Deadlocks; logged++)
        {
            await UntilLoggedAsync(3016, logged);
            Assert.Equal(logged, Warnings.Distinct().Count());
            await Clock.AdvanceToTimerAsync(Second);
        }
    }

    private async Task AdvanceAsync(TimeSpan time)
    {
        DateTimeOffset end = Clock.GetUtcNow() + time;
        await Clock.AdvanceUntilAsync(Second, () => Clock.GetUtcNow() >= end, "the time has passed");
    }

    /// <summary>Starts a job, and times out on the same name while a worker still has the handle.</summary>
    private async Task DispatchAsync()
    {
        string name = Invariant($"jobs/{_jobs++}");
        var done = new TaskCompletionSource();
        Task worker = WorkAsync(await One.CreateLock(name).AcquireAsync());
        Task<IDistributedLockHandle?> again = One.CreateLock(name).TryAcquireAsync(Attempt).AsTask();
        await Clock.AdvanceToTimerAsync(Attempt);
        Assert.Null(await again.WaitAsync(Hang.Limit));
        done.SetResult();
        await worker;

        async Task WorkAsync(IDistributedLockHandle handle)
        {
            await using (handle)
                await done.Task;
        }
    }
}
