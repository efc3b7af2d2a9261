using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Who stands in several queues, one after the other, is thrown out of none by an outage once he has had his turn in the first.</summary>
public sealed class SeveralQueuesTests : IAsyncDisposable
{
    private const string Path = "/locks/semaphore";
    private const string First = "/locks/a";
    private const string Second = "/locks/b";

    private readonly FakeWorld _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    /// <summary>His session has ended, and the door with it.</summary>
    [Fact]
    public async Task The_first_waiter_of_a_semaphore_gets_back_to_its_door()
    {
        FakeClient holder = _world.NewClient();
        FakeClient client = _world.NewClient();
        IDistributedSemaphoreHandle held = await holder.CreateSemaphore(Path, 1).AcquireAsync();
        Task<IDistributedSemaphoreHandle> waiting = client.CreateSemaphore(Path, 1).AcquireAsync().AsTask();
        await RecipeWorld.UntilChildrenAsync(holder, $"{Path}/leases", 2);
        Task refused = RefuseNextCreate(client, $"{Path}/locks");

        client.ExpireSession();
        await Task.WhenAny(refused, waiting).WaitAsync(Hang.Limit);
        await held.DisposeAsync();

        await using IDistributedSemaphoreHandle lease = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await lease.ConfirmAsync());
    }

    [Fact]
    public async Task Who_stands_in_a_semaphores_door_waits_until_a_server_takes_his_lease()
    {
        FakeClient client = _world.NewClient();
        Task refused = RefuseNextCreate(client, $"{Path}/leases");

        await using IDistributedSemaphoreHandle lease = await client.CreateSemaphore(Path, 1).AcquireAsync(Hang.Limit);

        Assert.True(refused.IsCompleted);
    }

    /// <summary>The session has taken the first lock along while he waited for the second.</summary>
    [Fact]
    public async Task Who_waits_for_the_second_of_two_locks_gets_back_into_the_queue_of_the_first()
    {
        FakeClient holder = _world.NewClient();
        FakeClient client = _world.NewClient();
        IDistributedLockHandle held = await holder.CreateLock(Second).AcquireAsync();
        Task<IDistributedCompositeLockHandle> waiting = client.CreateCompositeLock([First, Second]).AcquireAsync().AsTask();
        await RecipeWorld.UntilChildrenAsync(holder, Second, 2);
        Task refused = RefuseNextCreate(client, First);

        client.ExpireSession();
        await held.DisposeAsync();

        await using IDistributedCompositeLockHandle both = await waiting.WaitAsync(Hang.Limit);
        Assert.True(refused.IsCompleted);
        Assert.True(await both.ConfirmAsync());
    }

    /// <summary>No server takes the next contender of a queue; the one after that is taken.</summary>
    private static Task RefuseNextCreate(FakeClient client, string queue)
    {
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = (step, path, _) => step == "create" && path.Parent.Value == queue && refused.TrySetResult()
            ? throw new ConnectionUnavailableException("No server answers.", path)
            : Task.CompletedTask;
        return refused.Task;
    }
}
