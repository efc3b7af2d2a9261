using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A recipe named <c>a/b</c> must not affect the recipe named <c>a</c>, even if <c>b</c> resembles a contender's name.</summary>
public sealed class NestedNameTests() : RecipeContract(new EmbeddedFixture())
{
    private readonly FakeLogCollector _log = new();

    [Theory]
    [InlineData(ContenderNaming.Curator, "block-0000000000")]
    [InlineData(ContenderNaming.Curator, "_c_5b1f0c3e-8f0a-4a55-9a44-0d6f1c2b3a4e-lock-0000000000")]
    [InlineData(ContenderNaming.Kazoo, "0123456789abcdef0123456789abcdef__lock__0000000000")]
    [InlineData(ContenderNaming.Medallion, "lock-0000000000")]
    [InlineData(ContenderNaming.Medallion, "lock-0000000001")]
    public async Task Nested_lock_is_not_treated_as_a_contender_of_its_parent_lock(ContenderNaming naming, string name)
    {
        await using IDistributedLockHandle nested = await Locks(_two, naming).CreateLock($"file/{name}").AcquireAsync();
        IDistributedLock file = Locks(_one, naming).CreateLock("file");

        await using IDistributedLockHandle? held = await file.TryAcquireAsync();

        Assert.NotNull(held);
        Assert.Null(await Locks(_two, naming).CreateLock("file").TryAcquireAsync());
        Assert.Equal(held.FencingToken, (await file.InspectAsync()).Holder!.FencingToken);
        Assert.True(await file.RequestReleaseAsync());
        await RecipeFixture.UntilCancelledAsync(held.ReleaseRequestedToken);
        Assert.Equal(0, (await _one.ExistsAsync($"/locks/file/{name}"))!.Value.Version);
    }

    [Fact]
    public async Task Waiter_skips_a_nested_lock_and_waits_for_the_real_holder()
    {
        IDistributedLockHandle held = await Locks(_two).CreateLock("file").AcquireAsync();
        await using IDistributedLockHandle nested = await Locks(_two).CreateLock("file/block-0000000001").AcquireAsync();
        var position = new FirstPosition();
        using var limit = new CancellationTokenSource(Hang.Limit);

        Task<IDistributedLockHandle> waiting = Locks(_one).CreateLock("file").AcquireAsync(position, null, limit.Token).AsTask();

        Assert.Equal(1, await position.Task.WaitAsync(limit.Token));
        Assert.False(waiting.IsCompleted);
        await held.DisposeAsync();
        await (await waiting).DisposeAsync();
    }

    [Fact]
    public async Task Acquisition_without_a_timeout_does_not_wait_for_a_nested_lock()
    {
        await using IDistributedLockHandle nested = await Locks(_two).CreateLock("file/block-0000000000").AcquireAsync();

        await using IDistributedLockHandle held = await Locks(_one).CreateLock("file").AcquireAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.True(await held.ConfirmAsync());
    }

    [Fact]
    public async Task Nested_lock_blocks_neither_a_read_lock_nor_a_semaphore_on_its_parent_path()
    {
        await using IDistributedCompositeLockHandle nested =
            await Locks(_two).CreateCompositeLock("rw/__WRIT__0000000000", "pool/leases/release-0000000000").AcquireAsync();

        Assert.NotNull(await Locks(_one).CreateReaderWriterLock("rw").TryAcquireReadLockAsync());
        Assert.NotNull(await Locks(_one).CreateSemaphore("pool", 2).TryAcquireAsync(2));
        Assert.Null(await Locks(_one).CreateSemaphore("pool", 2).TryAcquireAsync());
    }

    [Fact]
    public async Task A_kazoo_contender_blocks_the_lock_even_if_its_znode_is_persistent()
    {
        CreateOptions persistent = new() { Kind = CreateKind.PersistentSequential, CreateParents = true };
        await _two.CreateAsync("/locks/file/0123456789abcdef0123456789abcdef__lock__", default, persistent);

        Assert.Null(await Locks(_one, ContenderNaming.Kazoo).CreateLock("file").TryAcquireAsync());
    }

