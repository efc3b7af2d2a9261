using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Caching;

/// <summary>A change of one key or tag that is not published yet.</summary>
internal sealed class PendingRemoval(ulong hash, ulong setId, long number)
{
    public ulong Hash => hash;

    /// <inheritdoc cref="Removal.SetId"/>
    public ulong SetId => setId;

    /// <summary>The position among this instance's changes, starting at 1.</summary>
    public long Number => number;

    /// <summary>The ID of the set value that this change replaced, or zero.</summary>
    public ulong ReplacedId { get; set; }

    /// <summary>Completes after the first attempt, with its failure or null.</summary>
    public TaskCompletionSource<Exception?> Attempted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>Keeps removals until they are published. Each bucket has one write in flight, which carries the removals that were waiting.</summary>
internal sealed partial class RemovalQueue : IDisposable
{
    /// <summary>The most failed removals that are kept for a bucket. More become one removal of all entries.</summary>
    private const int Capacity = 128;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, List<PendingRemoval>> _pending = [];

    /// <summary>The buckets in <see cref="_pending"/> that wait for a retry. All others are being written.</summary>
    private readonly HashSet<int> _failed = [];
    private readonly RemovalTracker _tracker;
    private readonly BackgroundLoop _loop;
    private readonly ITimer _retry;
    private volatile bool _isEmpty = true;
    private long _lastNumber;

    public RemovalQueue(RemovalTracker tracker, ICoordinationClient client, TimeProvider time, ILogger logger)
    {
        _tracker = tracker;
        _loop = new(client, time, $"Publishing cache removals at {tracker.Root}", error => PublishFailed(logger, error, tracker.Root.Value));
        _retry = time.CreateTimer(_ => Retry(), null, BackgroundLoop.RetryDelay, BackgroundLoop.RetryDelay);
        tracker.CaughtUp = Retry;
    }

    public PendingRemoval Add(int bucket, ulong hash, ulong setId = 0)
    {
        lock (_gate)
        {
            var removal = new PendingRemoval(hash, setId, ++_lastNumber);
            bool isIdle = _pending.TryAdd(bucket, []) || _failed.Remove(bucket);
            _pending[bucket].Add(removal);
            _isEmpty = false;
            if (isIdle)
                StartWriting(bucket);
            return removal;
        }
    }

    /// <summary>Returns the number of the latest unpublished removal that applies to an entry, or zero.</summary>
    public long LatestFor(ulong key, ulong[] tags)
    {
        if (_isEmpty)
            return 0;

        lock (_gate)
        {
            long latest = Math.Max(LatestIn(Buckets.All, 0), LatestIn(Buckets.OfKey(key), key));
            foreach (ulong tag in tags)
                latest = Math.Max(latest, LatestIn(Buckets.OfTag(tag), tag));
            return latest;
        }
    }

    public void Dispose()
    {
        _retry.Dispose();
        _loop.Dispose();
    }

    private long LatestIn(int bucket, ulong hash) =>
        _pending.GetValueOrDefault(bucket)?.FindLast(removal => removal.Hash == hash && removal.SetId == 0)?.Number ?? 0;

    private void Retry()
    {
        lock (_gate)
        {
            foreach (int bucket in _failed)
                StartWriting(bucket);
            _failed.Clear();
        }
    }

    private void StartWriting(int bucket) => _ = Task.Run(() => WriteAsync(bucket), CancellationToken.None);

    private async Task WriteAsync(int bucket)
    {
        try
        {
            for (PendingRemoval[] batch = Advance(bucket, []); batch.Length > 0; batch = Advance(bucket, batch))
                await _tracker.PublishAsync(bucket, batch);
        }
        catch (Exception e)
        {
            Fail(bucket, e);
        }
    }

    /// <summary>Completes the removals that were published, and returns the next ones.</summary>
    private PendingRemoval[] Advance(int bucket, PendingRemoval[] published)
    {
        lock (_gate)
        {
            List<PendingRemoval> waiting = _pending[bucket];
            waiting.RemoveRange(0, published.Length);
            if (waiting.Count == 0)
                _pending.Remove(bucket);
            _isEmpty = _pending.Count == 0;
            if (_loop.Failure is not null && !_pending.Values.Any(static list => list[0].Attempted.Task.IsCompleted))
                _loop.Succeeded();

            foreach (PendingRemoval removal in published)
                removal.Attempted.TrySetResult(null);
            return [.. waiting.Take(BucketRecord.Capacity)];
        }
    }

    /// <summary>Fails the callers that wait for a bucket, and keeps one removal for each of their keys.</summary>
    private void Fail(int bucket, Exception failure)
    {
        lock (_gate)
        {
            List<PendingRemoval> waiting = _pending[bucket];
            List<PendingRemoval> kept = [.. waiting.GroupBy(static removal => removal.Hash)
                .Select(static same => new PendingRemoval(same.Key, setId: 0, same.Last().Number))];
            foreach (PendingRemoval removal in waiting.Concat(kept))
                removal.Attempted.TrySetResult(failure);

            if (kept.Count > Capacity)
            {
                _pending.Remove(bucket);
                Add(Buckets.All, 0);
            }
            else
            {
                _pending[bucket] = kept;
                _failed.Add(bucket);
            }

            _loop.Failed(failure);
        }
    }

    [LoggerMessage(7001, LogLevel.Warning, "Cannot publish cache removals at {Path}. Other instances keep the entries until a retry succeeds.")]
    private static partial void PublishFailed(ILogger logger, Exception exception, string path);
}
