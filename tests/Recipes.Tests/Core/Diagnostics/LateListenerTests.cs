using System.Diagnostics.Metrics;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

[Collection(nameof(ProcessWideTracing))]
public sealed class LateListenerTests() : RecipeContract(new EmbeddedFixture())
{
    private const string Failing = "coordination.work.failing";
    private const string Owned = "coordination.partitions.owned";
    private const string Connections = "coordination.server.connections";

    private static readonly string[] NeedEnsembleOrTls =
    [
        "coordination.server.commits", "coordination.server.elections", "coordination.server.epoch", "coordination.server.learner.backlog",
        "coordination.server.learner.lag", "coordination.server.learner.lag.duration", "coordination.server.learner.syncs",
        "coordination.server.proposals", "coordination.server.tls.certificate.remaining",
    ];

    [Fact]
    public async Task Every_instrument_of_a_state_reports_to_a_late_listener()
    {
        await using WorkInstance instance = await WorkInstance.StartAsync(_one, "web-1");
        await UntilFailingAsync(11);
        IDistributedQueue queue = _one.CreateQueue("/mails");
        await queue.PutAsync(new byte[1], Cancellation);
        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync(Cancellation).GetAsyncEnumerator(Cancellation);
        Assert.True(await items.MoveNextAsync());
        await using IQueueItem item = items.Current;

        using var stop = new CancellationTokenSource();
        Task working = new QueueWorker(
            RecipeContext.Of(_two), _two.CreateQueue("/idle"), ConsumerSettings.Default, 1, TimeSpan.Zero, static (_, _) => Task.FromResult<TimeSpan?>(null)).Start(stop.Token);
        await RecipeFixture.UntilAsync(
            static () => LateListener.Collect().Readings.Exists(static reading => reading.Instrument.Name == "coordination.queue.oldest.age"),
            "the worker has read its queue");

        var listener = LateListener.Collect();
        await stop.CancelAsync();
        await working.WaitAsync(Hang.Limit, Cancellation);

        // Only counters and histograms record events. Any other instrument has a current value.
        Instrument[] states = [.. listener.Instruments.Where(static instrument => !RecordsEvents(instrument.GetType().GetGenericTypeDefinition()))];
        Assert.Empty(states.Where(static state => !state.IsObservable).Select(static state => state.Name));
        Assert.Empty(states.Select(static state => state.Name)
            .Except(listener.Readings.Select(static reading => reading.Instrument.Name))
            .Except(NeedEnsembleOrTls));
        Assert.All(
            [Failing, Owned, Connections],
            name => Assert.IsType<ObservableUpDownCounter<long>>(states.First(state => state.Name == name)));

        static bool RecordsEvents(Type kind) => kind == typeof(Counter<>) || kind == typeof(Histogram<>);
    }

    [Fact]
    public async Task Failing_work_is_counted_until_it_is_repaired()
    {
        (double latches, double partitions) = FailingNow();
        await using WorkInstance instance = await WorkInstance.StartAsync(_one, "web-1");
        await UntilFailingAsync(11);
        Assert.Equal((latches + 1, partitions + 10), FailingNow());

        instance.Repair();

        await UntilFailingAsync(0);
        Assert.Equal((latches, partitions), FailingNow());

        static (double Latches, double Partitions) FailingNow()
        {
            var listener = LateListener.Collect();
            return (listener.TotalOf(Failing, "latch"), listener.TotalOf(Failing, "partition"));
        }
    }

    [Fact]
    public async Task Every_meter_reports_the_partitions_of_the_process_except_those_with_disabled_metrics()
    {
        await using ServiceProvider host = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var hosted = new RecipeContext(_one, NullLogger.Instance, new(host.GetRequiredService<IMeterFactory>()), TimeProvider.System);
        double before = LateListener.Collect().TotalOf(Owned);
        using var names = new BehaviorSubject<string[]>(PartitionInstances.Names(7));
        using var started = new SemaphoreSlim(0);
        using var stop = new CancellationTokenSource();

        Task running = Task.WhenAll(
            new Partitioner(hosted, "/hosted", names, new LockOptions()).RunAsync(WorkAsync, stop.Token),
            _two.CreatePartitioner("/direct", ["a", "b"]).RunAsync(WorkAsync, stop.Token),
            new Partitioner(hosted with { Metrics = RecipeMetrics.None }, "/silent", ["a"], new LockOptions()).RunAsync(WorkAsync, stop.Token));
        for (int i = 0; i < 10; i++)
            Assert.True(await started.WaitAsync(Hang.Limit, Cancellation));
        Assert.Equal(before + 9, LateListener.Collect().TotalOf(Owned));
        Assert.True(LateListener.Collect().ValuesOf(Owned).Length >= 2);

        names.OnNext(PartitionInstances.Names(8));
        Assert.True(await started.WaitAsync(Hang.Limit, Cancellation));
        Assert.Equal(before + 10, LateListener.Collect().TotalOf(Owned));

        await stop.CancelAsync();
        await running.WaitAsync(Hang.Limit);
        Assert.Equal(before, LateListener.Collect().TotalOf(Owned));

        Task WorkAsync(Partition partition, CancellationToken token)
        {
            started.Release();
            return Task.Delay(Timeout.Infinite, token);
        }
    }

    [Fact]
    public async Task Every_meter_reports_the_connections_of_all_running_servers()
    {
        await _one.ExistsAsync("/", Cancellation);
        await _two.ExistsAsync("/", Cancellation);
        double before = LateListener.Collect().TotalOf(Connections);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddEmbeddedCoordinationServer();
        builder.AddCoordination();
        using IHost host = builder.Build();
        await host.StartAsync(Cancellation);
        await host.Services.GetRequiredService<ICoordinationClient>().ExistsAsync("/", Cancellation);
        await using EmbeddedServer other = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = FrozenTime.CreateClient(other.ConnectionString);
        await client.ConnectAsync(Cancellation);

        Assert.Equal(before + 2, LateListener.Collect().TotalOf(Connections));
        Assert.True(LateListener.Collect().ValuesOf(Connections).Length >= 2);

        await other.DisposeAsync();
        Assert.Equal(before + 1, LateListener.Collect().TotalOf(Connections));

        await host.StopAsync(Cancellation);
        Assert.Equal(before, LateListener.Collect().TotalOf(Connections));
    }

    private Task UntilFailingAsync(int count) => RecipeFixture.UntilAsync(
        () => FailureTracker.OfClient(_one).Keys.Sum(static tracker => tracker.Describe()?.Count ?? 0) == count, $"{count} workers fail");
}
