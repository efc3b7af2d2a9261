using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Diagnostics.Metrics.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A <c>MetricCollector</c> listens only to the first instrument that matches, so that instrument must stay in use.</summary>
[Collection(nameof(ProcessWideTracing))]
public sealed class MetricCollectorTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Collector_measures_a_direct_client_after_an_unrelated_host_is_disposed(bool isCreatedLater)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient early = TestClient.From(new() { ConnectionString = server.ConnectionString }, new());
        using MetricCollector<double> waits = new(null, CoordinationDiagnostics.MeterName, "coordination.lock.wait.duration");
        using MetricCollector<double> calls = new(null, CoordinationDiagnostics.MeterName, "coordination.client.operation.duration");
        using MetricCollector<long> znodes = new(null, "Coordination.Server", "coordination.server.znodes");
        await LockOnceAsync(early);

        await MeterLifetimeTests.RunHostAsync();
        calls.Clear();
        await using CoordinationClient late = TestClient.From(new() { ConnectionString = server.ConnectionString }, new());
        await LockOnceAsync(isCreatedLater ? late : early);
        znodes.RecordObservableInstruments();

        Assert.Equal(2, waits.GetMeasurementSnapshot().Count);
        Assert.NotEmpty(calls.GetMeasurementSnapshot());
        Assert.NotEmpty(znodes.GetMeasurementSnapshot());
    }

    private static async Task LockOnceAsync(CoordinationClient client) =>
        await (await client.CreateLock("/lock").AcquireAsync(cancellationToken: Cancellation)).DisposeAsync();
}
