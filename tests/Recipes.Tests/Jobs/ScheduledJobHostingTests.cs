using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.Metrics.Testing;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

[Collection(nameof(ProcessWideTracing))]
public sealed class ScheduledJobHostingTests
{
    [Fact]
    public async Task Each_run_of_a_job_class_has_its_own_DI_scope_trace_and_metric_measurements()
    {
        var time = new FakeTimeProvider();
        var disposed = Channel.CreateUnbounded<Report>();
        var traces = Channel.CreateUnbounded<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span => _ = span.Parent is null && traces.Writer.TryWrite(span),
        };
        ActivitySource.AddActivityListener(listener);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton(disposed).AddEmbeddedCoordinationServer();
        builder.AddCoordination().AddScheduledJob<Report>("report", TimeSpan.FromMinutes(5));
        builder.Services.PostConfigureAll<ScheduledJobOptions>(options => options.TimeProvider = time);
        using IHost host = builder.Build();
        var meters = host.Services.GetRequiredService<IMeterFactory>();
        using var durations = new MetricCollector<double>(meters, CoordinationDiagnostics.MeterName, "coordination.job.duration");
        using var delays = new MetricCollector<double>(meters, CoordinationDiagnostics.MeterName, "coordination.job.delay");
        await host.StartAsync();

        for (int run = 1; run <= 2; run++)
        {
            time.Advance(TimeSpan.FromSeconds(301));
            Activity trace = await traces.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);
            Assert.Equal(("coordination.job.run", "succeeded"), (trace.OperationName, (string?)trace.GetTagItem("coordination.outcome")));
            Assert.True(disposed.Reader.TryRead(out Report? report));
            Assert.Same(trace, Assert.Single(report.Traces));
        }

        await host.StopAsync();
        Assert.Equal([1.0, 2.0], delays.GetMeasurementSnapshot().Select(static delay => delay.Value));
        Assert.Equal(["report", "report"], durations.GetMeasurementSnapshot().Select(static run => (string?)run.Tags["coordination.job.name"]));
    }

    private sealed class Report(Channel<Report> disposed) : IScheduledJob, IDisposable
    {
        public List<Activity?> Traces { get; } = [];

        public Task RunAsync(ScheduledJobContext context, CancellationToken cancellationToken)
        {
            Traces.Add(Activity.Current);
            return Task.CompletedTask;
        }

        public void Dispose() => disposed.Writer.TryWrite(this);
    }
}
