using System.Diagnostics.Metrics;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.Metrics.Testing;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>
/// What a host's disposal does to directly created clients, recipes and servers. OpenTelemetry then needs new instruments, but a
/// <c>MetricCollector</c> listens only to the first one that matches.
/// </summary>
/// <remarks>These tests run alone, because the gauges of a server wait for its status with a real timeout.</remarks>
[Collection(nameof(ProcessWideTracing))]
public sealed class SharedMeterTests : IAsyncLifetime
{
    private const string Waits = "coordination.lock.wait.duration";
    private const string Calls = "coordination.client.operation.duration";
    private const string Watches = "coordination.client.watches";
    private const string Requests = "coordination.server.requests";
    private const string Znodes = "coordination.server.znodes";

    // The tests share two copies, because each new one must be compiled again.
    private static readonly IsolatedMeters Isolated = new();
    private static readonly IsolatedMeters WithoutCollectors = new();

    /// <summary>Removes the instruments of the previous test.</summary>
    public ValueTask InitializeAsync() => new(Isolated.RunAsync(static async () =>
    {
        using ExporterModel exporter = new();
        await RunHostAsync();
    }));

    public ValueTask DisposeAsync() => default;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Collector_keeps_measuring_an_open_client_and_server(bool hasExporter) => Isolated.RunAsync(
        static async (bool hasExporter) =>
        {
            using ExporterModel? exporter = hasExporter ? new() : null;
            await using EmbeddedServer server = await FrozenTime.StartServerAsync();
            await using CoordinationClient client = NewClient(server);
            using MetricCollector<double> waits = new(null, CoordinationDiagnostics.MeterName, Waits);
            using MetricCollector<double> calls = new(null, CoordinationDiagnostics.MeterName, Calls);
            using MetricCollector<int> watches = new(null, CoordinationDiagnostics.MeterName, Watches);
            using MetricCollector<long> znodes = new(null, "Coordination.Server", Znodes);
            await LockOnceAsync(client);

            await RunHostAsync();
            await RunHostAsync();
            calls.Clear();
            await LockOnceAsync(client);
            watches.RecordObservableInstruments();
            znodes.RecordObservableInstruments();

            Assert.Equal(2, waits.GetMeasurementSnapshot().Count);
            Assert.NotEmpty(calls.GetMeasurementSnapshot());
            Assert.Single(watches.GetMeasurementSnapshot());
            Assert.Single(znodes.GetMeasurementSnapshot());
        },
        hasExporter);

    [Fact]
    public Task Collector_measures_a_later_client_if_no_exporter_listens() => Isolated.RunAsync(static async () =>
    {
        using MetricCollector<double> waits = new(null, CoordinationDiagnostics.MeterName, Waits);
        using MetricCollector<double> calls = new(null, CoordinationDiagnostics.MeterName, Calls);
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await LockWithNewClientAsync(server);

        await RunHostAsync();
        calls.Clear();
        await LockWithNewClientAsync(server);

        Assert.Equal(2, waits.GetMeasurementSnapshot().Count);
        Assert.NotEmpty(calls.GetMeasurementSnapshot());
    });

    [Fact]
    public Task Collector_measures_the_locks_of_a_later_client_beside_an_exporter() => Isolated.RunAsync(static async () =>
    {
        using ExporterModel exporter = new();
        using MetricCollector<double> waits = new(null, CoordinationDiagnostics.MeterName, Waits);
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await LockWithNewClientAsync(server);

        await RunHostAsync();
        await LockWithNewClientAsync(server);

        Assert.Equal(2, waits.GetMeasurementSnapshot().Count);
    });

