using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Records which znodes in some subtrees have changed, so that you can update a copy without reading the whole tree again.</summary>
/// <remarks>
/// Unlike a watch stream, the tracker is ordered with the client's responses: when a read completes, every change that the server applied
/// before that read has been recorded. A tracker is valid for one connection. Start a new one when <see cref="TakeChanges"/> returns
/// <see langword="null"/>.
/// </remarks>
public sealed class ZnodeChangeTracker : IDisposable, IWatchListener
{
    private const int MaxPaths = 100_000;

    private readonly WatchedReads _reads;
    private readonly ZnodePath[] _roots;
    private readonly Action _onChange;
    private readonly int _history;
    private readonly Lock _gate = new();

    /// <summary>Server paths. Null after changes may have been missed.</summary>
    private HashSet<string>? _changed = new(StringComparer.Ordinal);

    private ZnodeChangeTracker(WatchedReads reads, ZnodePath[] roots, Action onChange) =>
        (_reads, _roots, _onChange, _history) = (reads, roots, onChange, reads.Validator.History);

    /// <summary>Starts tracking. The roots do not have to exist.</summary>
    /// <param name="client">The client whose session sets the watches.</param>
    /// <param name="roots">The roots of the subtrees.</param>
    /// <param name="onChange">A callback that runs on the thread pool when <see cref="TakeChanges"/> has a new result.</param>
    /// <param name="cancellationToken">A token that cancels the start.</param>
    /// <returns>The tracker, or <see langword="null"/> if the server has no recursive watches (ZooKeeper before 3.6).</returns>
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

    /// <summary>Returns the znodes that were created, set or deleted since the previous call.</summary>
    /// <returns>
    /// The paths, or <see langword="null"/> if changes may have been missed because the connection was lost, more than 100,000 paths were
    /// waiting, or the tracker is disposed.
    /// </returns>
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

    /// <summary>Finds the znodes of your copy that did not change between an earlier tracker and this one, by comparing their stats.</summary>
    /// <remarks>
    /// Read all other znodes again. List a znode's children unless the result contains as many of them as its new stat counts. The result
    /// is empty if the servers' data was replaced or restored, or if the earlier tracker belongs to another client.
    /// </remarks>
    /// <param name="earlier">The tracker that was valid when you read the znodes. It may be disposed.</param>
    /// <param name="znodes">The znodes as you last read them.</param>
    /// <param name="cancellationToken">A token that cancels the reads.</param>
    /// <returns>The znodes that are readable and unchanged, each with its current stat.</returns>
    public async ValueTask<IReadOnlyDictionary<ZnodePath, Znode>> FindUnchangedAsync(
        ZnodeChangeTracker earlier, IEnumerable<Znode> znodes, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        ArgumentNullException.ThrowIfNull(znodes);
        await LeaveContext.Now();
        return await _reads.Validator.FindUnchangedAsync(earlier._reads == _reads ? znodes : [], earlier._history, cancellationToken);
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
        // The suspension has already invalidated the tracker.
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
                Reply<EmptyRecord> reply = await operations.SendAsync("watch", root, call, cancellationToken, Answers.Unknown);
                if (reply.Error == ErrorCode.Unimplemented)
                    return null;
                if (reply.Error != ErrorCode.Ok)
                    throw Refusal.Of(reply.Error, "watch", root);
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
