using Coordination.Testing;
using Medallion.Threading;

namespace Coordination.Integrations.Tests.Locks;

/// <summary>
/// Tests the behavior that users of DistributedLock rely on. The slow suite also runs them against DistributedLock.Redis, to confirm that
/// they describe that library's real behavior.
/// </summary>
public abstract class ProviderContract<TProvider>
    where TProvider : class, IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(5);

    public static TheoryData<PrimitiveKind> Kinds => [.. Enum.GetValues<PrimitiveKind>()];

    protected abstract TProvider First { get; }

    /// <summary>A provider with its own connection, as in another process.</summary>
    protected abstract TProvider Second { get; }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task While_another_client_holds_the_lock_TryAcquire_returns_null_and_Acquire_times_out(PrimitiveKind kind)
    {
        await using IDistributedSynchronizationHandle held = await Primitive.Excluding(First, kind, "a").AcquireAsync(null, Cancellation);
        var other = Primitive.Of(Second, kind, "a");

        Assert.Null(other.TryAcquire(default, Cancellation));
        Assert.Null(await other.TryAcquireAsync(default, Cancellation));
        Assert.Null(other.TryAcquire(Brief, Cancellation));
        Assert.Null(await other.TryAcquireAsync(Brief, Cancellation));
        Assert.Throws<TimeoutException>(() => other.Acquire(TimeSpan.Zero, Cancellation));
        await Assert.ThrowsAsync<TimeoutException>(async () => await other.AcquireAsync(Brief, Cancellation));
    }

    [Fact]
    public async Task By_default_TryAcquire_does_not_wait_and_a_lock_is_not_reentrant()
    {
        IDistributedLock mutex = First.CreateLock("a");
        using IDistributedSynchronizationHandle held = mutex.Acquire();

        Assert.Null(mutex.TryAcquire());
        Assert.Null(await mutex.TryAcquireAsync());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Without_a_timeout_Acquire_waits_for_the_release(PrimitiveKind kind)
    {
        IDistributedSynchronizationHandle held = await Primitive.Excluding(First, kind, "a").AcquireAsync(null, Cancellation);
        var other = Primitive.Of(Second, kind, "a");
        Task<IDistributedSynchronizationHandle> waiting = other.AcquireAsync(null, Cancellation).AsTask();
        Assert.Null(await other.TryAcquireAsync(Brief, Cancellation));
        Assert.False(waiting.IsCompleted);

        await held.DisposeAsync();

        await using IDistributedSynchronizationHandle next = await waiting.WaitAsync(Hang.Limit, Cancellation);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Disposing_a_handle_again_does_not_release_the_lock_of_the_next_holder(PrimitiveKind kind)
    {
        var primitive = Primitive.Of(First, kind, "a");
        IDistributedSynchronizationHandle first = primitive.Acquire(null, Cancellation);
        first.Dispose();
        using IDistributedSynchronizationHandle? second = primitive.TryAcquire(default, Cancellation);
        Assert.NotNull(second);

        first.Dispose();
        await first.DisposeAsync();

        Assert.Null(Primitive.Excluding(Second, kind, "a").TryAcquire(default, Cancellation));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Releasing_does_not_cancel_HandleLostToken_and_reading_it_afterwards_throws(PrimitiveKind kind)
    {
        IDistributedSynchronizationHandle handle = await Primitive.Of(First, kind, "a").AcquireAsync(null, Cancellation);
        CancellationToken lost = handle.HandleLostToken;
        Assert.True(lost.CanBeCanceled);

        await handle.DisposeAsync();

        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Losing_ownership_cancels_HandleLostToken(PrimitiveKind kind)
    {
        await using IDistributedSynchronizationHandle handle = await Primitive.Of(First, kind, "a").AcquireAsync(null, Cancellation);
        CancellationToken lost = handle.HandleLostToken;

        await RevokeFirstAsync();

        await Eventually.HoldsAsync(() => lost.IsCancellationRequested, static () => "the token is not canceled");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Cancellation_ends_a_wait_and_leaves_nothing_held(PrimitiveKind kind)
    {
        var blocker = Primitive.Excluding(First, kind, "a");
        IDistributedSynchronizationHandle held = await blocker.AcquireAsync(null, Cancellation);
        var other = Primitive.Of(Second, kind, "a");
        using var source = new CancellationTokenSource();
        Task waiting = other.AcquireAsync(null, source.Token).AsTask();
        Assert.Null(await other.TryAcquireAsync(default, Cancellation));

        await source.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.WaitAsync(Hang.Limit, Cancellation));
        Assert.True(waiting.IsCanceled);
        await held.DisposeAsync();
        await using IDistributedSynchronizationHandle again = await blocker.AcquireAsync(Hang.Limit, Cancellation);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Acquiring_with_a_canceled_token_throws_even_if_the_lock_is_free(PrimitiveKind kind)
    {
        var primitive = Primitive.Of(First, kind, "a");
        var canceled = new CancellationToken(canceled: true);

        Task[] tasks = [primitive.AcquireAsync(null, canceled).AsTask(), primitive.TryAcquireAsync(default, canceled).AsTask()];

        foreach (Task task in tasks)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => task);
        Assert.ThrowsAny<OperationCanceledException>(() => primitive.Acquire(null, canceled));
        Assert.ThrowsAny<OperationCanceledException>(() => primitive.TryAcquire(default, canceled));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void An_invalid_argument_is_rejected_before_a_task_is_returned(PrimitiveKind kind)
    {
        var primitive = Primitive.Of(First, kind, "a");
        foreach (TimeSpan timeout in (TimeSpan[])[TimeSpan.FromSeconds(-2), TimeSpan.FromMilliseconds(int.MaxValue + 1L)])
        {
            Assert.Throws<ArgumentOutOfRangeException>(() => primitive.Acquire(timeout, Cancellation));
            Assert.Throws<ArgumentOutOfRangeException>(() => primitive.TryAcquire(timeout, Cancellation));
            Assert.Throws<ArgumentOutOfRangeException>(() => primitive.AcquireAsync(timeout, Cancellation).AsTask().Status);
            Assert.Throws<ArgumentOutOfRangeException>(() => primitive.TryAcquireAsync(timeout, Cancellation).AsTask().Status);
        }

        Assert.Throws<ArgumentNullException>(() => Primitive.Of(First, kind, null!));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Synchronous_methods_do_not_depend_on_the_callers_SynchronizationContext_or_scheduler(PrimitiveKind kind)
    {
        var primitive = Primitive.Of(First, kind, "a");
        TaskScheduler exclusive = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

        await Task.Factory.StartNew(UseInBlockedContext, Cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default).WaitAsync(Hang.Limit, Cancellation);
        await Task.Factory.StartNew(Use, Cancellation, TaskCreationOptions.None, exclusive).WaitAsync(Hang.Limit, Cancellation);

        void UseInBlockedContext()
        {
            SynchronizationContext.SetSynchronizationContext(new BlockedContext());
            Use();
        }

        void Use()
        {
            primitive.Acquire(null, default).Dispose();
            using IDistributedSynchronizationHandle? handle = primitive.TryAcquire(Hang.Limit, default);
            Assert.NotNull(handle);
            Assert.Throws<TimeoutException>(() => Primitive.Excluding(First, kind, "a").Acquire(Brief, default));
        }
    }

    [Theory]
    [InlineData(PrimitiveKind.Lock)]
    [InlineData(PrimitiveKind.WriteLock)]
    [InlineData(PrimitiveKind.Semaphore)]
    public async Task Any_string_is_a_valid_lock_name_and_distinct_names_do_not_conflict(PrimitiveKind kind)
    {
        string[] names =
        [
            "", " ", "/", "//", "a", "A", "/a", "a/", "a/b", "a//b", @"a\b", ".", "..", "../a", "%", "%2E", "\0", "\n", "\u0085", "zookeeper",
            "\u00e9", "e\u0301", "\U0001F512", "\uFFFD", "a/lock-0000000007", new string('/', 5_000), new string('x', 1_100_000),
            new string('x', 1_100_000) + "y",
        ];
        List<IDistributedSynchronizationHandle> handles = [];

        foreach (string name in names)
        {
            var primitive = Primitive.Of(First, kind, name);
            Assert.Equal(name, primitive.Name);
            handles.Add(await primitive.AcquireAsync(TimeSpan.Zero, Cancellation));
        }

        Assert.All(
            await Task.WhenAll(names.Select(name => Primitive.Of(Second, kind, name).TryAcquireAsync(default, Cancellation).AsTask())),
            Assert.Null);
        await Task.WhenAll(handles.Select(static handle => handle.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task Readers_share_the_lock_until_a_writer_waits()
    {
        IDistributedSynchronizationHandle first = await First.AcquireReadLockAsync("a", TimeSpan.Zero, Cancellation);
        IDistributedSynchronizationHandle second = await Second.AcquireReadLockAsync("a", TimeSpan.Zero, Cancellation);

        Task<IDistributedSynchronizationHandle> writer = Second.AcquireWriteLockAsync("a", null, Cancellation).AsTask();

        await Eventually.HoldsAsync(ReaderIsRejectedAsync, static () => "new readers overtake the writer");
        await first.DisposeAsync();
        Assert.False(writer.IsCompleted);
        await second.DisposeAsync();
        await using IDistributedSynchronizationHandle writing = await writer.WaitAsync(Hang.Limit, Cancellation);

        async Task<bool> ReaderIsRejectedAsync()
        {
            await using IDistributedSynchronizationHandle? reader = await First.TryAcquireReadLockAsync("a", default, Cancellation);
            return reader is null;
        }
    }

    [Fact]
    public async Task A_semaphore_admits_its_maximum_count()
    {
        IDistributedSemaphore semaphore = First.CreateSemaphore("a", 2);
        await using IDistributedSynchronizationHandle first = await semaphore.AcquireAsync(TimeSpan.Zero, Cancellation);
        await using IDistributedSynchronizationHandle second = await Second.AcquireSemaphoreAsync("a", 2, TimeSpan.Zero, Cancellation);

        Assert.Null(await semaphore.TryAcquireAsync(default, Cancellation));
        Assert.Equal(2, semaphore.MaxCount);
        Assert.Throws<ArgumentOutOfRangeException>(() => First.CreateSemaphore("a", 0));
    }

    [Fact]
    public async Task AcquireAllLocks_acquires_either_all_locks_or_none()
    {
        using (First.AcquireAllLocks(["b", "c"], null, Cancellation))
        {
            Assert.Null(await Second.TryAcquireAllLocksAsync(["a", "b"], default, Cancellation));
            await First.AcquireLock("a", TimeSpan.Zero, Cancellation).DisposeAsync();
        }

        await using IDistributedSynchronizationHandle all = await Second.AcquireAllLocksAsync(["a", "b", "c"], TimeSpan.Zero, Cancellation);
    }

    /// <summary>Makes the server revoke all locks that <see cref="First"/> holds.</summary>
    protected abstract Task RevokeFirstAsync();
}
