using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Enqueues one item, requeues one and completes one, while another client takes and releases items.</summary>
internal sealed class QueueScenario : Scenario
{
    private const int Prepared = 2;

    private int _min = Prepared;
    private int _max = Prepared;

    public override async Task PrepareAsync(ScenarioContext context)
    {
        for (int i = 0; i < Prepared; i++)
            await QueueOf(context.Others, context).PutAsync("prepared"u8.ToArray());
    }

    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        await foreach (IQueueItem item in QueueOf(context.Others, context).TakeAsync(stop))
        {
            await using (item)
            {
                using IDisposable work = context.CompetitorWork(item.Path.Value, item.HandleLostToken);
                await Task.Delay(1, stop);
            }

            await Task.Delay(5, stop);
        }
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        IDistributedQueue queue = QueueOf(context.Client, context);
        _max++;
        if (await ScenarioContext.IsSureAsync(() => queue.PutAsync("ours"u8.ToArray(), cancellationToken: cancellationToken).AsTask()))
            _min++;

        bool isPutBack = false;
        await foreach (IQueueItem item in queue.TakeAsync(cancellationToken))
        {
            await using IQueueItem given = item;
            using IDisposable work = context.Work(item.Path.Value, item.HandleLostToken);
            if (!isPutBack)
                isPutBack = await RequeueAsync(item, cancellationToken);
            else if (await CompleteAsync(item, cancellationToken))
                break;
        }
    }

    public override async Task CheckAsync(ScenarioContext context)
    {
        IDistributedQueue queue = QueueOf(context.Others, context);
        int left = await queue.CountAsync();
        Assert.InRange(left, _min, _max);

        // Every remaining item must still be deliverable.
        using var limit = new CancellationTokenSource(Hang.Limit);
        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync(limit.Token).GetAsyncEnumerator(limit.Token);
        for (int i = 0; i < left; i++)
        {
            Assert.True(await items.MoveNextAsync());
            Assert.True(await items.Current.CompleteAsync(limit.Token));
        }

        Assert.Equal(0, await queue.CountAsync());
    }

    private static IDistributedQueue QueueOf(ICoordinationClient client, ScenarioContext context) => client.CreateQueue(context.Root / "items");

    /// <summary>Moves an item to the end of the queue, which does not change the item count.</summary>
    private static async Task<bool> RequeueAsync(IQueueItem item, CancellationToken cancellationToken)
    {
        try
        {
            return await item.RequeueAsync(cancellationToken);
        }
        catch (OutcomeUnknownException)
        {
            return true;
        }
    }

    private async Task<bool> CompleteAsync(IQueueItem item, CancellationToken cancellationToken)
    {
        _min--;
        bool isDone = false;
        if (await ScenarioContext.IsSureAsync(async () => isDone = await item.CompleteAsync(cancellationToken)))
            (_min, _max) = isDone ? (_min, _max - 1) : (_min + 1, _max);
        else
            isDone = true;
        return isDone;
    }
}
