using System.Globalization;
using System.Text;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract class QueueContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/queues/one";

    [Fact]
    public async Task Items_are_delivered_in_order_and_each_to_exactly_one_consumer()
    {
        const int items = 40;
        IDistributedQueue queue = _one.CreateQueue(Path);
        for (int i = 0; i < items; i++)
            await queue.PutAsync(Encoding.UTF8.GetBytes($"{i}"));
        Assert.Equal(items, await queue.CountAsync());

        using var limit = new CancellationTokenSource(Hang.Limit);
        using var done = CancellationTokenSource.CreateLinkedTokenSource(limit.Token);
        int left = items;
        List<int>[] taken = await Task.WhenAll(new[] { _one, _two, _two }.Select(client => Task.Run(async () =>
        {
            var own = new List<int>();
            try
            {
                await foreach (IQueueItem item in client.CreateQueue(Path).TakeAsync(done.Token))
                {
                    await using (item)
                    {
                        own.Add(int.Parse(Encoding.UTF8.GetString(item.Data.Span), CultureInfo.InvariantCulture));
                        Assert.True(await item.CompleteAsync(CancellationToken.None));
                    }

                    if (Interlocked.Decrement(ref left) == 0)
                        await done.CancelAsync();
                }
            }
            catch (OperationCanceledException) when (!limit.IsCancellationRequested)
            {
                // Every item has been consumed.
            }

            return own;
        })));

        Assert.Equal(Enumerable.Range(0, items), taken.SelectMany(static t => t).Order());
        Assert.All(taken, static t => Assert.Equal(t.Order(), t));
        await RecipeFixture.UntilChildrenAsync(_one, Path, 0);
        await RecipeFixture.UntilChildrenAsync(_one, Path + "-locks", 0);
    }

    [Fact]
    public async Task An_item_of_a_worker_whose_session_expired_is_delivered_to_another()
    {
        IDistributedQueue queue = _one.CreateQueue(Path);
        await queue.PutAsync("job"u8.ToArray());
        await using IAsyncEnumerator<IQueueItem> local = queue.TakeAsync().GetAsyncEnumerator();
        await using IAsyncEnumerator<IQueueItem> remote = _two.CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        await using IQueueItem first = await local.NextItemAsync();
        Task<bool> waiting = remote.MoveNextAsync().AsTask();
        Assert.False(waiting.IsCompleted);

        await Fixture.EndSessionAsync(_one);
        await RecipeFixture.UntilCancelledAsync(first.HandleLostToken);

        Assert.True(await waiting.WaitAsync(Hang.Limit));
        Assert.False(await first.CompleteAsync());
        Assert.Equal(first.Path, remote.Current.Path);
        Assert.True(await remote.Current.CompleteAsync());
        Assert.Equal(0, await queue.CountAsync());
    }

    [Fact]
    public async Task A_released_item_keeps_its_position_and_a_requeued_item_moves_to_the_end()
    {
        IDistributedQueue queue = _one.CreateQueue(Path);
        await queue.PutAsync("one"u8.ToArray());
        await queue.PutAsync("two"u8.ToArray());
        await using (IAsyncEnumerator<IQueueItem> items = queue.TakeAsync().GetAsyncEnumerator())
            await (await items.NextItemAsync()).DisposeAsync();
        await RecipeFixture.UntilChildrenAsync(_one, Path + "-locks", 0);

        await using (IAsyncEnumerator<IQueueItem> items = queue.TakeAsync().GetAsyncEnumerator())
        {
            IQueueItem again = await items.NextItemAsync();
            Assert.Equal("one"u8.ToArray(), again.Data.ToArray());
            Assert.True(await again.RequeueAsync());
        }

        await using IAsyncEnumerator<IQueueItem> rest = queue.TakeAsync().GetAsyncEnumerator();
        foreach (string expected in new[] { "two", "one" })
        {
            IQueueItem item = await rest.NextItemAsync();
            Assert.Equal(expected, Encoding.UTF8.GetString(item.Data.Span));
            Assert.True(await item.CompleteAsync());
            Assert.False(await item.CompleteAsync());
        }
    }

    [Fact]
    public async Task Priority_queues_deliver_lower_numbers_first_and_delay_queues_wait_until_an_item_is_due()
    {
        IDistributedQueue ranked = _one.CreateQueue(Path, new() { Kind = QueueKind.Priority });
        foreach (int priority in new[] { 7, -3, 0 })
            await ranked.PutAsync(Encoding.UTF8.GetBytes(FormattableString.Invariant($"{priority}")), new(Priority: priority));
        await using IAsyncEnumerator<IQueueItem> byRank = ranked.TakeAsync().GetAsyncEnumerator();
        foreach (string expected in new[] { "-3", "0", "7" })
            Assert.Equal(expected, Encoding.UTF8.GetString((await byRank.NextItemAsync()).Data.Span));

        IDistributedQueue delayed = _one.CreateQueue(Path + "-later", new() { Kind = QueueKind.Delay });
        DateTimeOffset due = DateTimeOffset.UtcNow.AddMilliseconds(300);
        await delayed.PutAsync("far"u8.ToArray(), new(DueAt: due.AddYears(1)));
        await delayed.PutAsync("soon"u8.ToArray(), new(DueAt: due));
        await using IAsyncEnumerator<IQueueItem> byTime = delayed.TakeAsync().GetAsyncEnumerator();
        IQueueItem soon = await byTime.NextItemAsync();
        Assert.Equal("soon"u8.ToArray(), soon.Data.ToArray());
        Assert.True(DateTimeOffset.UtcNow >= due.AddMilliseconds(-1));
    }

    [Fact]
    public async Task Unreadable_items_and_children_that_are_not_items_are_skipped_and_not_deleted()
    {
        IDistributedQueue queue = _one.CreateQueue(Path);
        await _two.CreateAsync(Path + "/queue-0000000000", "rubbish"u8.ToArray(), new() { CreateParents = true });
        await _two.CreateAsync(Path + "/foreign");
        await queue.PutAsync("job"u8.ToArray());

        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();

        Assert.Equal("job"u8.ToArray(), item.Data.ToArray());
        await item.CompleteAsync();
        Assert.Equal(["foreign", "queue-0000000000"], await RecipeFixture.ChildrenAsync(_one, Path));
    }

    [Fact]
    public async Task Disposing_the_client_fails_a_waiting_consumer()
    {
        await using IAsyncEnumerator<IQueueItem> items = _one.CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        Task<bool> waiting = items.MoveNextAsync().AsTask();
        await _one.GetChildrenAsync("/");

        await ((IAsyncDisposable)_one).DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting.WaitAsync(Hang.Limit));
    }
}

public sealed class QueueInMemoryTests() : QueueContract(new FakeFixture());

public sealed class QueueOnEmbeddedServerTests() : QueueContract(new EmbeddedFixture());
