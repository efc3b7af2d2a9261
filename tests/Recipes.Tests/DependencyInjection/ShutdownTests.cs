using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

public sealed class ShutdownTests
{
    [Fact]
    public async Task Shutdown_waits_at_most_two_seconds_in_total_for_a_clients_pending_deletes()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        var time = new ObservedTimeProvider();
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.Shared, time);
        var locks = new DistributedLockProvider(context, new());
        IDistributedLockHandle first = await locks.CreateLock("first").AcquireAsync();
        IDistributedLockHandle second = await locks.CreateLock("second").AcquireAsync();
        var node = new PersistentNode(context, "/kept/node", default, new() { Ephemeral = false });
        await node.WaitUntilPresentAsync();
        var outage = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Outage = outage.Task;
        Task released = first.DisposeAsync().AsTask();
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.False(released.IsCompleted);

        context.Cleanups.BeginShutdown();
        await time.AdvanceToTimerAsync(TimeSpan.FromSeconds(2));

        await released.WaitAsync(Hang.Limit);
        await second.DisposeAsync().AsTask().WaitAsync(Hang.Limit);
        await node.DisposeAsync().AsTask().WaitAsync(Hang.Limit);
        outage.SetResult();
        await RecipeFixture.UntilChildrenAsync(client, "/locks/second", 0);
    }
}
