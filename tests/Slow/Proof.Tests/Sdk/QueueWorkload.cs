using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Puts and takes items. An item can be delivered again, but it is stored once, completed once, and never lost.</summary>
internal sealed class QueueWorkload() : Workload("queue")
{
    private const string Path = "/queue";

    private readonly ConcurrentQueue<long> _put = new();
    private readonly ConcurrentQueue<(long Value, ZnodePath Path)> _delivered = new();
    private readonly ConcurrentQueue<long> _completed = new();
    private long _lastValue;

    public override async Task<IEnumerable<string>> CheckAsync(ICoordinationClient client)
    {
        await client.SyncAsync(Path);
        IDistributedQueue queue = client.CreateQueue(Path);
        while (await queue.CountAsync() > 0)
            await TakeAsync(queue, Cancellation);

        long[] stored = [.. _delivered.Distinct().Select(static item => item.Value)];
        return [.. Repeats(stored, "stored"), .. Repeats(_completed, "completed"), .. _put.Except(stored).Select(static value => $"{value} was lost")];
    }

    protected override async Task StepAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        IDistributedQueue queue = client.Client.CreateQueue(Path);
        long value = Interlocked.Increment(ref _lastValue);
        try
        {
            await queue.PutAsync(BitConverter.GetBytes(value), cancellationToken: CancellationToken.None);
            _put.Enqueue(value);
            await TakeAsync(queue, stop);
            await Task.Delay(random.Next(100), stop);
        }
        catch (OutcomeUnknownException)
        {
            // If the item is in the queue, a later step or the check takes it.
        }
    }

    private async Task TakeAsync(IDistributedQueue queue, CancellationToken stop)
    {
        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync(stop).GetAsyncEnumerator(stop);
        Assert.True(await items.MoveNextAsync());
        await using IQueueItem item = items.Current;
        long value = BitConverter.ToInt64(item.Data.Span);
        _delivered.Enqueue((value, item.Path));
        if (!await item.CompleteAsync(CancellationToken.None))
            return;

        _completed.Enqueue(value);
        CountStep();
    }
}
