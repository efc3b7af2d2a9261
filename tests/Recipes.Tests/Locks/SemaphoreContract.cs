using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract class SemaphoreContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/locks/semaphore";

    [Fact]
    public async Task A_semaphore_admits_as_many_holders_as_it_has_leases()
    {
        await using IDistributedSemaphoreHandle first = await _one.CreateSemaphore(Path, 2).AcquireAsync();
        await using IDistributedSemaphoreHandle? second = await _two.CreateSemaphore(Path, 2).TryAcquireAsync();

        Assert.Null(await _one.CreateSemaphore(Path, 2).TryAcquireAsync());
        Assert.Null(await _one.CreateSemaphore(Path, 2).TryAcquireAsync(TimeSpan.FromMilliseconds(50)));
        Assert.NotEqual(first.LeaseId, second!.LeaseId);
        Assert.Matches("^_c_[0-9a-f-]{36}-lease-[0-9]{10}$", first.LeaseId);
        Assert.True(await first.ConfirmAsync());
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 2);
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/locks", 0);
    }

    [Fact]
    public async Task While_the_counts_differ_each_caller_applies_its_own_and_no_holder_loses_its_lease()
    {
        IDistributedSemaphore small = _one.CreateSemaphore(Path, 2), large = _two.CreateSemaphore(Path, 4);
        await using IDistributedSemaphoreLeases old = await small.AcquireAsync(2);
        await using IDistributedSemaphoreLeases added = await large.AcquireAsync(2);
        Assert.Null(await large.TryAcquireAsync());
        Assert.True(await old.ConfirmAsync());
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 4);

        Task<IDistributedSemaphoreHandle> waiter = small.AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 5);
        await old.DisposeAsync();

        // The waiter takes up one of the two places that the larger count has left.
        await using (IDistributedSemaphoreHandle? third = await large.TryAcquireAsync())
        {
            Assert.NotNull(third);
            Assert.Null(await large.TryAcquireAsync());
        }

        Assert.False(waiter.IsCompleted);
        Assert.True(await added.ConfirmAsync());
        await added.Leases[0].DisposeAsync();
        await using IDistributedSemaphoreHandle granted = await waiter.WaitAsync(Hang.Limit);
        Assert.Null(await small.TryAcquireAsync());
    }

    [Fact]
    public async Task A_released_lease_goes_to_the_longest_waiter()
    {
        IDistributedSemaphoreHandle held = await _one.CreateSemaphore(Path, 1, new() { Identity = "holder" }).AcquireAsync();
        Task<IDistributedSemaphoreHandle> first = _two.CreateSemaphore(Path, 1, new() { Identity = "first" }).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 2);
        Task<IDistributedSemaphoreHandle> second = _one.CreateSemaphore(Path, 1, new() { Identity = "second" }).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/locks", 2);

        LockQueue queue = await _one.CreateSemaphore(Path, 1).InspectAsync();
        await held.DisposeAsync();

        IDistributedSemaphoreHandle next = await first.WaitAsync(Hang.Limit);
        Assert.False(second.IsCompleted);
        await next.DisposeAsync();
        await using IDistributedSemaphoreHandle last = await second.WaitAsync(Hang.Limit);
        Assert.Equal(
            [("holder", true), ("first", false), ("second", false)], queue.Contenders.Select(static c => (c.Identity, c.IsHolder)));
    }

    [Fact]
    public async Task Available_leases_are_granted_even_while_another_client_holds_the_semaphores_internal_lock()
    {
        await using IDistributedLockHandle slow = await _two.CreateLock($"{Path}/locks").AcquireAsync();

        await using IDistributedSemaphoreLeases two = await _one.CreateSemaphore(Path, 3).AcquireAsync(2).AsTask().WaitAsync(Hang.Limit);

        Assert.True(await two.ConfirmAsync());
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/locks", 1);
    }

    [Fact]
    public async Task A_waiter_is_notified_of_how_many_leases_must_be_released_first()
    {
        IDistributedSemaphoreHandle held = await _one.CreateSemaphore(Path, 1).AcquireAsync();
        Task<IDistributedSemaphoreHandle> ahead = _two.CreateSemaphore(Path, 1).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 2);
        var received = new Positions();

        Task<IDistributedSemaphoreHandle> waiting =
            _one.CreateSemaphore(Path, 1).AcquireAsync(received, timeout: null, CancellationToken.None).AsTask();
        await received.UntilAsync(2);
        await held.DisposeAsync();
        IDistributedSemaphoreHandle first = await ahead.WaitAsync(Hang.Limit);
        await received.UntilAsync(1);
        await first.DisposeAsync();

        await using IDistributedSemaphoreHandle second = await waiting.WaitAsync(Hang.Limit);
        Assert.Equal([2, 1], received.WhileWaiting);
    }

    [Fact]
    public async Task Losing_a_session_frees_its_semaphore_lease()
    {
        await using IDistributedSemaphoreHandle held = await _one.CreateSemaphore(Path, 1).AcquireAsync();
        Task<IDistributedSemaphoreHandle> waiting = _two.CreateSemaphore(Path, 1).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_two, $"{Path}/leases", 2);

        await Fixture.EndSessionAsync(_one);

        await RecipeFixture.UntilCancelledAsync(held.HandleLostToken);
        await using IDistributedSemaphoreHandle next = await waiting.WaitAsync(Hang.Limit);
        Assert.False(await held.ConfirmAsync());
        await Assert.ThrowsAsync<SessionLostException>(async () => await _one.BeginTransaction().GuardedBy(held).Create("/never").TryCommitAsync());
        Assert.True((await _two.BeginTransaction().GuardedBy(next).Create("/guarded").TryCommitAsync()).Committed);
    }

    [Fact]
    public async Task Several_leases_are_acquired_all_or_nothing_and_can_be_released_individually()
    {
        await using IDistributedSemaphoreLeases two = await _one.CreateSemaphore(Path, 3).AcquireAsync(2);
        Assert.Null(await _two.CreateSemaphore(Path, 3).TryAcquireAsync(2));
        Assert.Null(await _two.CreateSemaphore(Path, 3).TryAcquireAsync(2, TimeSpan.FromMilliseconds(50)));
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 2);
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/locks", 0);

        await two.Leases[0].DisposeAsync();

        await using IDistributedSemaphoreLeases? others = await _two.CreateSemaphore(Path, 3).TryAcquireAsync(2);
        Assert.Equal(2, others!.Leases.DistinctBy(static lease => lease.LeaseId).Count());
        Assert.True(await two.ConfirmAsync());
        Assert.True(two.SafeFor > TimeSpan.Zero);
        await two.DisposeAsync();
        Assert.Equal((false, TimeSpan.Zero), (await two.ConfirmAsync(), two.SafeFor));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await _one.CreateSemaphore(Path, 3).AcquireAsync(4));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await _one.CreateSemaphore(Path, 3).TryAcquireAsync(0));
    }

    [Fact]
    public async Task A_cancelled_or_timed_out_acquisition_of_several_leases_keeps_none()
    {
        await using IDistributedSemaphoreHandle held = await _one.CreateSemaphore(Path, 3).AcquireAsync();
        using var cancel = new CancellationTokenSource();
        Task<IDistributedSemaphoreLeases> gathering =
            _two.CreateSemaphore(Path, 3).AcquireAsync(3, cancellationToken: cancel.Token).AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 4);

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => gathering);
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 1);
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/locks", 0);
        await Assert.ThrowsAsync<LockTimeoutException>(
            async () => await _two.CreateSemaphore(Path, 3).AcquireAsync(3, TimeSpan.FromMilliseconds(50)));
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 1);
    }

    [Fact]
    public async Task Session_loss_restarts_a_pending_multi_lease_acquisition_and_invalidates_acquired_leases()
    {
        IDistributedSemaphoreHandle held = await _one.CreateSemaphore(Path, 2).AcquireAsync();
        Task<IDistributedSemaphoreLeases> gathering = _two.CreateSemaphore(Path, 2).AcquireAsync(2).AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 3);

        await Fixture.EndSessionAsync(_two);
        await held.DisposeAsync();

        await using IDistributedSemaphoreLeases both = await gathering.WaitAsync(Hang.Limit);
        Assert.True(await both.ConfirmAsync());
        await Fixture.EndSessionAsync(_two);
        await RecipeFixture.UntilCancelledAsync(both.HandleLostToken);
        Assert.False(await both.ConfirmAsync());
    }

    [Fact]
    public async Task Concurrent_acquisitions_of_several_leases_do_not_deadlock()
    {
        const int Leases = 3;
        int taken = 0;

        await Task.WhenAll(Enumerable.Range(0, 6).Select(ContendAsync)).WaitAsync(Hang.Limit * 2);

        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 0);

        async Task ContendAsync(int number)
        {
            int count = (number % Leases) + 1;
            IDistributedSemaphore semaphore = (number % 2 == 0 ? _one : _two).CreateSemaphore(Path, Leases);
            for (int iteration = 0; iteration < 5; iteration++)
            {
                await using IDistributedSemaphoreLeases leases = await semaphore.AcquireAsync(count);
                Assert.InRange(Interlocked.Add(ref taken, count), 1, Leases);
                await Task.Yield();
                Interlocked.Add(ref taken, -count);
            }
        }
    }

    [Fact]
    public async Task Concurrent_holders_overlap_but_never_exceed_the_lease_count()
    {
        const int Leases = 3;
        int inside = 0;
        bool together = false;

        await Task.WhenAll(Enumerable.Range(0, 8).Select(ContendAsync)).WaitAsync(Hang.Limit * 2);

        Assert.True(together, "No two holders ever overlapped.");
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/leases", 0);
        await RecipeFixture.UntilChildrenAsync(_one, $"{Path}/locks", 0);

        async Task ContendAsync(int number)
        {
            IDistributedSemaphore semaphore = (number % 2 == 0 ? _one : _two).CreateSemaphore(Path, Leases);
            for (int iteration = 0; iteration < 10; iteration++)
            {
                // Every fourth attempt uses TryAcquireAsync, which bypasses the waiters queued at the semaphore's internal lock.
                await using IDistributedSemaphoreHandle? lease = iteration % 4 == 3 ? await semaphore.TryAcquireAsync() : await semaphore.AcquireAsync();
                if (lease is null)
                    continue;
                int now = Interlocked.Increment(ref inside);
                Assert.InRange(now, 1, Leases);
                if (now > 1)
                    Volatile.Write(ref together, true);

                // Holders keep their leases longer until the test has seen two of them overlap.
                int stays = 0;
                do
                    await Task.Delay(2);
                while (!Volatile.Read(ref together) && ++stays < 100);
                Interlocked.Decrement(ref inside);
            }
        }
    }
}

public sealed class SemaphoreInMemoryTests() : SemaphoreContract(new FakeFixture());

public sealed class SemaphoreOnEmbeddedServerTests() : SemaphoreContract(new EmbeddedFixture());

public sealed class SemaphoreWithStandardRequestsTests() : SemaphoreContract(new EmbeddedFixture(isStandard: true));
