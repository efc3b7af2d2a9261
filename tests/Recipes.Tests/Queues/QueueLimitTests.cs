using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static Coordination.Recipes.Tests.QueueConsumer;

namespace Coordination.Recipes.Tests;

/// <summary>How quotas, the servers' clock and many failing items limit a consumer.</summary>
public sealed class QueueLimitTests
{
    private const string Path = QueueConsumer.Path;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(3, 2)]
    [InlineData(7, 32)]
    [InlineData(8, 60)]
    [InlineData(1_000_000_000, 60)]
    public void The_delay_after_crashes_doubles_from_a_minute_to_an_hour(int crashes, int minutes) =>
        Assert.Equal(TimeSpan.FromMinutes(minutes), new AttemptRecord { Crashes = crashes }.CrashDelay);

    [Fact]
    public async Task A_crash_delay_ends_by_the_servers_clock()
    {
        var serverTime = new FakeTimeProvider();
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { TimeProvider = serverTime });
        await using (var writer = FrozenTime.CreateClient(server.ConnectionString))
        {
            await PutAsync(writer, QueueKind.Fifo, "poison", "job");
            byte[] delayed = new AttemptRecord { Crashes = 2, IsDelayed = true }.ToBytes();
            await writer.CreateAsync(AttemptRecord.PathOf(Path + "/queue-0000000000"), delayed, new() { CreateParents = true });
        }

        serverTime.Advance(59 * Second);
        await using var client = FrozenTime.CreateClient(server.ConnectionString, static options => options.SessionTimeout = 60 * Second);
        await using QueueConsumer consumer = new QueueConsumer(client).Start();
        await consumer.Time.WaitForTimerAsync(Second);
        Assert.Equal(["job"], consumer.Attempts);

        serverTime.Advance(Second);
        consumer.Time.Advance(Second);

        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
    }

    [Fact]
    public async Task A_full_quota_is_reported_once_and_the_consumer_continues_when_a_lock_fits()
    {
        const string quota = "/zookeeper/quota/queues";
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.EnforceQuota = true });
        await using var client = FrozenTime.CreateClient(server.ConnectionString);
        await PutAsync(client, QueueKind.Fifo, "one", "two");
        await client.CreateOrSetAsync($"{quota}/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=4");
        await client.CreateOrSetAsync($"{quota}/zookeeper_stats", "count=0,bytes=0");
        await using QueueConsumer consumer = new QueueConsumer(client).Start();
        await await Task.WhenAny(consumer.Running, consumer.Time.AdvanceToTimerAsync(Second));
        await consumer.Time.WaitForTimerAsync(Second);
        Assert.Equal([3455], consumer.Events);

        // There is room for a lock and its parent, but not for a record.
        await client.CreateOrSetAsync($"{quota}/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=6");
        consumer.Time.Advance(Second);

        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
        Assert.Equal(["one", "two"], consumer.Attempts);
        Assert.Equal([3455, 3456], consumer.Events);
    }

    [Fact]
    public async Task Records_that_fill_a_quota_make_room_for_locks_unless_they_delay_a_crashed_item()
    {
        const string quota = "/zookeeper/quota/queues";
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.EnforceQuota = true });
        await using var client = FrozenTime.CreateClient(server.ConnectionString);
        await PutAsync(client, QueueKind.Fifo, "poison", "one", "two");
        AttemptRecord[] records = [new() { Crashes = 9, IsDelayed = true }, new() { Failures = 1 }, new() { Crashes = 1 }];
        foreach ((string name, AttemptRecord record) in (await RecipeFixture.ChildrenAsync(client, Path)).Zip(records))
            await client.CreateAsync(AttemptRecord.PathOf($"{Path}/{name}"), record.ToBytes(), new() { CreateParents = true });
        await client.CreateOrSetAsync($"{quota}/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=9");
        await client.CreateOrSetAsync($"{quota}/zookeeper_stats", "count=0,bytes=0");
        await using QueueConsumer consumer = new QueueConsumer(client).Start();

        await consumer.Time.AdvanceUntilAsync(RecipeFixture.UntilChildrenAsync(client, Path, 1), TimeSpan.FromMilliseconds(100));

        Assert.Equal(["one", "two"], consumer.Attempts.Order(StringComparer.Ordinal));
        Assert.Equal(["of-queue-0000000000"], await RecipeFixture.ChildrenAsync(client, Records));
        Assert.Contains(3456, consumer.Events);
    }

    [Fact]
    public async Task A_full_quota_drops_the_record_of_a_parked_item_last()
    {
        const string quota = "/zookeeper/quota/queues";
        await using EmbeddedServer server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.EnforceQuota = true });
        await using var client = FrozenTime.CreateClient(server.ConnectionString);
        await PutAsync(client, QueueKind.Fifo, "parked", "crashed");
        await client.CreateAsync(Locks);
        AttemptRecord[] records = [new() { Failures = 1, IsParked = true }, new() { Crashes = 1 }];
        foreach ((string name, AttemptRecord record) in (await RecipeFixture.ChildrenAsync(client, Path)).Zip(records))
            await client.CreateAsync(AttemptRecord.PathOf($"{Path}/{name}"), record.ToBytes(), new() { CreateParents = true });
        await client.CreateOrSetAsync($"{quota}/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=8");
        await client.CreateOrSetAsync($"{quota}/zookeeper_stats", "count=0,bytes=0");
        await using QueueConsumer consumer = new QueueConsumer(client).Start();

        await consumer.Time.AdvanceUntilAsync(RecipeFixture.UntilChildrenAsync(client, Path, 1), TimeSpan.FromMilliseconds(100));

        Assert.Equal(["crashed"], consumer.Attempts);
        Assert.Equal(["of-queue-0000000000"], await RecipeFixture.ChildrenAsync(client, Records));
        Assert.Contains(3456, consumer.Events);
    }

    /// <summary>The handler takes no time, so the round trips are all that an attempt costs.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public async Task Retries_get_at_most_half_of_the_attempts_and_of_the_time_while_untried_items_wait(int roundTripMs)
    {
        const int bad = 30;
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient(), producer = fixture.NewClient();
        await PutAsync(producer, QueueKind.Fifo, [.. Enumerable.Repeat("bad", bad), .. Enumerable.Repeat("good", 20)]);
        await using var consumer = new QueueConsumer(client);
        List<(string Text, DateTimeOffset At)> attempts = [];
        client.Before = (step, _, _) =>
        {
            // The number of listings depends on when this client's watches fire.
            lock (attempts)
                consumer.Time.Advance(TimeSpan.FromMilliseconds(step is "children" ? 0 : roundTripMs));
            return Task.CompletedTask;
        };
        consumer.Handler = (item, token) =>
        {
            lock (attempts)
            {
                // All failed items become due when the first good one starts.
                if (TextOf(item) is "good" && attempts.TrueForAll(static one => one.Text is "bad"))
                    consumer.Time.Advance(60 * Second);
                attempts.Add((TextOf(item), consumer.Time.GetUtcNow()));
            }

            return FailIfBadAsync(item, token);
        };

        consumer.Start();
        await RecipeFixture.UntilChildrenAsync(producer, Path, bad);
        await consumer.StopAsync();

        var mixed = attempts[attempts.FindIndex(static one => one.Text is "good")..(attempts.FindLastIndex(static one => one.Text is "good") + 1)];
        Assert.InRange(mixed.Count(static one => one.Text is "bad"), 5, mixed.Count / 2);
        double retrying = mixed.Zip(mixed.Skip(1)).Where(static pair => pair.First.Text is "bad").Sum(static pair => (pair.Second.At - pair.First.At).TotalSeconds);
        Assert.InRange(retrying, 0, 0.5 * (mixed[^1].At - mixed[0].At).TotalSeconds);
    }

    [Fact]
    public async Task A_consumer_reports_its_attempts_the_crashes_that_it_finds_and_the_depth()
    {
        const string name = "measured";
        var seen = new ConcurrentQueue<string>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name.StartsWith("coordination.queue.", StringComparison.Ordinal))
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, tags, value));
        listener.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Add(instrument, tags, tags[^1].Value));
        listener.Start();
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        var time = new ObservedTimeProvider();
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var context = new RecipeContext(client, NullLogger.Instance, new(services.GetRequiredService<IMeterFactory>()), time);
        var queue = new DistributedQueue(context, "/" + name, new()) { CrashGate = new() };
        await queue.PutAsync("job"u8.ToArray());
        await queue.PutAsync("bad"u8.ToArray());
        byte[] running = new AttemptRecord { Running = "gone" }.ToBytes();
        await client.CreateAsync(AttemptRecord.PathOf($"/{name}/queue-0000000000"), running, new() { CreateParents = true });
        using var stop = new CancellationTokenSource();

        Task processing = queue.ProcessAsync(FailIfBadAsync, stop.Token);
        await time.WaitForTimerAsync(Second);
        RecipeMetrics.SetQueueAge("/of-another-test", Second);
        listener.RecordObservableInstruments();
        RecipeMetrics.SetQueueAge("/of-another-test", age: null);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => processing);

        Assert.Equal(["crashes 1", "process.duration succeeded", "process.duration failed", "depth 1"], seen.Distinct(StringComparer.Ordinal));
        seen.Clear();
        listener.RecordObservableInstruments();
        Assert.Empty(seen);

        void Add(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? value)
        {
            if (tags[0] is { Key: "coordination.queue.name", Value: name })
                seen.Enqueue(FormattableString.Invariant($"{instrument.Name["coordination.queue.".Length..]} {value}"));
        }
    }
}