    [Fact]
    public Task Listener_that_expects_a_histogram_does_not_fail_the_disposal_of_a_host() => Isolated.RunAsync(static async () =>
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = NewClient(server);
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Name == Calls)
                listener.EnableMeasurementEvents((Histogram<double>)instrument);
        };
        listener.Start();

        Assert.Null(await Record.ExceptionAsync(RunHostAsync));
    });

    [Fact]
    public Task Locks_of_an_open_client_are_exported_after_a_host() => WithoutCollectors.RunAsync(static async () =>
    {
        using ExporterModel exporter = new();
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = NewClient(server);
        await LockOnceAsync(client);

        await RunHostAsync();
        await LockOnceAsync(client);

        AssertExports(exporter, Waits);
    });

    [Fact]
    public Task Client_server_and_lock_that_follow_a_host_are_exported_and_no_instruments_pile_up() => WithoutCollectors.RunAsync(static async () =>
    {
        using ExporterModel exporter = new();
        List<int> instruments = [];
        for (int round = 0; round < 3; round++)
        {
            await RunHostAsync();
            await using EmbeddedServer server = await FrozenTime.StartServerAsync();
            await using CoordinationClient client = NewClient(server);
            await LockOnceAsync(client);

            AssertExports(exporter, Waits, Calls, Watches, Requests, Znodes);
            instruments.Add(LateListener.Collect().Instruments.Count);
        }

        Assert.Single(instruments.Distinct());
    });

    [Fact]
    public Task Long_lived_client_and_server_keep_only_their_own_instruments_and_are_reported_once() => Isolated.RunAsync(static async () =>
    {
        using ExporterModel exporter = new();
        await using EmbeddedServer oldServer = await FrozenTime.StartServerAsync();
        await using CoordinationClient oldClient = NewClient(oldServer);
        await LockOnceAsync(oldClient);
        List<int> instruments = [];
        for (int round = 0; round < 3; round++)
        {
            await RunHostAsync();
            await using EmbeddedServer server = await FrozenTime.StartServerAsync();
            await using CoordinationClient client = NewClient(server);
            await LockOnceAsync(client);

            AssertExports(exporter, Calls, Watches, Requests, Znodes);
            var listener = LateListener.Collect();
            Assert.Equal(2, listener.ValuesOf(Watches).Length);
            Assert.Equal(2, listener.ValuesOf(Znodes).Length);
            instruments.Add(listener.Instruments.Count);
        }

        Assert.Single(instruments.Distinct());
    });

    [Fact]
    public Task Collector_without_a_scope_finds_the_totals_of_a_process_that_has_only_hosts() => Isolated.RunAsync(static async () =>
    {
        using MetricCollector<long> failing = new(null, CoordinationDiagnostics.MeterName, "coordination.work.failing");

        await RunHostAsync();

        Assert.NotNull(failing.Instrument);
    });

    [Fact]
    public Task Replaced_instruments_end_with_the_next_host_and_not_with_their_last_user() => Isolated.RunAsync(static async () =>
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = NewClient(server);
        using (new ExporterModel())
            await RunHostAsync();
        var before = LateListener.Collect();

        await client.DisposeAsync();
        await server.DisposeAsync();
        Assert.Equal(before.Instruments, LateListener.Collect().Instruments);

        await RunHostAsync();
        Assert.DoesNotContain(LateListener.Collect().Instruments, static instrument => instrument.Name is Calls or Requests);
    });

    private static void AssertExports(ExporterModel exporter, params string[] names) => Assert.Empty(names.Except(exporter.Export()));

    private static async Task RunHostAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddEmbeddedCoordinationServer();
        builder.AddCoordination().AddLocks();
        using IHost host = builder.Build();
        await host.StartAsync(Cancellation);
        _ = host.Services.GetRequiredService<IDistributedLockProvider>();
        await host.Services.GetRequiredService<ICoordinationClient>().ExistsAsync("/", Cancellation);
        await host.StopAsync(Cancellation);
    }

    private static CoordinationClient NewClient(EmbeddedServer server) =>
        TestClient.From(new() { ConnectionString = server.ConnectionString }, new());

    private static async Task LockWithNewClientAsync(EmbeddedServer server)
    {
        await using CoordinationClient client = NewClient(server);
        await LockOnceAsync(client);
    }

    private static async Task LockOnceAsync(CoordinationClient client) =>
        await (await client.CreateLock("/lock").AcquireAsync(cancellationToken: Cancellation)).DisposeAsync();
}
