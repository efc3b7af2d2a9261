using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

[Collection(nameof(ProcessWideTracing))]
public sealed class RecipeTelemetryTests() : RecipeContract(new EmbeddedFixture())
{
    [Fact]
    public void Duration_histogram_buckets_range_from_milliseconds_to_minutes()
    {
        using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var factory = services.GetRequiredService<IMeterFactory>();
        List<Histogram<double>> histograms = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Scope == factory && instrument is Histogram<double> histogram)
                histograms.Add(histogram);
        };
        listener.Start();

        _ = new RecipeMetrics(factory);

        Assert.Equal(5, histograms.Count);
        Assert.All(histograms, static histogram =>
        {
            IReadOnlyList<double> buckets = histogram.Advice?.HistogramBucketBoundaries ?? [];
            Assert.Contains(buckets, static seconds => seconds <= 0.005);
            Assert.Contains(buckets, static seconds => seconds >= 600);
        });
    }

    [Fact]
    public async Task Application_calls_are_traced_but_background_work_of_recipes_is_not()
    {
        string root = $"/{Guid.NewGuid():N}";
        var spans = new ConcurrentQueue<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span =>
            {
                if (span.GetTagItem("coordination.path") is string path && path.StartsWith(root, StringComparison.Ordinal))
                    spans.Enqueue($"{span.OperationName} {path}");
            },
        };
        ActivitySource.AddActivityListener(listener);

        await using (IPersistentNode member = _one.CreateGroup($"{root}/group").Join())
            await member.WaitUntilPresentAsync();
        await using (var reader = new Reader(_one, $"{root}/own"))
        {
            var context = RecipeContext.Of(_one);
            ElectedServiceOptions options = new();
            reader.Attach(new LeaderLatch(context, $"{root}/leader", options), context.Logger, context.Time, options);
            await reader.StartAsync(CancellationToken.None);
            await reader.HasRead.Task.WaitAsync(Hang.Limit);
        }

        Assert.Equal([$"coordination.exists {root}/own"], spans);
    }

    private sealed class Reader(ICoordinationClient client, string path) : ElectedBackgroundService
    {
        public TaskCompletionSource HasRead { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            await client.ExistsAsync(path, stoppingToken);
            HasRead.SetResult();
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
