using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The instruments of queue consumers. An exception from a listener is caught, so that it cannot affect an item.</summary>
internal sealed class QueueMetrics(Meter meter, InstrumentAdvice<double> durations)
{
    // An application can have a queue for each tenant, so the number of tag values is limited.
    private const int MaxNames = 100;

    // The state of the process, which every meter reports. See RecipeMetrics.
    private static readonly ConcurrentDictionary<string, bool> Names = new(StringComparer.Ordinal);
    private static readonly ConcurrentDictionary<ZnodePath, int> Depths = new();

    private readonly Histogram<double> _duration = meter.CreateHistogram(
        "coordination.queue.process.duration", "s", "Duration of an attempt to process a queue item.", tags: null, durations);

    private readonly Counter<long> _crashes = meter.CreateCounter<long>(
        "coordination.queue.crashes", "{attempt}", "Number of attempts at a queue item whose consumer was found to have disappeared.");

    public Instrument Depth { get; } = meter.CreateObservableGauge(
        "coordination.queue.depth",
        static () => Depths.GroupBy(static queue => Tag(queue.Key)).Select(static queues => new Measurement<long>(queues.Sum(static queue => queue.Value), queues.Key)),
        "{item}",
        "Number of items in a queue when a consumer of this instance last looked for one.");

    /// <param name="depth">Null when the last consumer stops.</param>
    public static void SetDepth(ZnodePath queue, int? depth)
    {
        if (depth is { } items)
            Depths[queue] = items;
        else
            Depths.TryRemove(queue, out _);
    }

    public void Processed(ZnodePath queue, string outcome, TimeSpan elapsed) =>
        Shield(() => _duration.Record(elapsed.TotalSeconds, Tag(queue), new("coordination.outcome", outcome)));

    public void Crashed(ZnodePath queue) => Shield(() => _crashes.Add(1, Tag(queue)));

    private static KeyValuePair<string, object?> Tag(ZnodePath queue) => new(
        "coordination.queue.name",
        Names.ContainsKey(queue.Name) || (Names.Count < MaxNames && Names.GetOrAdd(queue.Name, value: true)) ? queue.Name : "_OTHER");

    private static void Shield(Action measure)
    {
        try
        {
            measure();
        }
        catch (Exception)
        {
            // An exception from a diagnostic listener must not affect the recipe.
        }
    }
}
