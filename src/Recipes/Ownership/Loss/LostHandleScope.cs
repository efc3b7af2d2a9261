using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Records whether the code of one request lost a handle. Work that is canceled by a loss throws an ordinary cancellation or just ends early,
/// and disposal must not throw, so nothing else tells the web server the cause. Thread-safe.
/// </summary>
internal sealed class LostHandleScope(Func<object, bool> isStreaming, object request) : IDisposable
{
    private static readonly AsyncLocal<LostHandleScope?> Current = new();

    private readonly Lock _gate = new();

    // Null after the request, because the scope flows into work that outlasts it, and the web server reuses a request's objects.
    private object? _request = request;

    // The request's handles that are neither released nor disposed, by the path of their lock.
    private Dictionary<ZnodePath, HashSet<Entry>>? _open;

    // The locks whose lost handle was disposed while the response streamed, and that the request has not acquired again.
    private HashSet<ZnodePath>? _lostWhileStreaming;
    private volatile bool _hasDisposedLoss;
    private volatile bool _isCompleted;

    public static bool HasLoss => Current.Value is { } scope && (scope._hasDisposedLoss || scope.HasOpenLoss);

    /// <summary>Whether the application has ended the response itself, and so declared it whole.</summary>
    public static bool IsResponseCompleted => Current.Value is { _isCompleted: true };

    /// <summary>
    /// Whether the request streamed its response under a handle that it lost, and has not acquired that lock again. A response that begins
    /// after the disposal does not count, because the handler can have chosen it in view of the loss.
    /// </summary>
    public static bool IsResponseCutShort => Current.Value is { } scope && scope.HasStreamedUnderLoss && !scope._isCompleted;

    private bool HasStreamedUnderLoss
    {
        get
        {
            lock (_gate)
                return _lostWhileStreaming is { Count: > 0 } || (HasOpenLoss && IsStreaming);
        }
    }

    private bool HasOpenLoss
    {
        get
        {
            lock (_gate)
                return _open?.Values.Any(static entries => entries.Any(static entry => entry.IsLost)) == true;
        }
    }

    private bool IsStreaming => _request is not null && isStreaming(_request);

    /// <summary>Begins a scope for the rest of the calling async method. The request is read only after a loss.</summary>
    public static LostHandleScope Enter(Func<object, bool> isStreaming, object request) => Current.Value = new(isStreaming, request);

    /// <summary>Records an acquisition. Returns null outside a request.</summary>
    public static Entry? Acquired(ZnodePath path, CancellationToken lost) => Current.Value?.Add(path, lost);

    /// <summary>Records the disposal of a lost handle, which another request or background work may have acquired.</summary>
    public static void RecordLoss(Entry? entry)
    {
        Current.Value?._hasDisposedLoss = true;
        entry?.Scope.Remove(entry, isLost: true);
    }

    public static void RecordCompletion() => Current.Value?._isCompleted = true;

    public void Dispose()
    {
        lock (_gate)
            (_request, _open, _lostWhileStreaming) = (null, null, null);
    }

    private Entry? Add(ZnodePath path, CancellationToken lost)
    {
        lock (_gate)
        {
            if (_request is null)
                return null;

            _lostWhileStreaming?.Remove(path);
            _open ??= [];
            if (!_open.TryGetValue(path, out HashSet<Entry>? entries))
                _open.Add(path, entries = []);

            // A request can take a lock again before it disposes the lost handle.
            entries.RemoveWhere(static earlier => earlier.IsLost);
            Entry entry = new(this, path, lost);
            entries.Add(entry);
            return entry;
        }
    }

    private void Remove(Entry entry, bool isLost)
    {
        lock (_gate)
        {
            if (_open?.GetValueOrDefault(entry.Path) is not { } entries || !entries.Remove(entry))
                return;

            if (entries.Count == 0)
                _open.Remove(entry.Path);
            if (isLost && IsStreaming)
                (_lostWhileStreaming ??= []).Add(entry.Path);
        }
    }

    /// <summary>One handle of a request.</summary>
    internal sealed class Entry(LostHandleScope scope, ZnodePath path, CancellationToken lost)
    {
        public LostHandleScope Scope => scope;

        public ZnodePath Path => path;

        public bool IsLost => lost.IsCancellationRequested;

        /// <summary>Whether the calling code belongs to the request that acquired the handle.</summary>
        public bool IsInCurrentRequest => Current.Value == scope;

        /// <summary>Forgets a handle that is not lost. A lost one stays until its disposal, because it is released automatically.</summary>
        public void Released()
        {
            if (!IsLost)
                Forget();
        }

        public void Forget() => scope.Remove(this, isLost: false);
    }
}
