using System.Collections.Concurrent;
using System.Diagnostics;

namespace Coordination.Bench.Partitions;

/// <param name="Timestamp">From <see cref="Stopwatch"/>, whose clock all processes share.</param>
internal sealed record WorkEvent(bool IsStart, string Instance, string Partition, long Timestamp);

/// <param name="Moves">How often work was interrupted.</param>
/// <param name="Shares">The number of partitions on each instance afterward.</param>
internal sealed record Rebalance(int Moves, TimeSpan LongestPause, TimeSpan Duration, int[] Shares);

/// <summary>Collects the starts and ends of work from all processes.</summary>
internal sealed class WorkLog(int partitions)
{
    // Longer than the partitioner's restart delay.
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1.2);
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(90);

    private readonly ConcurrentQueue<WorkEvent> _arrived = new();
    private readonly Dictionary<string, int> _shares = new(StringComparer.Ordinal);
    private readonly Dictionary<string, WorkEvent> _latest = new(StringComparer.Ordinal);

    private int[] Shares => [.. _shares.Values.Where(static share => share > 0)];

    public void Add(WorkEvent change) => _arrived.Enqueue(change);

    /// <summary>Makes a change, and waits until all partitions run on that many instances and no longer move.</summary>
    /// <exception cref="InvalidOperationException">A partition ran twice at the same time.</exception>
    public async Task<Rebalance> MeasureAsync(Action change, int instances)
    {
        long startedAt = Stopwatch.GetTimestamp();
        change();
        WorkEvent[] events = [.. (await CollectAsync(instances)).OrderBy(static next => next.Timestamp)];
        long longestPause = 0;
        foreach (WorkEvent next in events)
        {
            if (next.IsStart && _latest.TryGetValue(next.Partition, out WorkEvent? previous))
            {
                if (previous.IsStart)
                    throw new InvalidOperationException($"{next.Partition} ran on {previous.Instance} and {next.Instance} at the same time.");
                longestPause = Math.Max(longestPause, next.Timestamp - previous.Timestamp);
            }

            _latest[next.Partition] = next;
        }

        return new(
            events.Count(static next => !next.IsStart), Stopwatch.GetElapsedTime(0, longestPause),
            Stopwatch.GetElapsedTime(startedAt, events[^1].Timestamp), Shares);
    }

    private async Task<List<WorkEvent>> CollectAsync(int instances)
    {
        List<WorkEvent> events = [];
        var waiting = Stopwatch.StartNew();
        var quiet = Stopwatch.StartNew();
        while (quiet.Elapsed < QuietTime || Shares.Length != instances || Shares.Sum() != partitions)
        {
            if (waiting.Elapsed > WaitLimit)
                throw new TimeoutException($"{Shares.Sum()} of {partitions} partitions run, on {Shares.Length} of {instances} instances.");
            await Task.Delay(100);
            while (_arrived.TryDequeue(out WorkEvent? next))
            {
                events.Add(next);
                _shares[next.Instance] = _shares.GetValueOrDefault(next.Instance) + (next.IsStart ? 1 : -1);
                quiet.Restart();
            }
        }

        return events;
    }
}
