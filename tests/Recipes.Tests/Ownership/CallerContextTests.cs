using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Recipes never depend on the caller's synchronization context, so they work even if that context is blocked.</summary>
public sealed class CallerContextTests : IAsyncDisposable
{
    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_blocked_synchronization_context_does_not_stop_a_recipe()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedLock distributedLock = client.CreateLock("/locks/context");
        ILeaderLatch latch = client.CreateLeaderLatch("/leaders/context");
        IServiceDirectory directory = client.CreateServiceDirectory();

        IDistributedLockHandle handle = await OnBlockedContext(() => distributedLock.AcquireAsync().AsTask());
        Assert.True(await OnBlockedContext(() => handle.ConfirmAsync().AsTask()));
        Assert.Single((await OnBlockedContext(() => distributedLock.InspectAsync().AsTask())).Contenders);
        LeaderTerm term = await OnBlockedContext(() => latch.WaitForLeadershipAsync().AsTask());
        Assert.Empty(await OnBlockedContext(() => directory.GetInstancesAsync("none").AsTask()));

        await OnBlockedContext(() => DoneAsync(handle.DisposeAsync()));
        await OnBlockedContext(() => DoneAsync(term.DisposeAsync()));
        await using IAsyncEnumerator<LeaderTerm> terms = latch.TermsAsync().GetAsyncEnumerator();
        Assert.True(await OnBlockedContext(() => terms.MoveNextAsync().AsTask()));
        Assert.True(await OnBlockedContext(() => terms.MoveNextAsync().AsTask()));
        await OnBlockedContext(() => DoneAsync(latch.DisposeAsync()));
    }

    [Fact]
    public async Task A_blocked_context_does_not_stop_reader_writer_locks_semaphores_or_composite_locks()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedReaderWriterLock shared = client.CreateReaderWriterLock("/locks/shared");
        IDistributedSemaphore semaphore = client.CreateSemaphore("/locks/semaphore", 1);
        IDistributedCompositeLock composite = client.CreateCompositeLock(["/locks/a", "/locks/b"]);

        IDistributedWriteLockHandle writing = await OnBlockedContext(() => shared.AcquireWriteLockAsync().AsTask());
        IDistributedLockHandle reading = await OnBlockedContext(() => writing.DowngradeToReadLockAsync().AsTask());
        Assert.True(await OnBlockedContext(() => shared.RequestReleaseAsync().AsTask()));
        IDistributedSemaphoreHandle lease = await OnBlockedContext(() => semaphore.AcquireAsync().AsTask());
        Assert.Null(await OnBlockedContext(() => semaphore.TryAcquireAsync().AsTask()));
        Assert.Single((await OnBlockedContext(() => semaphore.InspectAsync().AsTask())).Contenders);
        IDistributedCompositeLockHandle all = await OnBlockedContext(() => composite.AcquireAsync().AsTask());
        Assert.True(await OnBlockedContext(() => all.ConfirmAsync().AsTask()));

        foreach (IAsyncDisposable handle in (IAsyncDisposable[])[reading, lease, all])
            await OnBlockedContext(() => DoneAsync(handle.DisposeAsync()));
        Assert.Empty(_fixture.Tree.Ephemerals());
    }

    private static Task<bool> DoneAsync(ValueTask task) => task.AsTask().ContinueWith(static t => t.IsCompletedSuccessfully, TaskScheduler.Default);

    /// <summary>Starts a call on a thread whose synchronization context discards every posted callback.</summary>
    private static async Task<T> OnBlockedContext<T>(Func<Task<T>> call)
    {
        var started = new TaskCompletionSource<Task<T>>(TaskCreationOptions.RunContinuationsAsynchronously);
        var thread = new Thread(() =>
        {
            SynchronizationContext.SetSynchronizationContext(new BlockedContext());
            started.SetResult(call());
        });
        thread.Start();
        Task<T> task = await started.Task;
        return await task.WaitAsync(Hang.Limit);
    }
}
