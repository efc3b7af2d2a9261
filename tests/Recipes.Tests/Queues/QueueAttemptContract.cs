using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using static Coordination.Recipes.Tests.QueueConsumer;

namespace Coordination.Recipes.Tests;

/// <summary>What consumers record about attempts, and how they treat items that crash, fail or are replaced.</summary>
public abstract class QueueAttemptContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = QueueConsumer.Path;

    private static readonly ZnodePath First = Path + "/queue-0000000000";
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task An_item_that_kills_its_process_kills_two_consumers_and_then_waits_until_an_operator_retries_it()
    {
        await PutAsync(_one, QueueKind.Fifo, "poison");
        await CrashAsync();
        await CrashAsync();
        await PutAsync(_one, QueueKind.Fifo, "job");

        await using QueueConsumer first = new QueueConsumer(_one).Start();
        await UntilRecordAsync(static record => record is { Crashes: 2, IsDelayed: true, Running: null });
        await RecipeFixture.UntilChildrenAsync(_one, Path, 1);
        await first.StopAsync();
        Assert.Equal(["job"], first.Attempts);
        Assert.Equal([3454], first.Events);

        // A consumer that starts later shares the delay, whatever its clock shows.
        await PutAsync(_one, QueueKind.Fifo, "later");
        await using var second = new QueueConsumer(_two);
        second.Time.Advance(TimeSpan.FromDays(100 * 365));
        await second.Start().UntilAttemptsAsync(1);
        Assert.Equal(["later"], second.Attempts);

        Assert.True(await AttemptRecord.RequestRetryAsync(_one, First, CancellationToken.None));
        await UntilEmptyAsync();
        Assert.Equal(["later", "poison"], second.Attempts);
    }

    [Fact]
    public async Task A_process_works_on_one_crashed_item_at_a_time_and_on_other_items_beside_it()
    {
        await PutAsync(_one, QueueKind.Fifo, "crashed-1", "crashed-2");
        await CrashAsync(items: 2);
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var first = new QueueConsumer(_one) { Handler = (_, token) => finish.Task.WaitAsync(token) };
        await first.Start().UntilAttemptsAsync(1);
        await using QueueConsumer second = new QueueConsumer(_two) { Gate = first.Gate }.Start();

        await PutAsync(_one, QueueKind.Fifo, "job");
        await second.UntilAttemptsAsync(1);
        await UntilRecordAsync(static record => record is { Crashes: 1, Running: null }, Path + "/queue-0000000001");
        Assert.Equal(["job"], second.Attempts);

        finish.SetResult();
        await UntilEmptyAsync();
        Assert.Equal(["crashed-1", "crashed-2", "job"], first.Attempts.Concat(second.Attempts).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_operator_can_start_a_crashed_item_beside_one_that_hangs()
    {
        const string waiting = Path + "/queue-0000000001";
        await PutAsync(_one, QueueKind.Fifo, "hangs", "innocent");
        await CrashAsync(items: 2);
        await using var first = new QueueConsumer(_one) { Handler = static (_, token) => Task.Delay(Timeout.Infinite, token) };
        await first.Start().UntilAttemptsAsync(1);
        await using QueueConsumer second = new QueueConsumer(_one) { Gate = first.Gate }.Start();
        await UntilRecordAsync(static record => record is { Crashes: 1, Running: null }, waiting);

        Assert.True(await AttemptRecord.RequestRetryAsync(_two, waiting, CancellationToken.None));

        await RecipeFixture.UntilChildrenAsync(_two, Path, 1);
        Assert.Equal(["innocent"], second.Attempts);
    }

    /// <summary>The consumer's clock stands still, and nothing changes in its queue.</summary>
    [Fact]
    public async Task Crashed_items_start_as_soon_as_the_crashed_item_of_another_queue_has_ended()
    {
        await PutAsync(_one, QueueKind.Fifo, "one", "two", "three");
        await CrashAsync(items: 3);
        await using var consumer = new QueueConsumer(_one);
        var other = new DistributedQueue(new(_two, NullLogger.Instance, RecipeMetrics.None, TimeProvider.System), "/other", new()) { CrashGate = consumer.Gate };
        await other.PutAsync("crashed"u8.ToArray());
        await _two.CreateAsync(AttemptRecord.PathOf("/other/queue-0000000000"), new AttemptRecord { Crashes = 1 }.ToBytes(), new() { CreateParents = true });
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stop = new CancellationTokenSource();
        Task processing = other.ProcessAsync((_, token) => started.TrySetResult() ? Task.Delay(Timeout.Infinite, token) : Task.CompletedTask, stop.Token);
        await started.Task.WaitAsync(Hang.Limit);
        consumer.Start();
        await RecipeFixture.UntilAsync(() => consumer.Events.Length == 3, "the crashes are counted");
        await RecipeFixture.UntilChildrenAsync(_one, Locks, 0);
        Assert.Empty(consumer.Attempts);

        await stop.CancelAsync();

        await UntilEmptyAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => processing.WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task Taking_items_yourself_keeps_their_order_and_delays_no_crashed_item()
    {
        await PutAsync(_one, QueueKind.Fifo, "poison");
        await CrashAsync();
        await CrashAsync();
        await PutAsync(_one, QueueKind.Fifo, "job");

        // An item that is released again and again does not block the one after it.
        List<string> taken = [];
        await using IAsyncEnumerator<IQueueItem> items = _one.CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        for (int i = 0; i < 3; i++)
        {
            await using IQueueItem item = await items.NextItemAsync();
            taken.Add(TextOf(item));
        }

        Assert.Equal(["poison", "job", "poison"], taken);
        Assert.Equal(2, (await RecordAsync())?.Attempts);
    }

    [Fact]
    public async Task A_stop_is_no_crash_even_if_the_process_ends_before_its_handler()
    {
        await PutAsync(_one, QueueKind.Fifo, "job");
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var consumer = new QueueConsumer(_one) { Handler = (_, _) => finish.Task };
        await consumer.Start().UntilAttemptsAsync(1);
        AttemptRecord? running = await RecordAsync(_one);

        Task stopping = consumer.StopAsync();

        await RecipeFixture.UntilChildrenAsync(_one, Records, 0);
        IReadOnlyList<string> locks = await RecipeFixture.ChildrenAsync(_one, Locks);
        finish.SetResult();
        await stopping;
        Assert.NotNull(running?.Running);
        Assert.Single(locks);
    }

    /// <summary>A host that is disposed without being stopped does the same.</summary>
    [Fact]
    public async Task A_stop_is_no_crash_even_if_the_client_is_disposed_right_after_it()
    {
        await PutAsync(_one, QueueKind.Fifo, "job");
        ICoordinationClient client = await Fixture.ConnectAsync();
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously), finish = new();
        using var stop = new CancellationTokenSource();
        Task processing = client.CreateQueue(Path).ProcessAsync((_, _) => started.TrySetResult() ? finish.Task : Task.CompletedTask, stop.Token);
        await started.Task.WaitAsync(Hang.Limit);

        await Task.Run(StopAndDispose);

        await RecipeFixture.UntilChildrenAsync(_one, Locks, 0);
        finish.SetResult();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => processing.WaitAsync(Hang.Limit));
        Assert.Null(await RecordAsync(_one));

        void StopAndDispose()
        {
            stop.Cancel();
            client.Dispose();
        }
    }

    [Fact]
    public async Task A_consumer_that_survives_the_loss_of_its_lock_withdraws_the_crash_that_another_has_counted()
    {
        await PutAsync(_one, QueueKind.Fifo, "job");
        await using IAsyncEnumerator<IQueueItem> local = _one.CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        IQueueItem lost = await local.NextItemAsync();
        await _two.DeleteAsync($"{Locks}/{First.Name}");
        await using IAsyncEnumerator<IQueueItem> remote = _two.CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        IQueueItem taken = await remote.NextItemAsync();
        Assert.Equal(1, (await RecordAsync())?.Crashes);

        await Fixture.EndSessionAsync(_one);

        await UntilRecordAsync(static record => record is { Crashes: 0, Running: not null });
        await lost.DisposeAsync();
        await taken.DisposeAsync();
        Assert.Null(await RecordAsync());
    }

    [Fact]
    public async Task A_failure_is_recorded_without_its_message_and_an_operator_can_end_its_delay()
    {
        await PutAsync(_one, QueueKind.Fifo, "bad");
        await using QueueConsumer consumer = new QueueConsumer(_one).Start();
        await UntilRecordAsync(static record => record is { Failures: 1, Exception: "System.FormatException" });
        Znode? stored = await _two.TryGetAsync(AttemptRecord.PathOf(First));
        Assert.DoesNotContain("bad", Encoding.UTF8.GetString(stored!.Data.Span), StringComparison.Ordinal);

        Assert.True(await AttemptRecord.RequestRetryAsync(_two, First, CancellationToken.None));

        await consumer.Time.WaitForTimerAsync(2 * Second);
        Assert.Equal(["bad", "bad"], consumer.Attempts);
        Assert.True(await RecordAsync() is { Failures: 2, Crashes: 0, RetryNow: false });
    }

    [Fact]
    public async Task The_record_of_an_item_that_an_older_consumer_completes_is_deleted()
    {
        await PutAsync(_one, QueueKind.Fifo, "bad");
        await _two.CreateAsync(Records + "/of-queue-0000000098", "foreign"u8.ToArray(), new() { CreateParents = true });
        await _two.CreateAsync(Records + "/of-queue-0000000099", new AttemptRecord { Failures = 1 }.ToBytes());
        await using QueueConsumer consumer = new QueueConsumer(_one).Start();
        await UntilRecordAsync(static record => record is { Failures: 1 });

        await _two.DeleteAsync(First);

        await RecipeFixture.UntilChildrenAsync(_two, Records, 1);
        Assert.Equal(["of-queue-0000000098"], await RecipeFixture.ChildrenAsync(_two, Records));
    }

    [Fact]
    public async Task A_record_that_is_older_than_its_item_is_ignored()
    {
        byte[] crashed = new AttemptRecord { Crashes = 9, Running = "gone" }.ToBytes();
        await _two.CreateAsync(AttemptRecord.PathOf(First), crashed, new() { CreateParents = true });
        await PutAsync(_one, QueueKind.Fifo, "one", "two");

        await using QueueConsumer consumer = new QueueConsumer(_one).Start();

        await UntilEmptyAsync();
        Assert.Equal(["one", "two"], consumer.Attempts);
        Assert.Empty(consumer.Events);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task A_good_item_that_gets_the_name_of_an_unreadable_or_failed_one_is_delivered(bool isUnreadable, bool replacesQueue)
    {
        byte[] data = isUnreadable ? "rubbish"u8.ToArray() : QueueEnvelope.Wrap("bad"u8);
        await _two.CreateAsync(First, data, new() { PersistentParents = true });
        await using QueueConsumer consumer = new QueueConsumer(_one).Start();
        await RecipeFixture.UntilAsync(() => consumer.Events.Length == 1, "the item is reported");
        await RecipeFixture.UntilChildrenAsync(_two, Locks, 0);

        IZnodeTransaction replace = _two.BeginTransaction().Delete(First);
        replace = replacesQueue ? replace.Delete(Path).Create(Path) : replace;
        Assert.True((await replace.Create(First, QueueEnvelope.Wrap("job"u8)).TryCommitAsync()).Committed);

        await UntilEmptyAsync();
        Assert.Equal(1, consumer.AttemptsOf("job"));
    }

    [Theory]
    [InlineData("7FFFFFFFFFFFFFFF", false)]
    [InlineData("0000FFFFFFFFFFFF", false)]
    [InlineData("8000000000000000", true)]
    public async Task An_extreme_due_time_waits_or_is_due(string dueAt, bool isDue)
    {
        await _two.CreateAsync($"{Path}/queue-|{dueAt}|0000000000", QueueEnvelope.Wrap("extreme"u8), new() { PersistentParents = true });
        await PutAsync(_two, QueueKind.Delay, "one");
        await using QueueConsumer consumer = new QueueConsumer(_one, QueueKind.Delay).Start();

        await await Task.WhenAny(consumer.Running, consumer.Time.WaitForTimerAsync(TimeSpan.FromMinutes(5)));

        Assert.Equal(isDue ? "extreme one" : "one", string.Join(' ', consumer.Attempts));
    }

    [Theory]
    [InlineData(Permissions.None)]
    [InlineData(Permissions.Read)]
    [InlineData(Permissions.Read | Permissions.Create | Permissions.Write)]
    public async Task Items_are_processed_if_an_acl_refuses_their_records(Permissions granted)
    {
        await PutAsync(_two, QueueKind.Fifo, "bad", "one", "two");
        await _two.CreateAsync(Records, default, new() { Acl = [new(granted | Permissions.Admin, "world", "anyone")] });
        await using QueueConsumer consumer = new QueueConsumer(_one).Start();

        await RecipeFixture.UntilChildrenAsync(_two, Path, 1);
        await consumer.Time.AdvanceToTimerAsync(Second);
        await consumer.Time.WaitForTimerAsync(2 * Second);

        Assert.Equal(["bad", "one", "two", "bad"], consumer.Attempts);
        Assert.Equal([3450, 3450, 3456], consumer.Events.Order());
        await _two.SetAclAsync(Records, Acl.Open);
    }

    [Fact]
    public async Task A_consumer_finds_what_changed_while_it_had_no_session()
    {
        await PutAsync(_two, QueueKind.Priority, "one");
        await using QueueConsumer consumer = new QueueConsumer(_one, QueueKind.Priority).Start();
        await UntilEmptyAsync();

        await Fixture.EndSessionAsync(_one);
        await PutAsync(_two, QueueKind.Priority, "two");

        await consumer.Time.AdvanceUntilAsync(UntilEmptyAsync(), TimeSpan.FromMilliseconds(1));
        Assert.Equal(1, consumer.AttemptsOf("two"));
    }

    /// <summary>Starts a process that dies once it works on the given number of items. A client that is closed can record nothing.</summary>
    private async Task CrashAsync(int items = 1)
    {
        ICoordinationClient client = await Fixture.ConnectAsync();
        var died = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int started = 0;
        Task[] running = [.. Enumerable.Range(0, items).Select(_ => new QueueConsumer(client) { Handler = DieAsync }.Start().Running)];
        await Assert.ThrowsAsync<ObjectDisposedException>(() => Task.WhenAll(running).WaitAsync(Hang.Limit));
        await RecipeFixture.UntilChildrenAsync(_one, Locks, 0);

        Task DieAsync(IQueueItem item, CancellationToken token)
        {
            if (Interlocked.Increment(ref started) == items)
            {
                client.Dispose();
                died.SetResult();
            }

            return died.Task;
        }
    }

    private async Task<AttemptRecord?> RecordAsync(ICoordinationClient? client = null, string? item = null) =>
        await (client ?? _two).TryGetAsync(AttemptRecord.PathOf(item ?? First.Value)) is { } znode ? AttemptRecord.Read(znode.Data.Span) : null;

    private Task UntilRecordAsync(Func<AttemptRecord?, bool> condition, string? item = null) =>
        RecipeFixture.UntilAsync(async () => condition(await RecordAsync(item: item)), "the record has the expected state");

    private async Task UntilEmptyAsync()
    {
        foreach (string parent in (string[])[Path, Locks, Records])
            await RecipeFixture.UntilChildrenAsync(_two, parent, 0);
    }
}

public sealed class QueueAttemptOnEmbeddedServerTests() : QueueAttemptContract(new EmbeddedFixture());
