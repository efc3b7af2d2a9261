using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Puts one item, requeues one and completes one, while another client takes and releases items.</summary>
internal sealed class QueueScenario : Scenario
{
    private const int Prepared = 2;

    private int _least = Prepared;
    private int _most = Prepared;

    public override async Task PrepareAsync(Stage stage)
    {
        for (int i = 0; i < Prepared; i++)
            await QueueOf(stage.Others, stage).PutAsync("prepared"u8.ToArray());
    }

    public override async Task MeanwhileAsync(Stage stage, CancellationToken over)
    {
        await foreach (IQueueItem item in QueueOf(stage.Others, stage).TakeAsync(over))
        {
            await using (item)
            {
                using IDisposable work = stage.CompetitorWork(item.Path.Value, item.HandleLostToken);
                await Task.Delay(1, over);
            }

            await Task.Delay(5, over);
        }
    }

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        IDistributedQueue queue = QueueOf(stage.Client, stage);
        _most++;
        if (await Stage.IsSureAsync(() => queue.PutAsync("ours"u8.ToArray(), cancellationToken: cancellationToken).AsTask()))
            _least++;

        bool isPutBack = false;
        await foreach (IQueueItem item in queue.TakeAsync(cancellationToken))
        {
            await using IQueueItem given = item;
            using IDisposable work = stage.Work(item.Path.Value, item.HandleLostToken);
            if (!isPutBack)
                isPutBack = await RequeueAsync(item, cancellationToken);
            else if (await CompleteAsync(item, cancellationToken))
                break;
        }
    }

    public override async Task CheckAsync(Stage stage)
    {
        IDistributedQueue queue = QueueOf(stage.Others, stage);
        int left = await queue.CountAsync();
        Assert.InRange(left, _least, _most);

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

    private static IDistributedQueue QueueOf(ICoordinationClient client, Stage stage) => client.CreateQueue(stage.Root / "items");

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
        _least--;
        bool isDone = false;
        if (await Stage.IsSureAsync(async () => isDone = await item.CompleteAsync(cancellationToken)))
            (_least, _most) = isDone ? (_least, _most - 1) : (_least + 1, _most);
        else
            isDone = true;
        return isDone;
    }
}
