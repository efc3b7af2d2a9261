using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.Loader;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The recipes' metrics. Paths and lock names are never tags, because their cardinality is unbounded. Exceptions from listeners are caught,
/// so that they cannot prevent the release of a lock.
/// </summary>
internal sealed class RecipeMetrics
{
    public const string MeterName = CoordinationDiagnostics.MeterName;

    // An application can have a queue for each tenant, so the number of tag values is limited.
    private const int MaxQueueNames = 100;

    // Histogram buckets in seconds, sized for anything from an uncontended lock to a leadership term. Must be declared before Shared.
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600],
    };

    // Totals of the process by recipe, which every meter reports. OpenTelemetry keeps only one of several observations with the same name
    // and tags, so a total for each meter would hide the others. An application that never had such work has no entry, and so no series.
    private static readonly ConcurrentDictionary<string, long> Failing = new(StringComparer.Ordinal);
    private static readonly ConcurrentDictionary<string, long> Owned = new(StringComparer.Ordinal);
    private static readonly ConcurrentDictionary<ZnodePath, int> Depths = new();
    private static readonly ConcurrentDictionary<ZnodePath, double> Ages = new();
    private static readonly ConcurrentDictionary<string, bool> QueueNames = new(StringComparer.Ordinal);

    private static readonly SharedMeter<Instruments> WithoutHost = new(MeterName, static meter => new(meter), MayHaveCollector);

    /// <summary>The metrics of recipes that are created from a client without dependency injection.</summary>
    public static readonly RecipeMetrics Shared = new(WithoutHost);

    public static readonly RecipeMetrics None = new(shared: null);

    private readonly Instruments? _own;
    private readonly SharedMeter<Instruments>? _shared;

    public RecipeMetrics(IMeterFactory factory)
    {
        _own = new(factory.Create(new MeterOptions(MeterName)));
        WithoutHost.ReplaceAfter(_own.JobAbandoned);
    }

    private RecipeMetrics(SharedMeter<Instruments>? shared)
    {
        _shared = shared;

        // Publish the instruments now, so that a listener knows them before the first measurement.
        _ = Current;
    }

    private Instruments? Current => _own ?? _shared?.Current;

    /// <summary>
    /// A <c>MetricCollector</c> would silently miss every lock on new instruments. No API shows who listens, so the old ones stay if its
    /// library is loaded.
    /// </summary>
    private static bool MayHaveCollector() => AssemblyLoadContext.GetLoadContext(typeof(RecipeMetrics).Assembly)!.Assemblies
        .Any(static assembly => assembly.GetName().Name == "Microsoft.Extensions.Diagnostics.Testing");

    public static string Outcome(bool acquired) => acquired ? "acquired" : "given_up";

    public static void SetQueueDepth(ZnodePath queue, int depth) => Depths[queue] = depth;

    public static void RemoveQueueDepth(ZnodePath queue) => Depths.TryRemove(queue, out _);

    /// <param name="age">Null if it is not known.</param>
    public static void SetQueueAge(ZnodePath queue, TimeSpan? age)
    {
        if (age is { TotalSeconds: var seconds })
            Ages[queue] = seconds;
        else
            Ages.TryRemove(queue, out _);
    }

    /// <summary>Records the duration of a wait. <paramref name="recipe"/> is one of <see cref="RecipeNames"/>.</summary>
    public void Waited(string recipe, bool acquired, TimeSpan elapsed) =>
        Record(Current?.Wait, elapsed, Tag("coordination.recipe", recipe), Tag("coordination.outcome", Outcome(acquired)));

    public void Held(string recipe, TimeSpan elapsed) => Record(Current?.Hold, elapsed, Tag("coordination.recipe", recipe));

    public void Lost(string recipe, HoldLoss cause) =>
        Count(Current?.Lost, Tag("coordination.recipe", recipe), Tag("coordination.cause", cause switch
        {
            HoldLoss.Session => "session",
            HoldLoss.Deleted => "deleted",
            _ => "suspended",
        }));

    public void BrokenEntry() => Count(Current?.Broken);

    /// <summary>Records how late a scheduled run started. The set of job names is fixed at startup, so the name is a safe tag.</summary>
    public void JobStarted(string job, TimeSpan delay) => Record(Current?.JobDelay, delay, Tag("coordination.job.name", job));

    public void JobEnded(string job, string outcome, TimeSpan elapsed) =>
        Record(Current?.JobDuration, elapsed, Tag("coordination.job.name", job), Tag("coordination.outcome", outcome));

    /// <summary>Counts a scheduled run that was abandoned because its instance repeatedly crashed or lost the job's lock.</summary>
    public void JobAbandoned(string job) => Count(Current?.JobAbandoned, Tag("coordination.job.name", job));

    public void QueueItemProcessed(ZnodePath queue, string outcome, TimeSpan elapsed) =>
        Record(Current?.QueueDuration, elapsed, QueueTag(queue), Tag("coordination.outcome", outcome));

    public void QueueItemCrashed(ZnodePath queue) => Count(Current?.QueueCrashes, QueueTag(queue));

    public void FailingChanged(string recipe, int change) => Add(Failing, recipe, change);

    public void OwnedPartitionsChanged(int change) => Add(Owned, RecipeNames.Partition, change);

    private void Add(ConcurrentDictionary<string, long> totals, string recipe, int change)
    {
        if (this != None)
            totals.AddOrUpdate(recipe, static (_, added) => added, static (_, total, added) => total + added, (long)change);
    }

    private static void Record(Histogram<double>? instrument, TimeSpan elapsed, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        try
        {
            instrument?.Record(elapsed.TotalSeconds, tags);
        }
        catch (Exception)
        {
            // An exception from a diagnostic listener must not affect the recipe.
        }
    }

    private static void Count(Counter<long>? instrument, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        try
        {
            instrument?.Add(1, tags);
        }
        catch (Exception)
        {
            // An exception from a diagnostic listener must not affect the recipe.
        }
    }

    private static KeyValuePair<string, object?> Tag(string key, object? value) => new(key, value);

    private static KeyValuePair<string, object?> QueueTag(ZnodePath queue) => Tag(
        "coordination.queue.name",
        QueueNames.ContainsKey(queue.Name) || (QueueNames.Count < MaxQueueNames && QueueNames.GetOrAdd(queue.Name, value: true)) ? queue.Name : "_OTHER");

    private sealed class Instruments(Meter meter)
    {
        public Histogram<double> Wait { get; } = meter.CreateHistogram<double>(
            "coordination.lock.wait.duration",
            "s",
            "Time spent waiting for a lock, lease or leadership, whether or not it was acquired.",
            tags: null,
            Durations);

        public Histogram<double> Hold { get; } = meter.CreateHistogram<double>(
            "coordination.lock.hold.duration",
            "s",
            "Time from acquiring a lock, lease or leadership until it was released or lost.",
            tags: null,
            Durations);

        public Counter<long> Lost { get; } = meter.CreateCounter<long>(
            "coordination.lock.lost", "{hold}", "Number of locks, leases and leadership terms that were lost before they were released.");

        public Counter<long> Broken { get; } = meter.CreateCounter<long>(
            "coordination.discovery.broken_entries", "{entry}", "Number of service entries skipped because they could not be parsed.");

        public Histogram<double> JobDuration { get; } = meter.CreateHistogram<double>(
            "coordination.job.duration", "s", "Duration of an attempt of a scheduled job.", tags: null, Durations);

        public Histogram<double> JobDelay { get; } = meter.CreateHistogram<double>(
            "coordination.job.delay", "s", "Time from an occurrence of a scheduled job until its first attempt started.", tags: null, Durations);

        public Counter<long> JobAbandoned { get; } = meter.CreateCounter<long>(
            "coordination.job.abandoned", "{occurrence}", "Number of occurrences of a scheduled job that were abandoned after lost attempts.");

        public Histogram<double> QueueDuration { get; } = meter.CreateHistogram<double>(
            "coordination.queue.process.duration", "s", "Duration of an attempt to process a queue item.", tags: null, Durations);

        public Counter<long> QueueCrashes { get; } = meter.CreateCounter<long>(
            "coordination.queue.crashes", "{attempt}", "Number of attempts at a queue item whose consumer was found to have disappeared.");

        public Instrument QueueDepth { get; } = meter.CreateObservableGauge(
            "coordination.queue.depth",
            static () => Depths.GroupBy(static queue => QueueTag(queue.Key))
                .Select(static queues => new Measurement<long>(queues.Sum(static queue => queue.Value), queues.Key)),
            "{item}",
            "Number of items in a queue when a consumer of this instance last looked for one.");

        public Instrument QueueAge { get; } = meter.CreateObservableGauge(
            "coordination.queue.oldest.age",
            static () => Ages.GroupBy(static queue => QueueTag(queue.Key))
                .Select(static queues => new Measurement<double>(queues.Max(static queue => queue.Value), queues.Key)),
            "s",
            "Time for which the oldest item that waits in a worker's queue has been due.");

        public Instrument FailingWork { get; } = meter.CreateObservableUpDownCounter(
            "coordination.work.failing",
            static () => Failing.Select(static total => new Measurement<long>(total.Value, Tag("coordination.recipe", total.Key))),
            "{worker}",
            "Number of elected services and partitions that keep failing on this instance.");

        public Instrument OwnedPartitions { get; } = meter.CreateObservableUpDownCounter(
            "coordination.partitions.owned",
            static () => Owned.Select(static total => new Measurement<long>(total.Value)),
            "{partition}",
            "Number of partitions that are assigned to this instance.");
    }
}
