using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class CancellationTests() : RecipeContract(new FakeFixture())
{
    [Fact]
    public async Task Cancelling_a_callers_token_cancels_only_the_token_source_linked_to_it()
    {
        using var caller = new CancellationTokenSource();
        await using IDistributedLockHandle handle = await _one.CreateLock("/a").AcquireAsync();
        using CancellationTokenSource work = handle.CreateLinkedTokenSource(caller.Token);
        using CancellationTokenSource other = handle.CreateLinkedTokenSource();

        await caller.CancelAsync();

        Assert.True(work.IsCancellationRequested);
        Assert.False(other.IsCancellationRequested || handle.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task Losing_a_lock_cancels_existing_and_new_linked_token_sources_but_not_disposed_ones()
    {
        await using IDistributedCompositeLockHandle both = await _one.CreateCompositeLock(["/a", "/b"]).AcquireAsync();
        using CancellationTokenSource earlier = both.CreateLinkedTokenSource();
        CancellationTokenSource disposed = both.CreateLinkedTokenSource();
        disposed.Dispose();

        await _two.DeleteAsync(both.Holds[1].HolderPath!.Value);
        Assert.False(await both.Holds[1].ConfirmAsync());
        await RecipeFixture.UntilCancelledAsync(earlier.Token);

        using CancellationTokenSource later = both.CreateLinkedTokenSource();
        Assert.True(later.IsCancellationRequested);
        Assert.False(disposed.IsCancellationRequested);
    }

    [Fact]
    public async Task Session_loss_does_not_cancel_the_linked_token_sources_of_a_released_lock()
    {
        IDistributedLockHandle handle = await _one.CreateLock("/a").AcquireAsync();
        using CancellationTokenSource work = handle.CreateLinkedTokenSource();

        await handle.DisposeAsync();
        await Fixture.EndSessionAsync(_one);

        Assert.False(work.IsCancellationRequested);
    }

    [Fact]
    public async Task Overloads_without_a_timeout_wait_until_cancelled_and_their_Try_variants_return_at_once()
    {
        using var cancel = new CancellationTokenSource();
        CancellationToken ct = cancel.Token;
        await using IDistributedLockHandle held = await _two.CreateLock("/lock").AcquireAsync(ct);
        await using IDistributedWriteLockHandle writer = await _two.CreateReaderWriterLock("/rw").AcquireWriteLockAsync(ct);
        await using IDistributedSemaphoreLeases leases = await _two.CreateSemaphore("/pool", 2).AcquireAsync(2, ct);
        await using IJobRun? run = await _two.CreateJobLease("/job").TryBeginAsync(ct);
        await _two.CreateBarrier("/gate").CloseAsync(ct);
        await using IBarrierStay inside = await _two.CreateDoubleBarrier("/round", 1).EnterAsync(ct);
        await using IBarrierStay stay = await _one.CreateDoubleBarrier("/round", 1).EnterAsync(ct);
        IDistributedLock mutex = _one.CreateLock("/lock");
        IDistributedCompositeLock composite = _one.CreateCompositeLock(["/lock"]);
        IDistributedReaderWriterLock shared = _one.CreateReaderWriterLock("/rw");
        IDistributedSemaphore pool = _one.CreateSemaphore("/pool", 2);

        object?[] tries =
        [
            await mutex.TryAcquireAsync(ct), await composite.TryAcquireAsync(ct), await shared.TryAcquireReadLockAsync(ct),
            await shared.TryAcquireWriteLockAsync(ct), await pool.TryAcquireAsync(ct), await pool.TryAcquireAsync(2, ct),
            await _one.CreateJobLease("/job").TryBeginAsync(ct),
        ];
        Task[] waits =
        [
            mutex.AcquireAsync(ct).AsTask(), composite.AcquireAsync(ct).AsTask(), shared.AcquireReadLockAsync(ct).AsTask(),
            shared.AcquireWriteLockAsync(ct).AsTask(), pool.AcquireAsync(ct).AsTask(), pool.AcquireAsync(2, ct).AsTask(),
            _one.CreateBarrier("/gate").WaitAsync(ct).AsTask(), _one.CreateDoubleBarrier("/pair", 2).EnterAsync(ct).AsTask(),
            stay.LeaveAsync(ct).AsTask(),
        ];
        await RecipeFixture.UntilChildrenAsync(_two, "/lock", 3);
        await cancel.CancelAsync();

        Assert.All(tries, Assert.Null);
        foreach (Task wait in waits)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => wait.WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task Passing_default_or_null_to_AcquireAsync_compiles_without_overload_ambiguity()
    {
        IDistributedLock mutex = _one.CreateLock("/a");

        await (await mutex.AcquireAsync(default)).DisposeAsync();
        await using IDistributedLockHandle held = await mutex.AcquireAsync(null);

        Assert.Null(await mutex.TryAcquireAsync(default));
    }
}
