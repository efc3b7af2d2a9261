using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The lock inside a job or a partition has the tag of that recipe, so that it does not set off alerts on locks.</summary>
[Collection(nameof(ProcessWideTracing))]
public sealed class RecipeTagTests() : RecipeContract(new EmbeddedFixture())
{
    private const string Span = "coordination.lock.acquire";
    private const string Wait = "coordination.lock.wait.duration";
    private const string Hold = "coordination.lock.hold.duration";
    private const string Lost = "coordination.lock.lost";

    [Fact]
    public async Task Lock_has_the_tag_lock()
    {
        using var tags = new RecipeTags();

        await (await _one.CreateLock("/lock").AcquireAsync(cancellationToken: Cancellation)).DisposeAsync();

        tags.AssertOnly("lock", Span, Wait, Hold);
    }

    [Fact]
    public async Task Job_lease_has_the_tag_job()
    {
        using var tags = new RecipeTags();

        await using IJobRun? run = await _one.CreateJobLease("/lease").TryBeginAsync(cancellationToken: Cancellation);
        await DeleteHolderAsync("/lease/running", run!.HandleLostToken);

        await tags.UntilAsync(Hold);
        tags.AssertOnly("job", Span, Wait, Hold, Lost);
    }

    [Fact]
    public async Task Scheduled_job_has_the_tag_job()
    {
        using var tags = new RecipeTags();
        var time = new FakeTimeProvider();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddEmbeddedCoordinationServer();
        builder.AddCoordination().AddScheduledJob<Report>("report", TimeSpan.FromMinutes(5));
        builder.Services.PostConfigureAll<ScheduledJobOptions>(options => options.TimeProvider = time);
        using IHost host = builder.Build();
        await host.StartAsync(Cancellation);

        time.Advance(TimeSpan.FromSeconds(301));
        await tags.UntilAsync(Hold);
        await host.StopAsync(Cancellation);

        tags.AssertOnly("job", Wait, Hold);
    }

    [Fact]
    public async Task Partition_has_the_tag_partition()
    {
        using var tags = new RecipeTags();
        using var stop = new CancellationTokenSource();

        // Background work starts no trace, so the wait has a span only under a parent.
        using Activity parent = new Activity("test").Start();
        var started = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task running = _one.CreatePartitioner("/work", ["a"]).RunAsync(
            (_, token) =>
            {
                started.TrySetResult(token);
                return Task.Delay(Timeout.Infinite, token);
            },
            stop.Token);

        await DeleteHolderAsync("/work/partitions/a", await started.Task.WaitAsync(Hang.Limit));
        await tags.UntilAsync(Hold);
        await stop.CancelAsync();
        await running.WaitAsync(Hang.Limit);

        tags.AssertOnly("partition", Span, Wait, Hold, Lost);
    }

    private async Task DeleteHolderAsync(string queue, CancellationToken lost)
    {
        await _two.DeleteAsync($"{queue}/{Assert.Single(await RecipeFixture.ChildrenAsync(_two, queue))}", cancellationToken: Cancellation);
        await RecipeFixture.UntilAsync(() => lost.IsCancellationRequested, "the holder notices the loss");
    }

    private sealed class Report : IScheduledJob
    {
        public Task RunAsync(ScheduledJobContext context, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class RecipeTags : IDisposable
    {
        private readonly ConcurrentQueue<(string Name, object? Recipe)> _seen = [];
        private readonly MeterListener _meters = new();
        private readonly ActivityListener _spans = new()
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
        };

        public RecipeTags()
        {
            _meters.InstrumentPublished = static (instrument, listener) =>
            {
                if (instrument.Name is Wait or Hold or Lost)
                    listener.EnableMeasurementEvents(instrument);
            };
            _meters.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Add(instrument.Name, tags.ToArray()));
            _meters.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Add(instrument.Name, tags.ToArray()));
            _meters.Start();
            _spans.ActivityStopped = span => Add(span.OperationName, span.TagObjects);
            ActivitySource.AddActivityListener(_spans);
        }

        public Task UntilAsync(string name) => RecipeFixture.UntilAsync(() => _seen.Any(seen => seen.Name == name), $"{name} is recorded");

        public void AssertOnly(string recipe, params string[] names)
        {
            Assert.All(_seen, seen => Assert.Equal(recipe, seen.Recipe));
            Assert.Empty(names.Except(_seen.Select(static seen => seen.Name)));
        }

        public void Dispose()
        {
            _meters.Dispose();
            _spans.Dispose();
        }

        private void Add(string name, IEnumerable<KeyValuePair<string, object?>> tags)
        {
            foreach (KeyValuePair<string, object?> tag in tags.Where(static tag => tag.Key == "coordination.recipe"))
                _seen.Enqueue((name, tag.Value));
        }
    }
}