    [Fact]
    public async Task Another_librarys_contender_is_logged_once_and_a_nested_lock_is_not_logged()
    {
        await using IDistributedLockHandle nested = await Locks(_two).CreateLock("orders/7").AcquireAsync();
        await using IDistributedLockHandle kazoo = await Locks(_two, ContenderNaming.Kazoo).CreateLock("mixed").AcquireAsync();
        DistributedLockProvider locks = Locks(_one);

        for (int i = 0; i < 2; i++)
        {
            await (await locks.CreateLock("orders").AcquireAsync()).DisposeAsync();
            Assert.Null(await locks.CreateLock("mixed").TryAcquireAsync());
        }

        await RecipeFixture.UntilAsync(() => _log.Problems().Length > 1, "the kazoo contender is logged");
        Assert.Collection(
            _log.Problems().Order(StringComparer.Ordinal),
            static warning => Assert.StartsWith("/locks/mixed has 1 children", warning, StringComparison.Ordinal),
            static error => Assert.Contains("Set LockOptions.Naming to Kazoo.", error.TrimEnd(), StringComparison.Ordinal));
    }

    [Fact]
    public async Task Nested_double_barrier_is_not_counted_as_a_participant_of_its_parent_barrier()
    {
        await using IBarrierStay nested = await _two.CreateDoubleBarrier($"/round/{Guid.Empty}", 1).EnterAsync();

        await Assert.ThrowsAsync<TimeoutException>(
            async () => await _one.CreateDoubleBarrier("/round", 2).EnterAsync(TimeSpan.FromMilliseconds(50)));

        IBarrierStay alone = await _one.CreateDoubleBarrier("/round", 1).EnterAsync();
        await alone.LeaveAsync(Hang.Limit);
        Assert.Null(await _one.ExistsAsync("/round/ready"));
    }

    [Theory]
    [InlineData("wait")]
    [InlineData("wait after the nested barrier opened")]
    [InlineData("close")]
    [InlineData("open")]
    public async Task A_barrier_that_a_nested_barrier_has_closed_is_logged_once(string use)
    {
        IDistributedBarrier nested = _two.CreateBarrier("/barriers/a/b");
        await nested.CloseAsync();
        if (use == "wait after the nested barrier opened")
            await nested.OpenAsync();
        BarrierProvider barriers = Barriers(_one);

        for (int i = 0; i < 2; i++)
        {
            IDistributedBarrier parent = barriers.CreateBarrier("a");
            if (use == "close")
                Assert.False(await parent.CloseAsync());
            else if (use == "open")
                await Assert.ThrowsAnyAsync<CoordinationException>(async () => await parent.OpenAsync());
            else
                await Assert.ThrowsAsync<TimeoutException>(async () => await parent.WaitAsync(TimeSpan.Zero));
        }

        Assert.Contains("barrier /barriers/a.", Assert.Single(_log.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wait_without_a_timeout_logs_a_nested_barrier_while_it_is_blocked()
    {
        await _two.CreateBarrier("/barriers/a/b/c").CloseAsync();
        using var stop = new CancellationTokenSource();

        Task waiting = Barriers(_one).CreateBarrier("a").WaitAsync(null, stop.Token).AsTask();

        await RecipeFixture.UntilAsync(() => _log.Problems().Length == 1, "the nested barrier is logged");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    [Fact]
    public async Task Barriers_under_a_name_that_is_not_a_plain_barrier_are_not_logged()
    {
        BarrierProvider barriers = Barriers(_one);
        await using IBarrierStay stay = await barriers.CreateDoubleBarrier("jobs", 1).EnterAsync();
        IDistributedBarrier[] gates = [.. ((string[])["jobs/import", "jobs/import-2", "jobs/export/daily"]).Select(barriers.CreateBarrier)];

        for (int round = 0; round < 2; round++)
        {
            foreach (IDistributedBarrier gate in gates)
            {
                Assert.True(await gate.CloseAsync());
                Assert.False(await gate.CloseAsync());
                await Assert.ThrowsAsync<TimeoutException>(async () => await gate.WaitAsync(TimeSpan.Zero));
            }

            foreach (IDistributedBarrier gate in gates)
                Assert.True(await gate.OpenAsync());
        }

        Assert.Empty(_log.Problems());
    }

    [Fact]
    public async Task Nested_queue_is_not_counted_as_an_item_of_its_parent_queue()
    {
        await _two.CreateQueue((ZnodePath)"/mail/queue-high-priority").PutAsync("a"u8.ToArray());

        Assert.Equal(0, await _one.CreateQueue((ZnodePath)"/mail").CountAsync());
    }

    private BarrierProvider Barriers(ICoordinationClient client) =>
        new(new(client, new FakeLogger(_log), RecipeMetrics.Shared, TimeProvider.System), "/barriers");

    private DistributedLockProvider Locks(ICoordinationClient client, ContenderNaming naming = ContenderNaming.Curator) =>
        new(new(client, new FakeLogger(_log), RecipeMetrics.Shared, TimeProvider.System), new() { Naming = naming });

    private sealed class FirstPosition() : TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously), IProgress<int>
    {
        public void Report(int value) => TrySetResult(value);
    }
}
