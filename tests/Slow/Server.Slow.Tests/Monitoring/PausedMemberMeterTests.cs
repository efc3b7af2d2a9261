using System.Diagnostics.Metrics;
using Coordination.Server.Diagnostics;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Slow.Tests.Monitoring;

/// <summary>The meter listener observes every server in the process, so this test runs alone.</summary>
[Collection(nameof(Exclusive))]
public sealed class PausedMemberMeterTests
{
    [Fact]
    public async Task Collecting_metrics_does_not_hang_on_a_paused_member_when_the_clock_is_stopped()
    {
        int measurements = 0;
        using MeterListener listener = new()
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (instrument is { IsObservable: true, Meter.Name: ServerMetrics.MeterName })
                    self.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<long>((_, _, _, _) => measurements++);
        listener.Start();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new() { TimeProvider = new FakeTimeProvider() });
        await ensemble.PauseAsync(1);

        await Task.Run(listener.RecordObservableInstruments).WaitAsync(Hang.Limit);

        Assert.NotEqual(0, measurements);
    }
}
