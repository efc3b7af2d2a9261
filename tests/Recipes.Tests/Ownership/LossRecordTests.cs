using System.Diagnostics.Metrics;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.Metrics.Testing;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Every loss is counted and logged once, however promptly its holder releases.</summary>
public sealed class LossRecordTests
{
    private const string Instrument = "coordination.lock.lost";

    [Theory]
    [InlineData("lock", 1)]
    [InlineData("read", 1)]
    [InlineData("write", 1)]
    [InlineData("lease", 1)]
    [InlineData("composite", 2)]
    [InlineData("term", 1)]
    public async Task A_release_that_overtakes_the_notice_of_a_lost_session_records_the_loss(string kind, int expected)
    {
        await using var fixture = new FakeFixture();
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var meters = services.GetRequiredService<IMeterFactory>();
        using var losses = new MetricCollector<long>(meters, CoordinationDiagnostics.MeterName, Instrument);
        var log = new FakeLogger();
        FakeClient client = fixture.NewClient();
        RecipeContext context = new(client, log, new(meters), new ObservedTimeProvider());
        var locks = new DistributedLockProvider(context, new());
        await using var latch = new LeaderLatch(context, "/leader", new LeaderLatchOptions());
        IAsyncDisposable handle = kind switch
        {
            "lock" => await locks.CreateLock("a").AcquireAsync(),
            "read" => await locks.CreateReaderWriterLock("a").AcquireReadLockAsync(),
            "write" => await locks.CreateReaderWriterLock("a").AcquireWriteLockAsync(),
            "lease" => await locks.CreateSemaphore("a", 2).AcquireAsync(),
            "composite" => await locks.CreateCompositeLock(["a", "b"]).AcquireAsync(),
            _ => await latch.WaitForLeadershipAsync(),
        };

        // A token runs its latest callback first, and the release begins synchronously on a thread without a context.
        Task released = Task.CompletedTask;
        await using CancellationTokenRegistration prompt = client.Session.Lost.Register(() => released = handle.DisposeAsync().AsTask());
        await Task.Run(client.ExpireSession);
        await released;
        await handle.DisposeAsync();

        Assert.Equal(expected, losses.GetMeasurementSnapshot().Count);
        Assert.Equal(expected, log.Collector.GetSnapshot().Count(static record => record.Id.Id == 3001));
    }

    [Fact]
    public async Task A_normal_shutdown_records_no_loss()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddFakeLogging();

        // The holder is registered before the client, so the host stops it later.
        builder.Services.AddSingleton<Holder>().AddHostedService(static services => services.GetRequiredService<Holder>());
        builder.AddCoordination(server.ConnectionString).UseTestClock().AddElectedService<HandoverTests.Worker>("/leader");
        using IHost host = builder.Build();
        using var losses = new MetricCollector<long>(host.Services.GetRequiredService<IMeterFactory>(), CoordinationDiagnostics.MeterName, Instrument);
        FakeLogCollector log = host.Services.GetFakeLogCollector();
        await host.StartAsync();
        await host.Services.GetRequiredService<HandoverTests.Worker>().NextTermAsync();
        await host.Services.GetRequiredService<Holder>().Holds.Task.WaitAsync(Hang.Limit);

        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();

        Assert.NotNull(losses.Instrument);
        Assert.Empty(losses.GetMeasurementSnapshot());
        Assert.Empty(log.Problems());
    }

    private sealed class Holder(IDistributedLockProvider locks) : BackgroundService
    {
        public TaskCompletionSource Holds { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using IDistributedLockHandle handle = await locks.CreateLock("a").AcquireAsync(stoppingToken);
            using CancellationTokenSource work = handle.CreateLinkedTokenSource(stoppingToken);
            Holds.SetResult();
            await Task.Delay(Timeout.Infinite, work.Token);
        }
    }
}
