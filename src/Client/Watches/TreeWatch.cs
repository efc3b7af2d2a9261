using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Watches a subtree for one subscriber with a persistent recursive watch, or with one-shot watches on every znode if the server lacks
/// recursive watches. Events only select the paths to read. The reported changes come from comparing those reads with a copy of the tree.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer, and its wait handle is never used.")]
internal sealed class TreeWatch : WatchPump
{
    private readonly WatchedReads _reads;
    private readonly ZnodePath _root;
    private readonly int _maxDepth;
    private readonly ILogger _log;
    private readonly TreeDelivery _delivery;
    private readonly TreeCopy _copy = new();
    private readonly TreeReader _reader;
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _dirtyGate = new();
    private HashSet<string> _dirty = new(StringComparer.Ordinal);
    private int _history;
    private bool _recursive = true;
    private bool _armed;
    private bool _isDisarmed;
    private bool _initialized;
    private bool _gap;

    public TreeWatch(WatchedReads reads, ZnodePath root, TreeObserveOptions options, IObserver<TreeChange> observer, ILogger log)
        : base(reads.Loop.Time)
    {
        _reads = reads;
        _root = root;
        _maxDepth = options.MaxDepth ?? int.MaxValue;
        _log = log;
        _delivery = new(Math.Max(1, options.BufferSize), observer, log, Stop);
        _reader = new(reads, root, _maxDepth);
    }

    public void Start()
    {
        _reads.Add(WatchKind.Recursive, _root, this);
        Signal(WatchSignals.Changed);
    }

    public void Stop()
    {
        _delivery.Stop();
        End(null);
    }

    /// <summary>Stops watching. The subscriber's stream then fails with the error, or completes normally if the error is null.</summary>
    public void End(Exception? error)
    {
        StopPump();

        // Cancel before removing the listener. Otherwise, a queued request could set a recursive watch that has no listener, and on servers
        // before 3.9 that watch would replace other watches on the same path.
        _ended.Cancel();
        _reads.Remove(WatchKind.Recursive, _root, this);
        StopListening();
        _delivery.Complete(error);
    }

    /// <inheritdoc/>
    public override void OnEvent(WatchEventType type, string path)
    {
        lock (_dirtyGate)
            _dirty.Add(path);
        base.OnEvent(type, path);
    }

    /// <inheritdoc/>
    public override void OnDisarmed()
    {
        Volatile.Write(ref _isDisarmed, true);
        base.OnDisarmed();
    }

    /// <inheritdoc/>
    protected override void OnFatal(Exception error) => End(error);

    /// <inheritdoc/>
    protected override async Task StepAsync(WatchSignals signals, CancellationToken suspended)
    {
        try
        {
            await ReadAsync(signals, suspended);
        }
        finally
        {
            // Reads that were in flight when the watch ended may have added listeners afterward.
            if (HasEnded)
                StopListening();
        }
    }

    private async Task ReadAsync(WatchSignals signals, CancellationToken suspended)
    {
        if (signals.HasFlag(WatchSignals.Suspended) && _initialized && !_gap)
        {
            _gap = true;
            _delivery.Add(new(TreeChangeKind.Suspended, _root, null, null));
        }

        if ((signals & (WatchSignals.Changed | WatchSignals.Reconnected)) == WatchSignals.None)
            return;
        if (Interlocked.Exchange(ref _isDisarmed, false))
        {
            // The server's watch is gone and changes may have been missed, so read the whole subtree again. A recursive watch must be set
            // again first. One-shot watches need no extra step, because the reads set them.
            _armed &= !_recursive;
            _gap |= _initialized;
        }

        if (!_armed)
            await ArmAsync();

        HashSet<string> dirty;
        lock (_dirtyGate)
            (dirty, _dirty) = (_dirty, new(StringComparer.Ordinal));
        if (!_initialized || _gap || signals.HasFlag(WatchSignals.Reconnected))
            await ReadAllAsync(suspended);
        else
            await ReadDirtyAsync(dirty, suspended);
    }

