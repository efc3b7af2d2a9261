using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class DowngradeFaultTests
{
    private const string Path = "/locks/downgrade";

    /// <summary>
    /// While a write lock is downgraded to a read lock, the holder has a znode for each. Another client may ask for the lock's release by
    /// writing to the write lock's znode, which the holder no longer watches.
    /// </summary>
    [Fact]
    public async Task A_release_request_sent_to_the_writer_znode_during_a_downgrade_reaches_the_read_handle()
    {
        await using var fixture = new FakeFixture();
        FakeClient holder = fixture.NewClient();
        FakeClient requester = fixture.NewClient();
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IDistributedWriteLockHandle writing = await holder.CreateReaderWriterLock(Path).AcquireWriteLockAsync();
        holder.Outage = stop.Task;
        Task<IDistributedLockHandle>? downgrading = null;
        requester.Before = async (step, _, _) =>
        {
            if (step != "set" || downgrading is not null)
                return;
            downgrading = writing.DowngradeToReadLockAsync(CancellationToken.None).AsTask();
            await RecipeFixture.UntilChildrenAsync(holder, Path, 2);
        };

        Assert.True(await requester.CreateReaderWriterLock(Path).RequestReleaseAsync());
        stop.SetResult();

        await using IDistributedLockHandle reading = await downgrading!.WaitAsync(Hang.Limit);
        await RecipeFixture.UntilCancelledAsync(reading.ReleaseRequestedToken);
    }
}
