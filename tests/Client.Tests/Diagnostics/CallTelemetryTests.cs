using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Client.Tests;

public sealed class CallTelemetryTests : IClassFixture<EmbeddedServerFixture>, IDisposable
{
    private readonly EmbeddedServerFixture _server;
    private readonly ServiceProvider _meters = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ConcurrentQueue<string?> _errors = new();
    private readonly ActivityListener _spanListener;
    private readonly MeterListener _meterListener = new();
    private readonly ZnodePath _path = $"/{Guid.NewGuid():N}";

    public CallTelemetryTests(EmbeddedServerFixture server)
    {
        _server = server;
        _spanListener = new()
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = span =>
            {
                if (span.GetTagItem("coordination.path") is string at && at.StartsWith(_path.Value, StringComparison.Ordinal))
                    _spans.Enqueue(span);
            },
        };
        ActivitySource.AddActivityListener(_spanListener);
        var factory = _meters.GetRequiredService<IMeterFactory>();
        _meterListener.InstrumentPublished = (instrument, listener) =>
        {
            if (ReferenceEquals(instrument.Meter.Scope, factory) && instrument.Name == "coordination.client.operation.duration")
                listener.EnableMeasurementEvents(instrument);
        };
        _meterListener.SetMeasurementEventCallback<double>((_, _, tags, _) =>
            _errors.Enqueue(tags.ToArray().SingleOrDefault(static tag => tag.Key == "error.type").Value as string));
        _meterListener.Start();
    }

    public void Dispose()
    {
        _spanListener.Dispose();
        _meterListener.Dispose();
        _meters.Dispose();
    }

    [Fact]
    public async Task Expected_results_such_as_a_missing_znode_are_not_recorded_as_errors()
    {
        await using CoordinationClient client = NewClient(_server.ConnectionString);

        Assert.Null(await client.TryGetAsync(_path, Cancellation));
        Assert.Null(await client.ExistsAsync(_path, Cancellation));
        Assert.False(await client.DeleteAsync(_path, cancellationToken: Cancellation));
        using (var views = new Recorder<ZnodeView>(client.Observe(_path)))
            Assert.Null((await views.NextAsync()).Current);
        using (var views = new Recorder<ChildrenView>(client.ObserveChildren(_path)))
            Assert.Null((await views.NextAsync()).Current);
        await client.CreateAsync(_path / "a" / "b", options: new() { CreateParents = true }, cancellationToken: Cancellation);
        Assert.Null(await client.TrySetAsync(_path, default, 7, Cancellation));

        Assert.All(_spans, static span => Assert.Equal(ActivityStatusCode.Unset, span.Status));
        Assert.All(_spans, static span => Assert.Null(span.GetTagItem("error.type")));
        Assert.All(_errors, static error => Assert.Null(error));
        Assert.Equal("BadVersion", _spans.Single(static span => span.OperationName == "coordination.set").GetTagItem("coordination.result"));
        Assert.True(_errors.Count >= _spans.Count);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("localhost")]
    public async Task A_failed_call_records_the_error_type_and_the_server(string host)
    {
        int port = IPEndPoint.Parse(_server.ConnectionString).Port;
        await using CoordinationClient client = NewClient($"{host}:{port}");

        await Assert.ThrowsAsync<ZnodeNotFoundException>(async () => await client.SetAsync(_path, default, cancellationToken: Cancellation));

        Activity span = Assert.Single(_spans);
        Assert.Equal(ActivityStatusCode.Error, span.Status);
        Assert.Equal("NoNode", span.GetTagItem("error.type"));
        Assert.Equal(host, span.GetTagItem("server.address"));
        Assert.Equal(port, span.GetTagItem("server.port"));
        Assert.Equal(["NoNode"], _errors);
    }

    private CoordinationClient NewClient(string connectionString) => TestClient.From(
        new() { ConnectionString = connectionString }, new() { MeterFactory = _meters.GetRequiredService<IMeterFactory>() });
}
