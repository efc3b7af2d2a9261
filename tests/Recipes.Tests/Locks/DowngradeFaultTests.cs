using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>What comes while a writer becomes a reader.</summary>
public sealed class DowngradeFaultTests
{
    private const string Path = "/locks/downgrade";

    /// <summary>The reader stands already, and the writer's znode still: who has seen only that one writes to it, and nobody reads that.</summary>
    [Fact]
    public async Task A_request_to_release_that_meets_the_writers_znode_too_late_is_heard_by_the_reader()
    {
        await using var world = new FakeWorld();
        FakeClient holder = world.NewClient();
        FakeClient asker = world.NewClient();
        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IDistributedWriteLockHandle writing = await holder.CreateReaderWriterLock(Path).AcquireWriteLockAsync();
        holder.Outage = over.Task;
        Task<IDistributedLockHandle>? downgrading = null;
        asker.Before = async (step, _, _) =>
        {
            if (step != "set" || downgrading is not null)
                return;
            downgrading = writing.DowngradeToReadLockAsync(CancellationToken.None).AsTask();
            await RecipeWorld.UntilChildrenAsync(holder, Path, 2);
        };

        Assert.True(await asker.CreateReaderWriterLock(Path).RequestReleaseAsync());
        over.SetResult();

        await using IDistributedLockHandle reading = await downgrading!.WaitAsync(Hang.Limit);
        await RecipeWorld.UntilCancelledAsync(reading.ReleaseRequestedToken);
    }
}
