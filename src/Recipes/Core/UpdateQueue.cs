using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Serializes one client's optimistic updates of a path, in call order. If they ran concurrently, all but one would fail with a version
/// conflict on every try. A queue exists only while it has callers.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "No wait handle is created.")]
internal sealed class UpdateQueue
{
    // How many updates in a row may skip the read by reusing the previous result. Without a limit, this client could starve others.
    private const int MaxSkippedReads = 3;

    private readonly SemaphoreSlim _gate = new(1);
    private readonly ICoordinationClient _client;
    private readonly ZnodePath _path;
    private int _callers;
    private long _arrivals;
    private long _arrivalsAtLastUpdate;
    private (ConnectionUnavailableException Error, long Arrivals)? _outage;
    private Znode? _written;
    private int _skippedReads;
    private object? _lastBatch;

    private UpdateQueue(ICoordinationClient client, ZnodePath path) => (_client, _path) = (client, path);

    /// <summary>Returns the batch of the path's newest update, if it has one. A call that joins it keeps the order of calls.</summary>
    public static object? LastBatch(ICoordinationClient client, ZnodePath path)
    {
        Queues all = PerClient<Queues>.Of(client);
        lock (all)
            return all.GetValueOrDefault(path)?._lastBatch;
    }

    /// <summary>Runs an update after the client's earlier updates of the path have ended.</summary>
    /// <exception cref="ConnectionUnavailableException">This update, or one that it waited for, could not reach a server.</exception>
    public static Task<T> RunAsync<T>(
        ICoordinationClient client, ZnodePath path, Func<UpdateQueue, Task<T>> update, CancellationToken cancellationToken) =>
        RunAsync(client, path, batch: null, update, cancellationToken);

    /// <summary>Runs an update that later calls can find with <see cref="LastBatch"/>.</summary>
    public static async Task<T> RunAsync<T>(
        ICoordinationClient client, ZnodePath path, object? batch, Func<UpdateQueue, Task<T>> update, CancellationToken cancellationToken)
    {
        Queues all = PerClient<Queues>.Of(client);
        UpdateQueue? queue;
        long arrival;
        lock (all)
        {
            if (!all.TryGetValue(path, out queue))
                all.Add(path, queue = new(client, path));
            queue._callers++;
            queue._lastBatch = batch;
            arrival = Interlocked.Increment(ref queue._arrivals);
        }

        try
        {
            return await queue.RunExclusiveAsync(arrival, update, cancellationToken);
        }
        finally
        {
            lock (all)
            {
                if (--queue._callers == 0)
                    all.Remove(path);
            }
        }
    }

    /// <summary>
    /// Returns the znode as the previous update wrote it, or else reads it. The cached znode is used once, so a retry reads.
    /// </summary>
    public ValueTask<Znode?> ReadAsync(CancellationToken cancellationToken)
    {
        Znode? written = _skippedReads < MaxSkippedReads ? _written : null;
        _written = null;
        _skippedReads = written is null ? 0 : _skippedReads + 1;
        return written is null ? _client.TryGetAsync(_path, cancellationToken) : new(written);
    }

    /// <summary>Makes the next <see cref="ReadAsync"/> ask the server.</summary>
    public void ForgetWritten() => _written = null;

    /// <summary>Keeps the result of a successful write for the next update. The data is copied, because the caller may own it.</summary>
    public void Wrote(ReadOnlyMemory<byte> data, ZnodeStat stat) => _written = new(_path, data.ToArray(), stat);

    private async Task<T> RunExclusiveAsync<T>(long arrival, Func<UpdateQueue, Task<T>> update, CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            // If an update could not reach a server, fail all callers that were queued behind it. Otherwise each would time out in turn.
            if (_outage is { } outage && arrival <= outage.Arrivals)
                throw new ConnectionUnavailableException(outage.Error.Message, _path, outage.Error);

            // Do not reuse the result of a write that began before this call, because the caller may already have seen a newer state.
            if (arrival > _arrivalsAtLastUpdate)
                _written = null;
            _arrivalsAtLastUpdate = Interlocked.Read(ref _arrivals);
            try
            {
                return await update(this);
            }
            catch (ConnectionUnavailableException e)
            {
                _outage = (e, Interlocked.Read(ref _arrivals));
                throw;
            }
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Lock it to use it.</summary>
    private sealed class Queues : Dictionary<ZnodePath, UpdateQueue>;
}
