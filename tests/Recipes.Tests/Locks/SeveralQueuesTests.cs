using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Semaphores and composite locks wait in several queues in turn. They must survive an outage after passing the first queue.
/// </summary>
public sealed class SeveralQueuesTests : IAsyncDisposable
{
    private const string Path = "/locks/semaphore";
    private const string First = "/locks/a";
    private const string Second = "/locks/b";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    /// <summary>The waiter's session expires, which also releases the internal lock that orders the semaphore's waiters.</summary>
    [Fact]
    public async Task The_first_waiter_reacquires_the_semaphores_internal_lock_after_an_outage()
    {
        FakeClient holder = _fixture.NewClient();
        FakeClient client = _fixture.NewClient();
        IDistributedSemaphoreHandle held = await holder.CreateSemaphore(Path, 1).AcquireAsync();
        Task<IDistributedSemaphoreHandle> waiting = client.CreateSemaphore(Path, 1).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(holder, $"{Path}/leases", 2);
        Task refused = RefuseNextCreate(client, $"{Path}/locks");

        client.ExpireSession();
        await Task.WhenAny(refused, waiting).WaitAsync(Hang.Limit);
        await held.DisposeAsync();

        await using IDistributedSemaphoreHandle lease = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await lease.ConfirmAsync());
    }

    [Fact]
    public async Task Semaphore_retries_lease_creation_after_an_outage()
    {
        FakeClient client = _fixture.NewClient();
        Task refused = RefuseNextCreate(client, $"{Path}/leases");

        await using IDistributedSemaphoreHandle lease = await client.CreateSemaphore(Path, 1).AcquireAsync(Hang.Limit);

        Assert.True(refused.IsCompleted);
    }

    /// <summary>The session expires while the caller waits for the second lock, so the first lock is lost.</summary>
    [Fact]
    public async Task A_composite_lock_reacquires_its_first_lock_after_an_outage()
    {
        FakeClient holder = _fixture.NewClient();
        FakeClient client = _fixture.NewClient();
        IDistributedLockHandle held = await holder.CreateLock(Second).AcquireAsync();
        Task<IDistributedCompositeLockHandle> waiting = client.CreateCompositeLock([First, Second]).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(holder, Second, 2);
        Task refused = RefuseNextCreate(client, First);

        client.ExpireSession();
        await held.DisposeAsync();

        await using IDistributedCompositeLockHandle both = await waiting.WaitAsync(Hang.Limit);
        Assert.True(refused.IsCompleted);
        Assert.True(await both.ConfirmAsync());
    }

    /// <summary>Makes the next create under the given queue fail with a connection error. Later creates succeed.</summary>
    private static Task RefuseNextCreate(FakeClient client, string queue)
    {
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = (step, path, _) => step == "create" && path.Parent.Value == queue && refused.TrySetResult()
            ? throw new ConnectionUnavailableException("No server responds.", path)
            : Task.CompletedTask;
        return refused.Task;
    }
}
