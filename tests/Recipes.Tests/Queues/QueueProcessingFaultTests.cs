using Coordination.Client;
using Coordination.Testing;
using static Coordination.Recipes.Tests.QueueConsumer;

namespace Coordination.Recipes.Tests;

public sealed class QueueProcessingFaultTests : IAsyncDisposable
{
    private const string Path = QueueConsumer.Path;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FakeFixture _fixture = new();
    private readonly FakeClient _client;
    private readonly FakeClient _other;

    public QueueProcessingFaultTests()
    {
        _client = _fixture.NewClient();
        _other = _fixture.NewClient();
    }

    public static TheoryData<QueueKind> Kinds => [.. Enum.GetValues<QueueKind>()];

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_cancellation_that_the_handler_causes_itself_is_a_failure_of_its_item()
    {
        await PutAsync(_other, QueueKind.Fifo, "slow", "job");
        await using var consumer = new QueueConsumer(_client);
        consumer.Handler = static (item, _) =>
            TextOf(item) is "slow" ? throw new TaskCanceledException("A request timed out.") : Task.CompletedTask;

        await consumer.Start().Time.WaitForTimerAsync(Second);

        Assert.Equal(["slow", "job"], consumer.Attempts);
        Assert.Equal([3450], consumer.Events);
        Assert.IsType<TaskCanceledException>(consumer.LatestRecord.Exception);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Many_bad_items_cost_a_few_requests_each_and_are_forgotten_when_they_are_deleted(QueueKind kind)
    {
        const int bad = 100;
        await PutAsync(_other, kind, Enumerable.Range(0, bad).Select(static i => $"bad-{i}"));
        int requests = 0;
        int listings = 0;
        _client.ExactlyWatchedPath = Path;
        _client.Before = (step, path, _) =>
        {
            Interlocked.Increment(ref requests);
            if (step is "children" && path.Value is QueueConsumer.Path)
                Interlocked.Increment(ref listings);
            return Task.CompletedTask;
        };
        await using QueueConsumer consumer = new QueueConsumer(_client, kind).Start();
        await consumer.UntilAttemptsAsync(bad);
        await consumer.Time.AdvanceToTimerAsync(Second);
        await consumer.UntilAttemptsAsync(2 * bad);
        await consumer.Time.WaitForTimerAsync(2 * Second);

        Assert.Equal(2 * bad, consumer.Attempts.Count);
        Assert.InRange(requests, 0, 2 * bad * 6);
        Assert.InRange(listings, 1, bad / 4);

        foreach (string name in await RecipeFixture.ChildrenAsync(_other, Path))
            await _other.DeleteAsync($"{Path}/{name}");
        await PutAsync(_other, kind, "bad-last");
        await consumer.UntilAttemptsAsync((2 * bad) + 1);
        await consumer.Time.AdvanceToTimerAsync(Second);

        // A remembered item would be due a second before this one.
        await consumer.Time.WaitForTimerAsync(2 * Second);
    }

    /// <summary>Each bad item is due again before the others have failed, and they all precede the good items.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Items_that_fail_slowly_and_a_backlog_of_good_items_do_not_starve_each_other(QueueKind kind)
    {
        await PutAsync(_other, kind, ["bad-1", "bad-2", "bad-3", .. Enumerable.Repeat("good", 30)]);
        await using var consumer = new QueueConsumer(_client, kind);
        consumer.Handler = (item, token) =>
        {
            consumer.Time.Advance((TextOf(item) is "good" ? 10 : 100) * Second);
            return FailIfBadAsync(item, token);
        };

        await consumer.Start().UntilAttemptsAsync(35);

        string[] ten = [.. Enumerable.Repeat("good", 10)];
        Assert.Equal(["bad-1", "bad-2", "bad-3", .. ten, "bad-1", .. ten, "bad-2", .. ten], consumer.Attempts.Take(35));
    }

    [Fact]
    public async Task A_due_item_that_another_consumer_holds_is_tried_after_its_release()
    {
        await PutAsync(_other, QueueKind.Fifo, "bad");
        await using QueueConsumer consumer = new QueueConsumer(_client).Start();
        await consumer.Time.WaitForTimerAsync(Second);
        await using IAsyncEnumerator<IQueueItem> items = _other.CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        await using (await items.NextItemAsync())
        {
            consumer.Time.Advance(Second);
            await consumer.Time.WaitForTimerAsync(Second);
            Assert.Single(consumer.Attempts);
        }

        consumer.Time.Advance(Second);
        await consumer.UntilAttemptsAsync(2);
    }

    [Fact]
    public async Task An_outage_that_fails_the_completion_and_the_retry_is_logged_and_the_item_is_finished_afterward()
    {
        await PutAsync(_other, QueueKind.Fifo, "job");
        await using var consumer = new QueueConsumer(_client);
        int refused = 0;
        consumer.Handler = (_, _) =>
        {
            _client.Before = (step, _, _) => step is "multi" or "create" && Interlocked.Increment(ref refused) <= 3
                ? throw new ConnectionUnavailableException("No server responds.")
                : Task.CompletedTask;
            return Task.CompletedTask;
        };

        await consumer.Start().Time.AdvanceUntilAsync(RecipeFixture.UntilChildrenAsync(_other, Path, 0), Second);

        Assert.Equal(["job", "job"], consumer.Attempts);
        Assert.Equal([3452], consumer.Events);
    }

    /// <summary>After the first item, the transactions alternate between taking an item and completing it.</summary>
    [Theory]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [InlineData(4, false)]
    public async Task A_lost_reply_is_no_crash_and_leaves_nothing_behind(int transaction, bool losesSession)
    {
        await PutAsync(_other, QueueKind.Fifo, "one", "two");
        int committed = 0;
        _client.After = (step, _, _) =>
        {
            if (step is not "multi" || Interlocked.Increment(ref committed) != transaction)
                return Task.CompletedTask;
            if (losesSession)
                _client.ExpireSession();
            throw new OutcomeUnknownException("The reply was lost.");
        };
        await using QueueConsumer consumer = new QueueConsumer(_client).Start();

        await consumer.Time.AdvanceUntilAsync(RecipeFixture.UntilChildrenAsync(_other, Path, 0), Second);

        await RecipeFixture.UntilChildrenAsync(_other, Locks, 0);
        await RecipeFixture.UntilChildrenAsync(_other, Records, 0);
        Assert.Equal(["one", "two"], consumer.Attempts);
        Assert.Empty(consumer.Events);
    }

    [Fact]
    public async Task An_item_that_the_client_may_not_read_is_skipped_until_it_may()
    {
        await PutAsync(_other, QueueKind.Fifo, "secret", "job");
        _client.Before = static (step, path, _) =>
            step is "get" && path.Name is "queue-0000000000" ? throw new AccessDeniedException(path) : Task.CompletedTask;
        await using QueueConsumer consumer = new QueueConsumer(_client).Start();
        await consumer.Time.WaitForTimerAsync(Second);
        Assert.Equal([3450], consumer.Events);

        _client.Before = null;

        await consumer.Time.AdvanceUntilAsync(RecipeFixture.UntilChildrenAsync(_other, Path, 0), Second);
        Assert.Equal(["job", "secret"], consumer.Attempts);
    }

    [Fact]
    public async Task A_queue_that_the_client_may_not_read_fails_the_call()
    {
        _client.IsDenied = true;

        await Assert.ThrowsAsync<AccessDeniedException>(() => _client.CreateQueue(Path).ProcessAsync(FailIfBadAsync).WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task A_handler_can_complete_its_item_itself_but_one_that_only_disposes_it_is_logged_and_delayed()
    {
        await PutAsync(_other, QueueKind.Fifo, "completed", "disposed");
        await using var consumer = new QueueConsumer(_client);
        consumer.Handler = static async (item, token) =>
        {
            await using (item)
            {
                if (TextOf(item) is "completed")
                    await item.CompleteAsync(token);
            }
        };

        await consumer.Start().Time.WaitForTimerAsync(Second);

        Assert.Equal(["completed", "disposed"], consumer.Attempts);
        Assert.Equal([3451], consumer.Events);
        Assert.Single(await RecipeFixture.ChildrenAsync(_other, Path));
    }
}
