using Coordination.Protocol;

namespace Coordination.Client;

/// <inheritdoc cref="IZnodeChangeTracker"/>
internal sealed class ZnodeChangeTracker : IZnodeChangeTracker, IWatchListener
{
    private const int MaxPaths = 100_000;

    private readonly WatchedReads _reads;
    private readonly ZnodePath[] _roots;
    private readonly Action _onChange;
    private readonly int _history;
    private readonly Lock _gate = new();

    /// <summary>The server paths that have changed, or null if changes may have been missed.</summary>
    private HashSet<string>? _changed = new(StringComparer.Ordinal);

    private ZnodeChangeTracker(WatchedReads reads, ZnodePath[] roots, Action onChange) =>
        (_reads, _roots, _onChange, _history) = (reads, roots, onChange, reads.Validator.History);

    /// <summary>Starts tracking, or returns null if the server has no recursive watches (ZooKeeper before 3.6).</summary>
    public static ValueTask<ZnodeChangeTracker?> TryStartAsync(
        CoordinationClient client, IEnumerable<ZnodePath> roots, Action onChange, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(roots);
        ArgumentNullException.ThrowIfNull(onChange);
        ZnodePath[] paths = [.. roots.Distinct()];
        return client.CallAsync(
            static (parts, start, token) => new ZnodeChangeTracker(parts.Reads, start.Paths, start.OnChange).WatchAsync(token),
            (Paths: paths, OnChange: onChange),
            cancellationToken);
    }

    /// <inheritdoc/>
    public IReadOnlyCollection<ZnodePath>? TakeChanges()
    {
        HashSet<string> taken;
        lock (_gate)
        {
            if (_changed is null)
                return null;
            (taken, _changed) = (_changed, new(StringComparer.Ordinal));
        }

        return [.. taken.Select(_reads.Operations.Paths.FromServer)];
    }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyDictionary<ZnodePath, Znode>> FindUnchangedAsync(
        IZnodeChangeTracker earlier, IEnumerable<Znode> znodes, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        ArgumentNullException.ThrowIfNull(znodes);
        await LeaveContext.Now();
        return earlier is ZnodeChangeTracker previous && previous._reads == _reads
            ? await _reads.Validator.FindUnchangedAsync(znodes, previous._history, cancellationToken)
            : new Dictionary<ZnodePath, Znode>();
    }

    /// <summary>Stops tracking and removes the watches.</summary>
    public void Dispose()
    {
        lock (_gate)
            _changed = null;
        foreach (ZnodePath root in _roots)
            _reads.Remove(WatchKind.Recursive, root, this);
    }

    /// <inheritdoc/>
    void IWatchListener.OnEvent(WatchEventType type, string path) => Record(path);

    /// <inheritdoc/>
    void IWatchListener.OnSuspended() => Record(path: null);

    /// <inheritdoc/>
    void IWatchListener.OnDisarmed() => Record(path: null);

    /// <inheritdoc/>
    void IWatchListener.OnReconnected()
    {
        // OnSuspended has already invalidated the tracker.
    }

    private void Record(string? path)
    {
        lock (_gate)
        {
            if (_changed is null)
                return;
            if (path is null || _changed.Count == MaxPaths)
                _changed = null;
            else if (!_changed.Add(path) || _changed.Count > 1)
                return;
        }

        _ = Task.Run(_onChange, CancellationToken.None);
    }

    private async ValueTask<ZnodeChangeTracker?> WatchAsync(CancellationToken cancellationToken)
    {
        ZnodeOperations operations = _reads.Operations;
        bool isWatching = false;
        try
        {
            foreach (ZnodePath root in _roots)
            {
                _reads.Add(WatchKind.Recursive, root, this);
                var call = new AddRecursiveWatchCall(operations.Paths.ToServer(root), root);
                Reply<EmptyRecord> reply = await operations.SendAsync("watch", root, call, cancellationToken, ExpectedErrors.Unknown);
                if (reply.Error == ErrorCode.Unimplemented)
                    return null;
                if (reply.Error != ErrorCode.Ok)
                    throw ServerErrors.Of(reply.Error, "watch", root);

                // Servers accept a watch on an unreadable root and withhold its events. This read reports the missing permission.
                await operations.ExistsAsync(root, cancellationToken);
            }

            isWatching = true;
            return this;
        }
        finally
        {
            if (!isWatching)
                Dispose();
        }
    }
}
