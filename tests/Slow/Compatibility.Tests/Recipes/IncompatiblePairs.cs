using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Pairs of recipes that must not share a path, each with a demonstration of the failure. docs/reference/compatibility.md lists the same pairs with
/// alternatives.
/// </summary>
internal static class IncompatiblePairs
{
    /// <summary>
    /// One demonstration per row of the documented table, each on its own znode path. Peer 0 is Curator and peer 1 is kazoo.
    /// </summary>
    public static IReadOnlyDictionary<string, Func<MixedRecipeFixture, string, Task>> All { get; } =
        new Dictionary<string, Func<MixedRecipeFixture, string, Task>>(StringComparer.Ordinal)
        {
            ["kazoo's `Lock`; our lock or Curator's"] = static async (fixture, path) =>
            {
                await using IDistributedLockHandle held = await fixture.Client.CreateLock(path).AcquireAsync();
                Assert.Equal("True", await fixture[1].SendCommandAsync($"lock-try {path}"));
                Assert.True(await held.ConfirmAsync());
            },
            ["ZooKeeper's own `WriteLock`, also that of ZooKeeperNetEx; Curator's lock"] = static async (fixture, path) =>
            {
                Assert.Equal("true", await fixture[0].SendCommandAsync($"write-lock-try {path}"));
                Assert.Null(await fixture.Client.CreateLock(path).TryAcquireAsync());
                Assert.Equal("true", await fixture[0].SendCommandAsync($"mutex-try {path}"));
            },
            ["our lock with `ContenderNaming.Kazoo`; Curator's"] = static async (fixture, path) =>
            {
                await using IDistributedLockHandle held = await fixture.Client.CreateLock(path, new() { Naming = ContenderNaming.Kazoo }).AcquireAsync();
                Assert.Equal("true", await fixture[0].SendCommandAsync($"mutex-try {path}"));
                Assert.True(await held.ConfirmAsync());
            },
            ["our reader-writer lock with `ContenderNaming.Kazoo`; kazoo's `ReadLock`"] = WaitForEachOtherAsync,
            ["kazoo's `Semaphore`; our semaphore or Curator's"] = static async (fixture, path) =>
            {
                await using (await fixture.Client.CreateSemaphore(path, 1).AcquireAsync())
                {
                    // Even after the release, kazoo counts the semaphore's two parent znodes as holders.
                }

                Assert.Equal("False", await fixture[1].SendCommandAsync($"semaphore-try {path}"));
            },
            ["kazoo's `Election`; our latch or Curator's"] = static async (fixture, path) =>
            {
                await using ILeaderLatch latch = fixture.Client.CreateLeaderLatch(path);
                await using LeaderTerm term = await latch.WaitForLeadershipAsync();
                Assert.Equal("led", await fixture[1].SendCommandAsync($"election-run {path}"));
                Assert.True(await term.ConfirmAsync());
            },
            ["our latch; Curator's selector"] = static async (fixture, path) =>
            {
                await using ILeaderLatch latch = fixture.Client.CreateLeaderLatch(path);
                await using LeaderTerm term = await latch.WaitForLeadershipAsync();

                // A LeaderSelector leads while it holds this mutex.
                Assert.Equal("true", await fixture[0].SendCommandAsync($"mutex-try {path}"));
                Assert.True(await term.ConfirmAsync());
            },
            ["Curator 5.4's writer that goes on as a reader; any writer"] = WriteBesideReaderAsync,
            ["kazoo's `Counter` with `support_curator`, created first; Curator's `SharedCount`"] = static async (fixture, path) =>
            {
                Assert.Equal("0", await fixture[1].SendCommandAsync($"count-look {path}"));
                Assert.Contains("Exception", await fixture[0].SendCommandAsync($"count-add {path} 1"), StringComparison.Ordinal);
                Assert.Equal(0, await fixture.Client.CreateCounter(path, CounterLayout.Int32).GetAsync());
            },
            ["kazoo's `Counter` without `support_curator`; any other counter"] = static async (fixture, path) =>
            {
                Assert.Equal("7", await fixture[1].SendCommandAsync($"text-add {path} 7"));
                await Assert.ThrowsAsync<UnreadableValueException>(async () => await fixture.Client.CreateCounter(path, CounterLayout.Int32).GetAsync());
            },
            ["a count of four bytes; one of eight"] = static async (fixture, path) =>
            {
                await fixture.Client.CreateCounter(path, CounterLayout.Int32).SetAsync(7);
                await Assert.ThrowsAsync<UnreadableValueException>(async () => await fixture.Client.CreateCounter(path).GetAsync());
                Assert.Contains("Exception", await fixture[0].SendCommandAsync($"long-add {path} 1"), StringComparison.Ordinal);
            },
            ["kazoo's `Party`; our group or Curator's `GroupMember`"] = static async (fixture, path) =>
            {
                await using IPersistentNode member = fixture.Client.CreateGroup(path).Join("dotnet");
                await member.WaitUntilPresentAsync();
                Assert.Equal("kazoo", await fixture[1].SendCommandAsync($"party-join {path}"));
                Assert.Equal(2, (await fixture.Client.CreateGroup(path).GetMembersAsync()).Count);
            },
            ["kazoo's `Queue` and `LockingQueue`; our queues or Curator's"] = static async (fixture, path) =>
            {
                await fixture[1].SendCommandAsync($"queue-put {path} job");
                Assert.Equal(0, await fixture.Client.CreateQueue(path).CountAsync());
            },
            ["a Curator queue built without `lockPath`; our consumers"] = TakeClaimedItemAsync,
        };

