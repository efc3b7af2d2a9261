using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.ProductionApp;

/// <summary>Uses each recipe that the host does not run by itself.</summary>
internal static class RecipeTour
{
    /// <returns>How often the application has completed the tour.</returns>
    public static async Task<long> RunAsync(ICoordinationClient client, CancellationToken ct)
    {
        await using var lease = await client.CreateSemaphore("/locks/printers", 2).AcquireAsync(cancellationToken: ct);
        await using var reading = await client.CreateReaderWriterLock("/locks/catalog").AcquireReadLockAsync(cancellationToken: ct);
        await using var both = await client.CreateCompositeLock(["/locks/a", "/locks/b"]).AcquireAsync(cancellationToken: ct);
        await using IJobRun? run = await client.CreateJobLease("/jobs/export").TryBeginAsync(cancellationToken: ct);

        await using IPersistentNode member = client.CreateGroup("/groups/workers").Join("worker", "zone-a"u8.ToArray());
        await member.WaitUntilPresentAsync(ct);
        await using IZnodeCache cache = client.CreateCache("/groups");
        await cache.GetAsync(ct);

        IDistributedQueue queue = client.CreateQueue("/queues/mail");
        await queue.PutAsync("hello"u8.ToArray(), cancellationToken: ct);
        await foreach (IQueueItem item in queue.TakeAsync(ct).Take(1))
        {
            await using (item)
                await item.CompleteAsync(ct);
        }

        await client.CreateBarrier("/barriers/start").CloseAsync(ct);
        await client.CreateBarrier("/barriers/start").OpenAsync(ct);
        await using IBarrierStay stay = await client.CreateDoubleBarrier("/barriers/round", 1).EnterAsync(ct);
        await stay.LeaveAsync(ct);
        await OwnPartitionAsync(client, ct);

        await using ISharedValue<string> text = client.CreateSharedText("/values/text");
        await text.SetAsync("toured", ct);
        return (await client.CreateCounter("/values/tours").AddAsync(1, ct)).Value;
    }

    private static async Task OwnPartitionAsync(ICoordinationClient client, CancellationToken ct)
    {
        using var owned = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            await client.CreatePartitioner("/groups/shards", ["all"]).RunAsync((_, _) => owned.CancelAsync(), owned.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The partition was assigned to this instance.
        }
    }
}
