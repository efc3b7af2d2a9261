using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using System.Text.Json.Serialization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed partial class QueueWorkerTests : IAsyncLifetime
{
    private const string Path = "/queues/conversions";
    private const string Records = Path + "-attempts";

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly ZnodePath First = Path + "/queue-0000000000";

    private readonly List<IHost> _hosts = [];
    private readonly FakeLogCollector _log = new();
    private readonly ConcurrentQueue<QueueMessage<Conversion>> _seen = [];
    private readonly ObservedTimeProvider _time = new();
    private EmbeddedServer _server = null!;
    private CoordinationClient _client = null!;

    private delegate Task Work(QueueMessage<Conversion> message, CancellationToken cancellationToken);

    private int[] Seen => [.. _seen.Select(static message => message.Value.Id)];

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync();
        _client = FrozenTime.CreateClient(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IHost host in _hosts)
            await ((IAsyncDisposable)host).DisposeAsync();
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Each_value_reaches_a_handler_in_its_own_scope_whichever_overload_wrote_it()
    {
        ConcurrentBag<Converter> handlers = [];
        IHost host = await StartAsync(add: builder => builder.AddQueues("/other").Services.AddSingleton(handlers));
        IQueueProvider queues = host.Services.GetRequiredService<IQueueProvider>();

        await queues.CreateQueue<Conversion>("conversions").PutAsync(new(1));
        await queues.CreateQueue("conversions", ConversionJson.Default.Conversion).PutAsync(new(2), CancellationToken.None);

        await UntilSeenAsync(2);
        await RecipeFixture.UntilChildrenAsync(_client, "/other/conversions", 0);
        Assert.Equal([(1, "queue-0000000000", 1), (2, "queue-0000000001", 1)], _seen.Select(static message => (message.Value.Id, message.Name, message.Attempt)));
        Assert.Equal([true, true], handlers.Select(static handler => handler.IsDisposed));
        Assert.Null(await _client.ExistsAsync("/queues"));
    }

    [Theory]
    [InlineData("{")]
    [InlineData("null")]
    [InlineData("""{"Id":"one"}""")]
    public async Task A_value_that_cannot_be_read_fails_its_item_and_stays(string json)
    {
        await _client.CreateQueue(Path).PutAsync(Encoding.UTF8.GetBytes(json));
        await PutAsync(1);

        await StartAsync();

        await RecipeFixture.UntilChildrenAsync(_client, Path, 1);
        await UntilRecordAsync(static record => record is { Failures: 1, Exception: "System.Text.Json.JsonException" });
        Assert.Equal([1], Seen);
    }

    [Fact]
    public async Task An_item_with_several_elements_is_complete_only_after_all_of_them()
    {
        byte[] both = [.. QueueEnvelope.Wrap("""{"id":1}"""u8)[..^1], .. QueueEnvelope.Wrap("""{"id":2}"""u8)[4..]];
        await _client.CreateAsync(First, both, new() { PersistentParents = true });
        await StartAsync(static (message, _) => message is { Value.Id: 2, Attempt: 1 } ? throw new IOException() : Task.CompletedTask);

        await _time.AdvanceToTimerAsync(Second);

        await RecipeFixture.UntilChildrenAsync(_client, Path, 0);
        Assert.Equal([(1, 1), (2, 1), (1, 2), (2, 2)], _seen.Select(static message => (message.Value.Id, message.Attempt)));
    }

    [Fact]
    public async Task A_stop_takes_no_more_items_and_completes_those_that_end_within_the_grace_period()
    {
        await PutAsync(1, 2, 3);
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IHost host = await StartAsync(
            (message, token) => message.Value.Id == 1 ? finish.Task.WaitAsync(token) : RecipeFixture.UntilCancelledAsync(token),
            static options => (options.MaxConcurrency, options.GracePeriod) = (2, 7 * Second));
        await UntilSeenAsync(2);

        Task stopping = host.StopAsync();
        await _time.WaitForTimerAsync(7 * Second);
        finish.SetResult();
        await RecipeFixture.UntilChildrenAsync(_client, Path, 2);
        Assert.False(stopping.IsCompleted);
        _time.Advance(7 * Second);
        await stopping.WaitAsync(Hang.Limit);

        Assert.Equal([1, 2], Seen.Order());
        Assert.Equal(["queue-0000000001", "queue-0000000002"], await RecipeFixture.ChildrenAsync(_client, Path));
        Assert.Empty(await RecipeFixture.ChildrenAsync(_client, Records));
        Assert.Empty(_log.Problems());
    }

    [Fact]
    public async Task A_postponed_item_frees_its_consumer_and_counts_no_failure()
    {
        await PutAsync(1, 2);
        await StartAsync(
            (message, _) =>
            {
                if (_seen.Count == 1)
                    message.Postpone(3 * Second);
                return Task.CompletedTask;
            },
            static options => options.MaxAttempts = 1);

        await _time.WaitForTimerAsync(3 * Second);
        await RecipeFixture.UntilChildrenAsync(_client, Path, 1);
        Assert.Equal([1, 2], Seen);
        Assert.Empty(await RecipeFixture.ChildrenAsync(_client, Records));
        _time.Advance(3 * Second);

        await RecipeFixture.UntilChildrenAsync(_client, Path, 0);
        Assert.Equal([1, 1, 1], _seen.Select(static message => message.Attempt));
        Assert.Empty(_log.Problems());
    }

    [Fact]
    public async Task An_item_is_parked_for_every_worker_until_a_retry_gives_it_fresh_attempts()
    {
        await PutAsync(-1, 1);
        await StartAsync(configure: static options => options.MaxAttempts = 2);
        await _time.AdvanceToTimerAsync(Second);
        await UntilRecordAsync(static record => record is { IsParked: true, Failures: 2 });

        await StartAsync(configure: static options => options.MaxAttempts = 2);
        _time.Advance(4 * Second);
        await PutAsync(2);
        await UntilSeenAsync(4);
        Assert.Equal([-1, 1, -1, 2], Seen);
        Assert.Single(_log.GetSnapshot(), static record => record.Id.Id == 3457);

        Assert.True(await AttemptRecord.RequestRetryAsync(_client, First, CancellationToken.None));
        await UntilRecordAsync(static record => record is { IsParked: false, Failures: 4, HandlerFailures: 2, Running: null });
    }

    [Fact]
    public async Task An_instance_that_completes_nothing_parks_nothing_and_its_recovery_parks_nothing_either()
    {
        await PutAsync(1, 2, 3);
        var recovered = new TaskCompletionSource();
        await StartAsync((_, _) => recovered.Task.IsCompleted ? Task.CompletedTask : throw new IOException(), static options => options.MaxAttempts = 1);

        await _time.AdvanceUntilAsync(UntilSeenAsync(9), Second);
        recovered.SetResult();

        await _time.AdvanceUntilAsync(RecipeFixture.UntilChildrenAsync(_client, Path, 0), Second);
        Assert.DoesNotContain(_log.GetSnapshot(), static record => record.Id.Id == 3457);
    }

    [Fact]
    public async Task An_item_that_began_before_a_fault_does_not_show_that_the_instance_works()
    {
        await PutAsync(1, -1);
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await StartAsync((_, _) => finish.Task, static options => (options.MaxConcurrency, options.MaxAttempts) = (2, 1));
        await _time.WaitForTimerAsync(Second);
        finish.SetResult();
        await RecipeFixture.UntilChildrenAsync(_client, Path, 1);

        await _time.AdvanceUntilAsync(UntilSeenAsync(4), Second);

        Assert.DoesNotContain(_log.GetSnapshot(), static record => record.Id.Id == 3457);
    }

    [Fact]
    public async Task Without_MaxAttempts_no_item_is_parked()
    {
        await PutAsync(-1, 1);
        await StartAsync();

        await _time.AdvanceUntilAsync(UntilRecordAsync(static record => record is { Failures: >= 3, IsParked: false }), Second);
    }

    [Fact]
    public async Task A_denied_worker_degrades_the_health_check_and_continues_after_a_grant()
    {
        await PutAsync(1);
        await _client.SetAclAsync(Path, [new Acl(Permissions.Admin, "world", "anyone")]);
        IHost host = await StartAsync(add: static builder => builder.AddHealthCheck());
        await UntilHealthAsync(HealthStatus.Degraded);

        await _client.SetAclAsync(Path, Acl.Open);

        await _time.AdvanceUntilAsync(Task.WhenAll(UntilSeenAsync(1), UntilHealthAsync(HealthStatus.Healthy)), Second / 4);

        Task UntilHealthAsync(HealthStatus status) => RecipeFixture.UntilAsync(
            async () => (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status == status, $"the host is {status}");
    }

    [Fact]
    public async Task The_age_of_the_oldest_waiting_item_is_measured_while_every_consumer_is_busy()
    {
        IHost host = await StartAsync(static (_, token) => Task.Delay(Timeout.Infinite, token), static options => options.Kind = QueueKind.Delay, name: "aged");
        double? age = null;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == "coordination.queue.oldest.age" && instrument.Meter.Scope == host.Services.GetRequiredService<IMeterFactory>())
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => age = tags[0].Value is "aged" ? value : age);
        listener.Start();
        JsonQueue<Conversion> queue = host.Services.GetRequiredService<IQueueProvider>().CreateQueue<Conversion>("aged", new() { Kind = QueueKind.Delay });
        await queue.PutAsync(new(1), new QueuePlace(DueAt: _time.GetUtcNow()));
        await UntilSeenAsync(1);

        await queue.PutAsync(new(2), new QueuePlace(DueAt: _time.GetUtcNow() + (7 * Second)));
        await _time.AdvanceToTimerAsync(5 * Second);
        await UntilAgeAsync(0);
        _time.Advance(5 * Second);

        await UntilAgeAsync(3);

        Task UntilAgeAsync(double seconds) => RecipeFixture.UntilAsync(
            () =>
            {
                listener.RecordObservableInstruments();
                return age == seconds;
            },
            $"the age is {seconds} s");
    }

    /// <summary>A client that is disposed without a stop leaves its attempts running, as a killed process does.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Two_workers_lose_no_item_through_kills_and_repeat_none_through_a_rolling_deployment(bool kills)
    {
        int[] ids = [.. Enumerable.Range(1, 1000)];
        await PutAsync(ids);
        using var turns = new SemaphoreSlim(0);
        ConcurrentDictionary<int, bool> finished = [];
        Queue<IHost> running = new([await StartOneAsync(), await StartOneAsync()]);

        for (int step = 1; step <= 2; step++)
        {
            turns.Release(200);
            await RecipeFixture.UntilAsync(() => turns.CurrentCount == 0 && _seen.Count > finished.Count, "handlers are running");
            IHost old = running.Dequeue();
            Task ending = kills ? old.Services.GetRequiredService<ICoordinationClient>().DisposeAsync().AsTask() : old.StopAsync();
            while (!ending.IsCompleted)
            {
                turns.Release();
                await RecipeFixture.UntilAsync(() => turns.CurrentCount == 0 || ending.IsCompleted, "a handler ends");
            }

            running.Enqueue(await StartOneAsync());
        }

        turns.Release(2 * ids.Length);
        await RecipeFixture.UntilChildrenAsync(_client, Path, 0);
        Assert.Equal(ids, finished.Keys.Order());
        Assert.True(kills || _seen.Count == ids.Length, $"{_seen.Count} attempts");

        Task<IHost> StartOneAsync() => StartAsync(
            async (message, token) =>
            {
                await turns.WaitAsync(token);
                finished[message.Value.Id] = true;
            },
            static options => options.MaxConcurrency = 4,
            static builder => builder.Services.Configure<HostOptions>(static options => options.ShutdownTimeout = Hang.Limit));
    }

    [Fact]
    public async Task A_second_worker_of_one_queue_and_invalid_options_are_refused()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => StartAsync(add: static builder => builder.AddQueueWorker<Conversion, Converter>("conversions")));
        Assert.Contains("MaxConcurrency", (await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync(configure: static options => options.MaxConcurrency = 0))).Message, StringComparison.Ordinal);
    }

    private async Task<IHost> StartAsync(
        Work? work = null, Action<QueueWorkerOptions>? configure = null, Action<ICoordinationBuilder>? add = null, string name = "conversions")
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new FakeLoggerProvider(_log));
        builder.Services.AddSingleton<Work>((message, token) =>
        {
            _seen.Enqueue(message);
            return message.Value.Id < 0 ? throw new FormatException() : work?.Invoke(message, token) ?? Task.CompletedTask;
        });
        ICoordinationBuilder coordination = builder.Services.AddCoordination(_server.ConnectionString).UseTestClock()
            .AddQueueWorker<Conversion, Converter>(name, configure);
        add?.Invoke(coordination);
        builder.Services.AddSingleton(
            s => new RecipeContext(s.GetRequiredService<ICoordinationClient>(), s.RecipesLog(), new(s.GetRequiredService<IMeterFactory>()), _time));
        IHost host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host;
    }

    private async Task PutAsync(params int[] ids)
    {
        JsonQueue<Conversion> queue = new(_client.CreateQueue(Path), ConversionJson.Default.Conversion);
        foreach (int id in ids)
            await queue.PutAsync(new(id));
    }

    private Task UntilSeenAsync(int count) => RecipeFixture.UntilAsync(() => _seen.Count >= count, "the handler is called");

    private Task UntilRecordAsync(Func<AttemptRecord?, bool> condition) => RecipeFixture.UntilAsync(
        async () => await _client.TryGetAsync(AttemptRecord.PathOf(First)) is { } znode && condition(AttemptRecord.Read(znode.Data.Span)), "the record has the expected state");

    private sealed record Conversion(int Id);

    private sealed class Converter : IQueueHandler<Conversion>, IDisposable
    {
        private readonly Work _work;

        public Converter(Work work, ConcurrentBag<Converter>? all = null)
        {
            _work = work;
            all?.Add(this);
        }

        public bool IsDisposed { get; private set; }

        public Task HandleAsync(QueueMessage<Conversion> message, CancellationToken cancellationToken) => _work(message, cancellationToken);

        public void Dispose() => IsDisposed = true;
    }

    [JsonSerializable(typeof(Conversion))]
    private sealed partial class ConversionJson : JsonSerializerContext;
}
