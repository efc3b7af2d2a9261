using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract class CompositeLockContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private static readonly ZnodePath[] Paths = ["/locks/composite/b", "/locks/composite/a", "/locks/composite/c"];

    [Fact]
    public async Task Locks_are_acquired_in_sorted_order_and_each_has_its_own_fencing_token()
    {
        await using IDistributedCompositeLockHandle handle = await _one.CreateCompositeLock(Paths).AcquireAsync();

        Assert.Equal(Paths, handle.Holds.Select(static hold => hold.HolderPath!.Value.Parent));
        Assert.Equal(3, handle.Holds.Select(static hold => hold.FencingToken).Distinct().Count());
        Assert.True(handle.Holds[1].FencingToken < handle.Holds[0].FencingToken, "Lock a must be acquired before lock b.");
        Assert.True(await handle.ConfirmAsync());
        Assert.True(handle.SafeFor > TimeSpan.Zero);
        foreach (ZnodePath path in Paths)
            Assert.Null(await _two.CreateLock(path).TryAcquireAsync());
    }

    [Fact]
    public async Task A_composite_lock_keeps_none_of_its_locks_if_one_is_unavailable()
    {
        await using IDistributedLockHandle competitor = await _two.CreateLock(Paths[2]).AcquireAsync();

        Assert.Null(await _one.CreateCompositeLock(Paths).TryAcquireAsync());
        Assert.Null(await _one.CreateCompositeLock(Paths).TryAcquireAsync(TimeSpan.FromMilliseconds(50)));

        await RecipeFixture.UntilChildrenAsync(_one, Paths[0].Value, 0);
        await RecipeFixture.UntilChildrenAsync(_one, Paths[1].Value, 0);
        await RecipeFixture.UntilChildrenAsync(_one, Paths[2].Value, 1);
    }

    [Fact]
    public async Task Losing_one_lock_of_a_composite_cancels_HandleLostToken_and_fails_guarded_writes()
    {
        await using IDistributedCompositeLockHandle handle = await _one.CreateCompositeLock(Paths).AcquireAsync();
        TransactionOutcome held = await _one.BeginTransaction().GuardedBy(handle).Create("/guarded").TryCommitAsync();

        await _two.DeleteAsync(handle.Holds[1].HolderPath!.Value);

        await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
        Assert.True(held.Committed);
        Assert.False(await handle.ConfirmAsync());
        Assert.Equal(TimeSpan.Zero, handle.SafeFor);
        await Assert.ThrowsAsync<SessionLostException>(async () => await _one.BeginTransaction().GuardedBy(handle).Create("/never").TryCommitAsync());
    }

    [Fact]
    public async Task A_duplicate_lock_name_is_acquired_only_once()
    {
        await using IDistributedCompositeLockHandle handle = await _one.CreateCompositeLock([Paths[0], Paths[0]]).AcquireAsync(Hang.Limit);

        Assert.Equal(2, handle.Holds.Count);
        Assert.Same(handle.Holds[0], handle.Holds[1]);
        Assert.True(await handle.ConfirmAsync());
        IReadOnlyList<LockQueue> queues = await _one.CreateCompositeLock(Paths).InspectAsync();
        Assert.Equal([1, 0, 0], queues.Select(static queue => queue.Contenders.Count));
    }

    [Fact]
    public async Task Composite_locks_that_list_the_same_locks_in_opposite_order_do_not_deadlock()
    {
        int inside = 0;
        await Task.WhenAll(ContendAsync(_one, [0, 1, 2]), ContendAsync(_two, [2, 1, 0]), ContendAsync(_one, [1, 2, 0])).WaitAsync(Hang.Limit);
        await RecipeFixture.UntilChildrenAsync(_one, Paths[0].Value, 0);

        async Task ContendAsync(ICoordinationClient client, int[] order)
        {
            IDistributedCompositeLock composite = client.CreateCompositeLock([.. order.Select(static i => Paths[i])]);
            for (int iteration = 0; iteration < 10; iteration++)
            {
                await using IDistributedCompositeLockHandle handle = await composite.AcquireAsync();
                Assert.Equal(1, Interlocked.Increment(ref inside));
                await Task.Yield();
                Interlocked.Decrement(ref inside);
            }
        }
    }
}

public sealed class CompositeLockInMemoryTests() : CompositeLockContract(new FakeFixture());

public sealed class CompositeLockOnEmbeddedServerTests() : CompositeLockContract(new EmbeddedFixture());

public sealed class CompositeLockWithStandardRequestsTests() : CompositeLockContract(new EmbeddedFixture(isStandard: true));