    private async ValueTask ArmAsync()
    {
        ZnodeOperations operations = _reads.Operations;
        var call = new AddRecursiveWatchCall(operations.Paths.ToServer(_root), _root);
        Reply<EmptyRecord> reply = await operations.SendAsync("watch", _root, call, _ended.Token, ExpectedErrors.Unknown);
        if (reply.Error is not (ErrorCode.Ok or ErrorCode.Unimplemented))
            throw ServerErrors.Of(reply.Error, "watch", _root);

        _armed = true;
        if (reply.Error == ErrorCode.Ok)
            return;

        // The server has no recursive watches, so fall back to one-shot watches, which the following reads set. The server's rejection also
        // triggered OnDisarmed. Clear that flag, because there is no watch to restore.
        _recursive = false;
        Volatile.Write(ref _isDisarmed, false);
        _log.RecursiveWatchMissing(_root.Value);
    }

    private async ValueTask ReadAllAsync(CancellationToken cancellationToken)
    {
        // _gap means that changes may have been missed. It stays set until this read succeeds, so that after a failure the next step reads
        // the whole subtree again instead of only the changed paths.
        bool first = !_initialized;
        _gap |= !first;
        int history = _reads.Validator.History;

        // With a recursive watch, later changes are already being reported, so unchanged znodes need not be read again. With one-shot
        // watches, every znode must be read, because the read sets its watch.
        IReadOnlyDictionary<ZnodePath, Znode> read = _recursive
            ? await _reader.ReadRestAsync(await _reads.Validator.FindUnchangedAsync(_copy.Znodes, _history, cancellationToken), cancellationToken)
            : await _reader.ReadAsync(_root, this, static _ => false, cancellationToken);
        _copy.ReplaceAll(read, _delivery.Add);
        _history = history;
        if (first || _gap)
            _delivery.Add(new(first ? TreeChangeKind.Initialized : TreeChangeKind.Resynced, _root, null, null));
        _initialized = true;
        _gap = false;
    }

    private async ValueTask ReadDirtyAsync(HashSet<string> dirty, CancellationToken cancellationToken)
    {
        ZnodePath[] paths =
        [
            .. dirty.Select(serverPath => _reads.Operations.Paths.FromServer(serverPath))
                .Where(path => path.IsAtOrBelow(_root) && _reader.DepthOf(path) <= _maxDepth),
        ];
        Array.Sort(paths);
        try
        {
            await (_recursive ? ReadChangedAsync(paths, cancellationToken) : ReadChangedAndRewatchAsync(paths, cancellationToken));
        }
        catch
        {
            // The next step reads these paths again.
            lock (_dirtyGate)
                _dirty.UnionWith(dirty);
            throw;
        }
    }

    // The reads are pipelined, so a burst of changes does not take one round trip per znode.
    private async Task ReadChangedAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        Action<TreeChange> report = _delivery.Add;
        foreach (ZnodePath[] batch in paths.Chunk(TreeReader.AtOnce))
        {
            Znode?[] read = await Task.WhenAll(Array.ConvertAll(batch, path => _reader.ReadDataAsync(path, cancellationToken)));
            for (int i = 0; i < batch.Length; i++)
                _copy.Replace(batch[i], read[i], report);
        }
    }

    // Skip descendants that are already cached, because their own watches report their changes and their deletion.
    private async Task ReadChangedAndRewatchAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        foreach (ZnodePath path in paths)
        {
            IReadOnlyDictionary<ZnodePath, Znode> read = await _reader.ReadAsync(path, this, _copy.Contains, cancellationToken);
            if (read.Count == 0)
                _copy.Replace(path, null, _delivery.Add);
            else
                _copy.PutAll(read, _delivery.Add);
        }

        if (_reader.Listening.Count != _copy.Count)
            ForgetAbsent();
    }

    // Without recursive watches, each znode has its own listeners. Remove those of deleted znodes, except the root's.
    private void ForgetAbsent()
    {
        foreach (ZnodePath path in _reader.Listening.Keys)
        {
            if (path != _root && !_copy.Contains(path))
                StopListening(path);
        }
    }

    private void StopListening()
    {
        foreach (ZnodePath path in _reader.Listening.Keys)
            StopListening(path);
    }

    private void StopListening(ZnodePath path)
    {
        if (!_reader.Listening.TryRemove(path, out _))
            return;

        _reads.Remove(WatchKind.Data, path, this);
        _reads.Remove(WatchKind.Children, path, this);
    }
}
