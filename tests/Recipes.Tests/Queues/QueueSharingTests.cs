using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using static Coordination.Recipes.Tests.QueueConsumer;

namespace Coordination.Recipes.Tests;

/// <summary>What consumers share with the other calls of their process, and with other processes.</summary>
public sealed class QueueSharingTests() : RecipeContract(new EmbeddedFixture())
{
    private const string Path = QueueConsumer.Path;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task All_calls_of_one_client_share_an_items_delay_and_another_client_takes_it_at_once()
    {
        await PutAsync(_two, QueueKind.Fifo, "bad");
        var time = new ObservedTimeProvider();
        QueueConsumer[] calls = [.. Enumerable.Range(0, 4).Select(_ => new QueueConsumer(_one) { Time = time }.Start())];

        for (int failures = 1; failures <= 3; failures++)
        {
            await time.WaitForTimerAsync((1 << (failures - 1)) * Second, calls.Length);
            Assert.Equal(failures, calls.Sum(static call => call.Attempts.Count));
            time.Advance(failures < 3 ? (1 << (failures - 1)) * Second : TimeSpan.Zero);
        }

        await using QueueConsumer other = new QueueConsumer(_two).Start();
        await other.UntilAttemptsAsync(1);
        await Task.WhenAll(calls.Select(static call => call.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task After_one_crash_an_item_overtakes_a_long_one_and_a_second_crash_delays_neither()
    {
        await PutAsync(_two, QueueKind.Fifo, "video", "mail");
        await RecordAsync(0, new() { Running = "gone" });
        await RecordAsync(1, new() { Running = "gone" });
        ICoordinationClient dying = await Fixture.ConnectAsync();
        var died = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = new QueueConsumer(dying) { Handler = (_, _) => died.Task };
        await first.Start().UntilAttemptsAsync(1);
        QueueConsumer second = new QueueConsumer(dying) { Gate = first.Gate, Time = first.Time, Handler = first.Handler }.Start();

        await first.Time.WaitForTimerAsync(3 * Second);
        Assert.Empty(second.Attempts);
        first.Time.Advance(3 * Second);
        await second.UntilAttemptsAsync(1);
        await dying.DisposeAsync();
        died.SetResult();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => Task.WhenAll(first.Running, second.Running));

        // The clock of the next process stands still, so it would wait for ever for a delay.
        await using QueueConsumer next = new QueueConsumer(_one).Start();
        await RecipeFixture.UntilChildrenAsync(_two, Path, 0);
        Assert.Equal(["mail", "video"], next.Attempts.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Crashed_items_overtake_one_at_a_time_and_none_waits_ten_seconds()
    {
        const int items = 5;
        await PutAsync(_two, QueueKind.Fifo, Enumerable.Repeat("long", items));
        for (int i = 0; i < items; i++)
            await RecordAsync(i, new() { Crashes = 1 });
        (ObservedTimeProvider time, CrashGate gate) = (new(), new());
        QueueConsumer[] calls = [.. Enumerable.Range(0, items).Select(_ =>
            new QueueConsumer(_one) { Time = time, Gate = gate, Handler = static (_, token) => Task.Delay(Timeout.Infinite, token) }.Start())];

        foreach (int started in (int[])[1, 2, 3])
        {
            await UntilStartedAsync(started);
            await time.WaitForTimerAsync(3 * Second, items - started);
            Assert.Equal(started, calls.Sum(static call => call.Attempts.Count));
            time.Advance(3 * Second);
        }

        await UntilStartedAsync(items);
        await Task.WhenAll(calls.Select(static call => call.DisposeAsync().AsTask()));

        Task UntilStartedAsync(int count) => RecipeFixture.UntilAsync(() => calls.Sum(static call => call.Attempts.Count) >= count, "the items start");
    }

    [Fact]
    public async Task After_two_crashes_an_item_waits_for_its_turn_however_long_that_takes()
    {
        await PutAsync(_two, QueueKind.Fifo, "video", "suspect");
        await RecordAsync(0, new() { Crashes = 1 });
        await RecordAsync(1, new() { Crashes = 2 });
        await using var first = new QueueConsumer(_one) { Handler = static (_, token) => Task.Delay(Timeout.Infinite, token) };
        await first.Start().UntilAttemptsAsync(1);
        await using QueueConsumer second = new QueueConsumer(_one) { Gate = first.Gate, Time = first.Time }.Start();
        await first.Time.WaitForTimerAsync(TimeSpan.FromMinutes(5));

        first.Time.Advance(60 * Second);
        await PutAsync(_two, QueueKind.Fifo, "one", "two");

        await second.UntilAttemptsAsync(2);
        Assert.Equal(["one", "two"], second.Attempts);
    }

    [Fact]
    public async Task A_consumer_with_default_options_takes_priority_items_in_the_order_of_their_sequence_numbers()
    {
        IDistributedQueue ranked = _two.CreateQueue(Path, new() { Kind = QueueKind.Priority });
        await ranked.PutAsync("one"u8.ToArray(), new QueuePlace(Priority: 9));
        await PutAsync(_two, QueueKind.Fifo, "two");
        await ranked.PutAsync("three"u8.ToArray(), new QueuePlace(Priority: -1));

        await using QueueConsumer consumer = new QueueConsumer(_one).Start();

        await consumer.UntilAttemptsAsync(3);
        Assert.Equal(["one", "two", "three"], consumer.Attempts);
        Assert.Empty(consumer.Events);
    }

    [Fact]
    public async Task The_lock_path_outlasts_its_last_lock()
    {
        await PutAsync(_two, QueueKind.Fifo, "job");
        await using QueueConsumer consumer = new QueueConsumer(_one).Start();
        await RecipeFixture.UntilChildrenAsync(_two, Path, 0);

        // A client refuses a value in a parent that it has created as a container.
        await _one.SetAsync(Locks, "value"u8.ToArray());

        Assert.Equal("value", (await _two.TryGetAsync(Locks))?.ReadText());
    }

    /// <summary>These consumers use the real clock, because they wait for a random time after a lost claim.</summary>
    [Theory]
    [InlineData(4, 10)]
    [InlineData(40, 40)]
    public async Task Processes_that_drain_one_queue_need_few_requests(int processes, int requestsPerItem)
    {
        const int items = 400;
        IDistributedQueue producer = _two.CreateQueue(Path);
        await Task.WhenAll(Enumerable.Range(0, items).Select(_ => producer.PutAsync("job"u8.ToArray()).AsTask()));
        List<(ICoordinationClient Client, QueueCostTests.Counter Counter)> clients = [];
        for (int i = 0; i < processes; i++)
            clients.Add(QueueCostTests.Counter.Wrap(await Fixture.ConnectAsync()));
        using var stop = new CancellationTokenSource();
        int handled = 0;

        Task[] running = [.. clients.Select(one => Task.Run(() => QueueOf(one.Client).ProcessAsync((_, _) => Task.FromResult(Interlocked.Increment(ref handled)), stop.Token)))];
        await RecipeFixture.UntilAsync(() => Volatile.Read(ref handled) == items, "all items are handled");
        await RecipeFixture.UntilChildrenAsync(_two, Path, 0);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(running));

        Assert.Equal(items, handled);
        Assert.InRange(clients.Sum(static one => one.Counter.Requests) / (double)items, 3, requestsPerItem);
    }

    [Fact]
    public async Task Each_item_has_one_span_and_nothing_else_starts_a_trace()
    {
        await PutAsync(_two, QueueKind.Fifo, "job", "bad");
        var isConsumer = new AsyncLocal<bool>();
        ConcurrentQueue<Activity> roots = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = (ref _) => isConsumer.Value ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = span => Array.ForEach(isConsumer.Value && span.Parent is null ? [span] : Array.Empty<Activity>(), roots.Enqueue),
        };
        ActivitySource.AddActivityListener(listener);
        await using var consumer = new QueueConsumer(_one);

        await Task.Run(() =>
        {
            (isConsumer.Value, Activity.Current) = (true, null);
            consumer.Start();
        });
        await consumer.Time.WaitForTimerAsync(Second);
        await consumer.StopAsync();

        Assert.Equal(
            [("coordination.queue.process", "succeeded", ActivityStatusCode.Unset), ("coordination.queue.process", "failed", ActivityStatusCode.Error)],
            roots.Select(static span => (span.OperationName, (string?)span.GetTagItem("coordination.outcome"), span.Status)));
    }

    private static DistributedQueue QueueOf(ICoordinationClient client) => new(new(client, NullLogger.Instance, RecipeMetrics.None, TimeProvider.System), Path, new());

    private async Task RecordAsync(int item, AttemptRecord record) =>
        await _two.CreateAsync(AttemptRecord.PathOf(new ZnodePath($"{Path}/queue-000000000{item}")), record.ToBytes(), new() { CreateParents = true });
}
