using System.Text;
using System.Text.RegularExpressions;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract partial class LockContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/locks/contract";

    [Fact]
    public async Task A_free_lock_is_acquired_at_the_first_attempt()
    {
        await using IDistributedLockHandle? handle = await _one.CreateLock(Path).TryAcquireAsync();

        Assert.NotNull(handle);
        Assert.False(handle.HandleLostToken.IsCancellationRequested);
        Assert.True(handle.SafeFor > TimeSpan.Zero);
        Assert.True(await handle.ConfirmAsync());
    }

    [Fact]
    public async Task The_znode_of_a_holder_has_Curators_name_and_the_owners_identity()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path, new() { Identity = "here" }).AcquireAsync();

        Znode? znode = await _two.TryGetAsync(handle.HolderPath!.Value);

        Assert.NotNull(znode);
        Assert.Matches(CuratorName(), znode.Path.Name);
        Assert.Equal("here", Encoding.UTF8.GetString(znode.Data.Span));
        Assert.Equal(_one.Session.Id, znode.Stat.EphemeralOwner);
        Assert.Equal(znode.Stat.Czxid, handle.FencingToken);
    }

    [Fact]
    public async Task TryAcquire_on_a_held_lock_returns_null_and_leaves_no_znode()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();

        Assert.Null(await _two.CreateLock(Path).TryAcquireAsync());
        Assert.Null(await _two.CreateLock(Path).TryAcquireAsync(TimeSpan.FromMilliseconds(50)));

        await RecipeFixture.UntilChildrenAsync(_one, Path, 1);
    }

    [Fact]
    public async Task Acquiring_a_held_lock_times_out_and_leaves_no_znode()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();

        await Assert.ThrowsAsync<LockTimeoutException>(async () => await _two.CreateLock(Path).AcquireAsync(TimeSpan.FromMilliseconds(50)));

        await RecipeFixture.UntilChildrenAsync(_one, Path, 1);
    }

    [Fact]
    public async Task A_cancelled_wait_leaves_no_znode()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();
        using var cancel = new CancellationTokenSource();
        Task<IDistributedLockHandle> waiting = _two.CreateLock(Path).AcquireAsync(cancellationToken: cancel.Token).AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await RecipeFixture.UntilChildrenAsync(_one, Path, 1);
    }

    [Fact]
    public async Task Waiters_acquire_the_lock_in_arrival_order()
    {
        IDistributedLockHandle first = await _one.CreateLock(Path).AcquireAsync();
        var order = new List<int>();
        var waiters = new List<Task>();
        for (int i = 0; i < 4; i++)
        {
            int number = i;
            waiters.Add(WaitAsync(i % 2 == 0 ? _one : _two, number));
            await RecipeFixture.UntilChildrenAsync(_one, Path, i + 2);
        }

        await first.DisposeAsync();
        await Task.WhenAll(waiters).WaitAsync(Hang.Limit);

        Assert.Equal([0, 1, 2, 3], order);

        async Task WaitAsync(ICoordinationClient client, int number)
        {
            await using IDistributedLockHandle handle = await client.CreateLock(Path).AcquireAsync();
            order.Add(number);
        }
    }

    [Fact]
    public async Task Two_hundred_acquisitions_never_overlap_and_their_fencing_tokens_increase()
    {
        var tokens = new List<long>();
        int inside = 0;

        await Task.WhenAll(ContendAsync(_one), ContendAsync(_two), ContendAsync(_one), ContendAsync(_two)).WaitAsync(Hang.Limit * 2);

        Assert.Equal(200, tokens.Count);
        Assert.True(tokens.Zip(tokens.Skip(1)).All(static pair => pair.First < pair.Second), "Fencing tokens must increase.");
        await RecipeFixture.UntilChildrenAsync(_one, Path, 0);

        async Task ContendAsync(ICoordinationClient client)
        {
            for (int i = 0; i < 50; i++)
            {
                await using IDistributedLockHandle handle = await client.CreateLock(Path).AcquireAsync();
                Assert.Equal(1, Interlocked.Increment(ref inside));
                tokens.Add(handle.FencingToken);
                await Task.Yield();
                Interlocked.Decrement(ref inside);
            }
        }
    }

    [Fact]
    public async Task Session_expiry_cancels_HandleLostToken_and_the_next_waiter_acquires_the_lock()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();
        Task<IDistributedLockHandle> competitor = _two.CreateLock(Path).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_two, Path, 2);

        await Fixture.EndSessionAsync(_one);

        await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
        await using IDistributedLockHandle next = await competitor.WaitAsync(Hang.Limit);
        Assert.Equal(TimeSpan.Zero, handle.SafeFor);
        Assert.False(await handle.ConfirmAsync());
        Assert.True(next.FencingToken > handle.FencingToken);
        await Assert.ThrowsAsync<SessionLostException>(async () =>
            await _one.BeginTransaction().GuardedBy(handle).Create("/never").TryCommitAsync());
    }

    [Fact]
    public async Task A_waiter_whose_session_expires_rejoins_the_queue_and_acquires_the_lock()
    {
        IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();
        Task<IDistributedLockHandle> waiting = _two.CreateLock(Path).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);
        string before = (await RecipeFixture.ChildrenAsync(_one, Path)).Single(name => name != handle.HolderPath!.Value.Name);

        await Fixture.EndSessionAsync(_two);
        await RecipeFixture.UntilAsync(
            async () => await RecipeFixture.ChildrenAsync(_one, Path) is { Count: 2 } names && !names.Contains(before),
            "a new contender is queued");
        await handle.DisposeAsync();

        await using IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await next.ConfirmAsync());
    }

    [Fact]
    public async Task Deleting_the_holders_znode_cancels_HandleLostToken()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();

        await _two.DeleteAsync(handle.HolderPath!.Value);

        await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
        Assert.False(await handle.ConfirmAsync());
    }

    [Fact]
    public async Task A_transaction_guarded_by_a_lock_fails_after_the_holders_znode_is_deleted()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();

        TransactionOutcome held = await _one.BeginTransaction().GuardedBy(handle).Create("/guarded", "a"u8.ToArray()).TryCommitAsync();
        IZnodeTransaction late = _one.BeginTransaction().GuardedBy(handle).Set("/guarded", "b"u8.ToArray());
        await _two.DeleteAsync(handle.HolderPath!.Value);
        bool committed = await CommitsAsync(late);

        Assert.True(held.Committed);
        Assert.False(committed);
        Assert.Equal("a", Encoding.UTF8.GetString((await _two.TryGetAsync("/guarded"))!.Data.Span));

        // The same write commits without the lock ownership check, which proves that the check caused the failure.
        Assert.True(await CommitsAsync(_one.BeginTransaction().Set("/guarded", "b"u8.ToArray())));
        Assert.Equal("b", Encoding.UTF8.GetString((await _two.TryGetAsync("/guarded"))!.Data.Span));
    }

    [Fact]
    public async Task Children_that_are_not_contenders_do_not_block_the_lock()
    {
        foreach (string name in (string[])["!x", "x", "-y", "lock-", "lock-12", "lock-00000000x1"])
            await _two.CreateAsync($"{Path}/{name}", default, new() { CreateParents = true });

        await using IDistributedLockHandle? handle = await _one.CreateLock(Path).TryAcquireAsync();

        Assert.NotNull(handle);
        Assert.Single((await _one.CreateLock(Path).InspectAsync()).Contenders);
    }

    [Fact]
    public async Task A_contender_with_an_unknown_name_prefix_still_blocks_the_lock()
    {
        CreateOptions ephemeral = new() { Kind = CreateKind.EphemeralSequential, CreateParents = true };
        Znode foreign = await _two.CreateAsync($"{Path}/0123456789abcdef0123456789abcdeflock-", default, ephemeral);
        Task<IDistributedLockHandle> waiting = _one.CreateLock(Path).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        Assert.Equal(foreign.Path, (await _one.CreateLock(Path).InspectAsync()).Holder!.Path);
        await _two.DeleteAsync(foreign.Path);

        await using IDistributedLockHandle handle = await waiting.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Inspecting_shows_holder_and_waiters_in_order()
    {
        IDistributedLock first = _one.CreateLock(Path, new() { Identity = "first" });
        await using IDistributedLockHandle handle = await first.AcquireAsync();
        using var cancel = new CancellationTokenSource();
        Task waiting = _two.CreateLock(Path, new() { Identity = "second" }).AcquireAsync(cancellationToken: cancel.Token).AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        LockQueue queue = await first.InspectAsync();

        Assert.Equal("first", queue.Holder!.Identity);
        Assert.Equal(_one.Session.Id, queue.Holder.SessionId);
        Assert.Equal(handle.FencingToken, queue.Holder.FencingToken);
        LockContender waiter = Assert.Single(queue.Waiters);
        Assert.Equal(("second", 1), (waiter.Identity, waiter.Position));
        foreach (LockContender contender in queue.Contenders)
            Assert.Equal((await _one.ExistsAsync(contender.Path))!.Value.Ctime, contender.Since.ToUnixTimeMilliseconds());
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    [Fact]
    public async Task Disposing_a_handle_twice_releases_the_lock_once_and_its_properties_throw_afterwards()
    {
        IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();
        await handle.DisposeAsync();
        await using IDistributedLockHandle next = await _two.CreateLock(Path).AcquireAsync();

        await handle.DisposeAsync();
        handle.Dispose();

        Assert.Throws<ObjectDisposedException>(() => handle.FencingToken);
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
        Assert.False(await handle.ConfirmAsync());
        Assert.True(await next.ConfirmAsync());
        Assert.Single(await RecipeFixture.ChildrenAsync(_one, Path));
    }

    [Fact]
    public async Task Releasing_a_lock_does_not_cancel_HandleLostToken()
    {
        IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();
        CancellationToken lost = handle.HandleLostToken;

        await handle.DisposeAsync();
        await Fixture.EndSessionAsync(_one);
        await using IDistributedLockHandle next = await _one.CreateLock(Path).AcquireAsync();

        Assert.False(lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_waiter_is_notified_of_each_change_in_its_queue_position()
    {
        IDistributedLockHandle holder = await _one.CreateLock(Path).AcquireAsync();
        using var cancel = new CancellationTokenSource();
        Task canceledAcquire = _two.CreateLock(Path).AcquireAsync(cancellationToken: cancel.Token).AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);
        var received = new Positions();

        Task<IDistributedLockHandle> waiting = _two.CreateLock(Path).AcquireAsync(received, timeout: null, CancellationToken.None).AsTask();
        await received.UntilAsync(2);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceledAcquire);
        await received.UntilAsync(1);
        await holder.DisposeAsync();

        await using IDistributedLockHandle handle = await waiting.WaitAsync(Hang.Limit);
        Assert.Equal([2, 1], received.WhileWaiting);
    }

    [Fact]
    public async Task A_release_request_notifies_the_holder_without_revoking_the_lock()
    {
        IDistributedLock mine = _one.CreateLock(Path, new() { Identity = "holder" });
        Assert.False(await mine.RequestReleaseAsync());
        await using IDistributedLockHandle early = await mine.AcquireAsync();
        CancellationToken asked = early.ReleaseRequestedToken;

        Assert.True(await _two.CreateLock(Path).RequestReleaseAsync());

        await RecipeFixture.UntilCancelledAsync(asked);
        Assert.True(await early.ConfirmAsync());
        Assert.False(early.HandleLostToken.IsCancellationRequested);
        await RecipeFixture.UntilAsync(async () => (await mine.InspectAsync()).Holder?.Identity == "holder", "the holder shows its identity again");
    }

    [Fact]
    public async Task A_release_request_made_before_ReleaseRequestedToken_is_first_read_still_cancels_it()
    {
        await using IDistributedLockHandle handle = await _one.CreateLock(Path).AcquireAsync();
        await _two.SetAsync(handle.HolderPath!.Value, "__REVOKE__"u8.ToArray());

        await RecipeFixture.UntilCancelledAsync(handle.ReleaseRequestedToken);
    }

    /// <summary>
    /// Returns whether the transaction commits. A transaction that checks ownership of a lost lock either fails on the server, or throws if
    /// the client already knows of the loss.
    /// </summary>
    private static async Task<bool> CommitsAsync(IZnodeTransaction transaction)
    {
        try
        {
            return (await transaction.TryCommitAsync()).Committed;
        }
        catch (SessionLostException)
        {
            return false;
        }
    }

    [GeneratedRegex("^_c_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}-lock-[0-9]{10}$", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex CuratorName();
}

public sealed class LockInMemoryTests() : LockContract(new FakeFixture());
