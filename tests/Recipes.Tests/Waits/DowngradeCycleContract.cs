using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A downgraded reader has a znode of its own, whose zxid Apache ZooKeeper leaves out of the transaction's reply.</summary>
public abstract class DowngradeCycleContract
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cycle_through_a_downgraded_lock_is_named(bool isCycle)
    {
        (IAsyncDisposable? server, string connectionString) = await StartAsync();
        await using IAsyncDisposable? stop = server;
        await using CoordinationClient first = CreateClient(connectionString), second = CreateClient(connectionString);
        var clock = new ObservedTimeProvider();
        IDistributedLockProvider one = LocksOf(first), two = LocksOf(second);
        TaskCompletionSource holds = new(), proceed = new();
        Task writer = WriteAsync();
        await holds.Task.WaitAsync(Hang.Limit);

        IDistributedWriteLockHandle writing = await one.CreateReaderWriterLock("a").AcquireWriteLockAsync();
        await using IDistributedLockHandle reading = await writing.DowngradeToReadLockAsync();
        Task<IDistributedLockHandle> waiting = one.CreateLock("b").AcquireAsync().AsTask();
        await RecipeFixture.UntilAsync(async () => (await two.CreateLock("b").InspectAsync()).Waiters.Any(static w => w.HeldLocks is not null), "the reader waits");
        proceed.SetResult();
        await clock.AdvanceToTimerAsync(Timeout);

        LockTimeoutException timeout = await Assert.ThrowsAsync<LockTimeoutException>(() => writer.WaitAsync(Hang.Limit));
        Assert.Equal(isCycle, timeout.Message.Contains("holds /locks/a and waits for /locks/b", StringComparison.Ordinal));
        await (await waiting.WaitAsync(Hang.Limit)).DisposeAsync();

        IDistributedLockProvider LocksOf(ICoordinationClient client) =>
            new DistributedLockProvider(new(client, new FakeLogger(), RecipeMetrics.Shared, clock), new());

        async Task HoldElsewhereAsync() => await one.CreateReaderWriterLock("c").AcquireReadLockAsync();

        async Task WriteAsync()
        {
            await HoldElsewhereAsync();
            await using IDistributedLockHandle held = await two.CreateLock("b").AcquireAsync();
            holds.SetResult();
            await proceed.Task;
            await using IDistributedWriteLockHandle never = await two.CreateReaderWriterLock(isCycle ? "a" : "c").AcquireWriteLockAsync(Timeout);
        }
    }

    protected abstract Task<(IAsyncDisposable? Server, string ConnectionString)> StartAsync();

    protected abstract CoordinationClient CreateClient(string connectionString);
}

public sealed class DowngradeCycleOnEmbeddedServerTests : DowngradeCycleContract
{
    protected override async Task<(IAsyncDisposable? Server, string ConnectionString)> StartAsync()
    {
        EmbeddedServer server = await FrozenTime.StartServerAsync();
        return (server, server.ConnectionString);
    }

    protected override CoordinationClient CreateClient(string connectionString) => FrozenTime.CreateClient(connectionString);
}
