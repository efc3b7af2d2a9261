using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract class ReaderWriterContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/locks/rw";

    [Fact]
    public async Task Readers_share_the_lock_and_a_writer_does_not()
    {
        await using IDistributedLockHandle first = await _one.CreateReaderWriterLock(Path).AcquireReadLockAsync();
        await using IDistributedLockHandle? second = await _two.CreateReaderWriterLock(Path).TryAcquireReadLockAsync();

        Assert.NotNull(second);
        Assert.Null(await _two.CreateReaderWriterLock(Path).TryAcquireWriteLockAsync());
        Assert.Matches("^_c_[0-9a-f-]{36}-__READ__[0-9]{10}$", first.HolderPath!.Value.Name);
        await first.DisposeAsync();
        await second.DisposeAsync();
        await using IDistributedWriteLockHandle? writer = await _two.CreateReaderWriterLock(Path).TryAcquireWriteLockAsync();
        Assert.Matches("^_c_[0-9a-f-]{36}-__WRIT__[0-9]{10}$", writer!.HolderPath!.Value.Name);
        Assert.Null(await _one.CreateReaderWriterLock(Path).TryAcquireReadLockAsync());
        await Assert.ThrowsAsync<LockTimeoutException>(
            async () => await _one.CreateReaderWriterLock(Path).AcquireWriteLockAsync(TimeSpan.FromMilliseconds(30)));
        await RecipeFixture.UntilChildrenAsync(_one, Path, 1);
    }

    [Fact]
    public async Task A_new_reader_queues_after_a_waiting_writer()
    {
        IDistributedLockHandle reader = await _one.CreateReaderWriterLock(Path).AcquireReadLockAsync();
        Task<IDistributedWriteLockHandle> writer = _two.CreateReaderWriterLock(Path).AcquireWriteLockAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        Assert.Null(await _one.CreateReaderWriterLock(Path).TryAcquireReadLockAsync());
        Task<IDistributedLockHandle> late = _one.CreateReaderWriterLock(Path).AcquireReadLockAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 3);
        LockQueue queue = await _one.CreateReaderWriterLock(Path).InspectAsync();
        await reader.DisposeAsync();

        IDistributedWriteLockHandle writing = await writer.WaitAsync(Hang.Limit);
        Assert.False(late.IsCompleted);
        await writing.DisposeAsync();
        await using IDistributedLockHandle reading = await late.WaitAsync(Hang.Limit);
        Assert.Equal(
            [(LockMode.Shared, true), (LockMode.Exclusive, false), (LockMode.Shared, false)],
            queue.Contenders.Select(static c => (c.Mode, c.IsHolder)));
    }

    [Fact]
    public async Task Downgrading_a_write_lock_does_not_admit_a_waiting_writer()
    {
        IDistributedWriteLockHandle writing = await _one.CreateReaderWriterLock(Path).AcquireWriteLockAsync();
        long token = writing.FencingToken;
        Task<IDistributedWriteLockHandle> competitor = _two.CreateReaderWriterLock(Path).AcquireWriteLockAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        await using IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();

        Assert.True(await reading.ConfirmAsync());
        Assert.Equal(token, reading.FencingToken);
        Assert.EndsWith("__READ__0000000000", reading.HolderPath!.Value.Name, StringComparison.Ordinal);
        Assert.Throws<ObjectDisposedException>(() => writing.FencingToken);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await writing.DowngradeToReadLockAsync());
        LockQueue queue = await _two.CreateReaderWriterLock(Path).InspectAsync();
        Assert.Equal([(LockMode.Shared, true), (LockMode.Exclusive, false)], queue.Contenders.Select(static c => (c.Mode, c.IsHolder)));
        Assert.False(competitor.IsCompleted);
        await writing.DisposeAsync();
        Assert.True(await reading.ConfirmAsync());
        await reading.DisposeAsync();
        await using IDistributedWriteLockHandle next = await competitor.WaitAsync(Hang.Limit);
        Assert.True(next.FencingToken > token);
    }

    [Fact]
    public async Task A_downgrade_admits_waiting_readers()
    {
        IDistributedWriteLockHandle writing = await _one.CreateReaderWriterLock(Path).AcquireWriteLockAsync();
        Task<IDistributedLockHandle> waiting = _two.CreateReaderWriterLock(Path).AcquireReadLockAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);

        await using IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();

        await using IDistributedLockHandle other = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await reading.ConfirmAsync());
    }

    [Fact]
    public async Task A_pending_release_request_survives_a_downgrade()
    {
        IDistributedReaderWriterLock mine = _one.CreateReaderWriterLock(Path, new() { Identity = "holder" });
        IDistributedWriteLockHandle writing = await mine.AcquireWriteLockAsync();
        Assert.True(await _two.CreateReaderWriterLock(Path).RequestReleaseAsync());

        await using IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();

        await RecipeFixture.UntilCancelledAsync(reading.ReleaseRequestedToken);
        await RecipeFixture.UntilAsync(async () => (await mine.InspectAsync()).Holder?.Identity == "holder", "the reader shows its identity");
    }

    [Fact]
    public async Task Downgrading_a_lost_write_lock_fails()
    {
        IDistributedWriteLockHandle writing = await _one.CreateReaderWriterLock(Path).AcquireWriteLockAsync();
        await _two.DeleteAsync(writing.HolderPath!.Value);

        await Assert.ThrowsAsync<SessionLostException>(async () => await writing.DowngradeToReadLockAsync());

        await RecipeFixture.UntilCancelledAsync(writing.HandleLostToken);
        await RecipeFixture.UntilChildrenAsync(_one, Path, 0);
    }

    [Fact]
    public async Task Concurrent_readers_never_overlap_with_a_writer()
    {
        int readers = 0;
        int writers = 0;
        Task contention;

        // Start with two readers holding the lock, so that readers are guaranteed to overlap at least once.
        await using (await _one.CreateReaderWriterLock(Path).AcquireReadLockAsync(Hang.Limit))
        await using (await _two.CreateReaderWriterLock(Path).AcquireReadLockAsync(Hang.Limit))
        {
            readers = 2;
            contention = Task.WhenAll(Enumerable.Range(0, 8).Select(ContendAsync));
            Interlocked.Add(ref readers, -2);
        }

        await contention.WaitAsync(Hang.Limit * 2);
        await RecipeFixture.UntilChildrenAsync(_one, Path, 0);

        async Task ContendAsync(int number)
        {
            IDistributedReaderWriterLock shared = (number % 2 == 0 ? _one : _two).CreateReaderWriterLock(Path);
            for (int iteration = 0; iteration < 15; iteration++)
            {
                if (number < 2)
                {
                    await using IDistributedLockHandle writing = await shared.AcquireWriteLockAsync();
                    Assert.Equal((1, 0), (Interlocked.Increment(ref writers), Volatile.Read(ref readers)));
                    await Task.Yield();
                    Interlocked.Decrement(ref writers);
                    continue;
                }

                await using IDistributedLockHandle reading = await shared.AcquireReadLockAsync();
                Interlocked.Increment(ref readers);
                Assert.Equal(0, Volatile.Read(ref writers));
                await Task.Delay(1);
                Interlocked.Decrement(ref readers);
            }
        }
    }
}

public sealed class ReaderWriterInMemoryTests() : ReaderWriterContract(new FakeFixture());

public sealed class ReaderWriterOnEmbeddedServerTests() : ReaderWriterContract(new EmbeddedFixture());

public sealed class ReaderWriterWithStandardRequestsTests() : ReaderWriterContract(new EmbeddedFixture(isStandard: true));
