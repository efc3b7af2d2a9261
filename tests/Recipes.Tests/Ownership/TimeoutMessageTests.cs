namespace Coordination.Recipes.Tests;

/// <summary>A timeout message states how long the caller waited, what it waited for, and the znode path.</summary>
public sealed class TimeoutMessageTests() : RecipeContract(new FakeFixture())
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(20);

    [Fact]
    public async Task Barrier_timeout_names_the_barrier()
    {
        await _one.CreateBarrier("/gate").CloseAsync();

        await AssertTimeoutAsync<TimeoutException>(
            "0 s waiting for the barrier /gate to open.", () => _two.CreateBarrier("/gate").WaitAsync(TimeSpan.Zero).AsTask());
    }

    [Fact]
    public Task Enter_timeout_names_the_barrier_and_the_participant_count() => AssertTimeoutAsync<TimeoutException>(
        "0.02 s waiting for 3 participants to enter the double barrier /round.",
        () => _one.CreateDoubleBarrier("/round", 3).EnterAsync(Short).AsTask());

    [Fact]
    public async Task Leave_timeout_names_the_barrier()
    {
        IBarrierStay[] stays = await Task.WhenAll(
            _one.CreateDoubleBarrier("/round", 2).EnterAsync().AsTask(), _two.CreateDoubleBarrier("/round", 2).EnterAsync().AsTask());

        await AssertTimeoutAsync<TimeoutException>(
            "0.02 s waiting for the other participants to leave the double barrier /round.", () => stays[0].LeaveAsync(Short).AsTask());
    }

    [Fact]
    public async Task Lock_timeout_names_the_lock_and_its_path()
    {
        DistributedLockProvider locks = new DistributedLockProvider(RecipeContext.Of(_two), new());
        await using IDistributedLockHandle held = await _one.CreateLock("/locks/a").AcquireAsync();

        await AssertTimeoutAsync<LockTimeoutException>(
            "0 s waiting for the lock /locks/a.", () => _two.CreateLock("/locks/a").AcquireAsync(TimeSpan.Zero).AsTask());
        await AssertTimeoutAsync<LockTimeoutException>(
            "0.02 s waiting for the lock 'a' at /locks/a.", () => locks.CreateLock("a").AcquireAsync(Short).AsTask());
        await AssertTimeoutAsync<LockTimeoutException>(
            "0.02 s waiting for the composite lock of 'a' at /locks/a, 'b' at /locks/b.",
            () => locks.CreateCompositeLock("a", "b").AcquireAsync(Short).AsTask());
    }

    [Fact]
    public async Task Reader_writer_timeout_message_says_whether_a_read_or_a_write_lock_was_requested()
    {
        await using IDistributedLockHandle held = await _one.CreateReaderWriterLock("/rw").AcquireWriteLockAsync();
        IDistributedReaderWriterLock other = _two.CreateReaderWriterLock("/rw");

        await AssertTimeoutAsync<LockTimeoutException>("0.02 s waiting for the read lock /rw.", () => other.AcquireReadLockAsync(Short).AsTask());
        await AssertTimeoutAsync<LockTimeoutException>("0.02 s waiting for the write lock /rw.", () => other.AcquireWriteLockAsync(Short).AsTask());
    }

    [Fact]
    public async Task Semaphore_timeout_names_the_lease_count()
    {
        await using IDistributedSemaphoreLeases held = await _one.CreateSemaphore("/pool", 2).AcquireAsync(2);
        IDistributedSemaphore other = _two.CreateSemaphore("/pool", 2);

        await AssertTimeoutAsync<LockTimeoutException>(
            "0.02 s waiting for a lease of the semaphore /pool.", () => other.AcquireAsync(Short).AsTask());
        await AssertTimeoutAsync<LockTimeoutException>(
            "0.02 s waiting for 2 leases of the semaphore /pool.", () => other.AcquireAsync(2, Short).AsTask());
    }

    private static async Task AssertTimeoutAsync<T>(string expected, Func<Task> wait)
        where T : TimeoutException =>
        Assert.StartsWith(
            $"Timed out after {expected}", (await Assert.ThrowsAsync<T>(wait)).Message, StringComparison.Ordinal);
}
