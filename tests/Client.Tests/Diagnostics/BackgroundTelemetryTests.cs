using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Client.Tests;

public sealed class BackgroundTelemetryTests : IClassFixture<EmbeddedServerFixture>, IDisposable
{
    private readonly EmbeddedServerFixture _server;
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ActivityListener _listener;
    private readonly ZnodePath _path = $"/{Guid.NewGuid():N}";

    public BackgroundTelemetryTests(EmbeddedServerFixture server)
    {
        _server = server;
        _listener = new()
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = span =>
            {
                if (span.GetTagItem("coordination.path") is string path && path == _path.Value)
                    _spans.Enqueue(span);
            },
        };
        ActivitySource.AddActivityListener(_listener);
    }

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task Watches_and_guaranteed_deletes_start_no_root_spans()
    {
        await using CoordinationClient client = _server.Connect();
        using var views = new Recorder<ZnodeView>(client.Observe(_path));
        using var children = new Recorder<ChildrenView>(client.ObserveChildren(_path));
        using var tree = new Recorder<TreeChange>(client.ObserveTree(_path));

        await client.CreateAsync(_path, cancellationToken: Cancellation);
        await views.UntilAsync(static view => view.Current is not null);
        await children.UntilAsync(static view => view.Current is not null);
        await tree.UntilAsync(static change => change.Kind == TreeChangeKind.Created);
        Task waiting = client.WaitUntilDeletedAsync(_path, Cancellation).AsTask();
        await client.DeleteAsync(_path, options: new() { Guaranteed = true }, cancellationToken: Cancellation);
        await waiting;

        Assert.Equal(["coordination.create"], _spans.Select(static span => span.OperationName));
    }

    [Fact]
    public async Task The_span_of_WaitUntilDeleted_is_a_child_of_the_callers_current_activity()
    {
        await using CoordinationClient client = _server.Connect();
        using Activity request = new Activity("request").Start();

        await client.WaitUntilDeletedAsync(_path, Cancellation);

        Assert.Equal(request.SpanId, Assert.Single(_spans).ParentSpanId);
    }

    [Fact]
    public async Task SuppressRootSpans_drops_spans_without_an_active_parent_until_it_is_disposed()
    {
        await using CoordinationClient client = _server.Connect();
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task loop;
        using (CoordinationDiagnostics.SuppressRootSpans())
        {
            await client.SyncAsync(_path, Cancellation);
            using Activity request = new Activity("request").Start();
            await client.ExistsAsync(_path, Cancellation);
            loop = Task.Run(
                async () =>
                {
                    await ended.Task.WaitAsync(Cancellation);
                    await client.SyncAsync(_path, Cancellation);
                },
                Cancellation);
        }

        ended.SetResult();
        await loop;
        await client.TryGetAsync(_path, Cancellation);

        Assert.Equal(["coordination.exists", "coordination.get"], _spans.Select(static span => span.OperationName));
    }

    [Fact]
    public async Task Duration_histogram_buckets_range_from_microseconds_to_the_operation_timeout()
    {
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        IMeterFactory factory = services.GetRequiredService<IMeterFactory>();
        await using var client = TestClient.From(new() { ConnectionString = _server.ConnectionString }, new() { MeterFactory = factory });
        IReadOnlyList<double>? buckets = null;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (ReferenceEquals(instrument.Meter.Scope, factory) && instrument is Histogram<double> histogram)
                buckets = histogram.Advice?.HistogramBucketBoundaries;
        };

        listener.Start();

        Assert.NotNull(buckets);
        Assert.InRange(buckets[0], 0.00001, 0.0001);
        Assert.InRange(buckets[^1], new CoordinationOptions().OperationTimeout.TotalSeconds, 60);
        Assert.All(buckets.Zip(buckets.Skip(1)), static pair => Assert.InRange(pair.Second / pair.First, 1.5, 3.01));
    }
}