    private static async Task WaitForEachOtherAsync(MixedRecipeFixture fixture, string path)
    {
        IDistributedReaderWriterLock shared = fixture.Client.CreateReaderWriterLock(path, new() { Naming = ContenderNaming.Kazoo });
        await using IDistributedWriteLockHandle first = await shared.AcquireWriteLockAsync(Hang.Limit);
        Task<string> reads = fixture[1].SendCommandAsync($"read-among {path}");
        await fixture.Client.WaitForChildrenAsync(path, static names => names?.Count == 2);
        using CancellationTokenSource enough = new();
        Task<IDistributedWriteLockHandle?> second = shared.TryAcquireWriteLockAsync(Timeout.InfiniteTimeSpan, enough.Token).AsTask();
        await fixture.Client.WaitForChildrenAsync(path, static names => names?.Count == 3);
        await first.DisposeAsync();

        // No client holds the lock, yet the writer keeps waiting. The reader gets the lock only after the writer's wait is canceled.
        enough.CancelAfter(TimeSpan.FromSeconds(3));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
        Assert.Equal("1", await reads);
    }

    private static async Task WriteBesideReaderAsync(MixedRecipeFixture fixture, string path)
    {
        Task<string> reads = fixture[0].SendCommandAsync($"write-then-read {path}");
        await fixture[0].ExpectTextAsync("writes");

        // Curator's reader is queued after this writer, but acquires the read lock anyway.
        await using IDistributedWriteLockHandle writes = await fixture.Client.CreateReaderWriterLock(path).AcquireWriteLockAsync(Hang.Limit);
        Assert.Equal("reads", await reads);
        Assert.True(await writes.ConfirmAsync());
    }

    private static async Task TakeClaimedItemAsync(MixedRecipeFixture fixture, string path)
    {
        using var limit = new CancellationTokenSource(Hang.Limit);
        IDistributedQueue queue = fixture.Client.CreateQueue(path);
        await queue.PutAsync("job"u8.ToArray(), cancellationToken: limit.Token);
        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync(limit.Token).GetAsyncEnumerator(limit.Token);
        Assert.True(await items.MoveNextAsync());

        Assert.Equal("started", await fixture[0].SendCommandAsync($"queue-take-unlocked {path}"));
        await fixture[0].ExpectTextAsync("took job");
        Assert.False(await items.Current.CompleteAsync(limit.Token));
    }
}
