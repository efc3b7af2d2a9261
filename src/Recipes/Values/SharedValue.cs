using System.Diagnostics;
using System.Reactive.Linq;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Layout: one persistent znode that contains the value. All subscribers share the client's watch on the path.</summary>
internal sealed class SharedValue<T> : ISharedValue<T>
{
    /// <summary>The version that the server treats as "any version". A znode really has this version after 2^32 - 1 writes.</summary>
    private const int AnyVersion = -1;

    /// <summary>Less than a round trip. After a function that is this quick, another check would not narrow the window of an update.</summary>
    private static readonly TimeSpan QuickChange = TimeSpan.FromMicroseconds(100);

    private readonly RecipeContext _context;
    private readonly ValueFormat<T> _format;
    private readonly ValueZnode _znode;
    private readonly T _seed;
    private readonly IObservable<Versioned<T>> _views;
    private readonly AsyncSubject<bool> _disposed = new();
    private readonly IDisposable _subscription;
    private readonly Lock _gate = new();
    private Versioned<T> _current;
    private long _followed;

    public SharedValue(RecipeContext context, ZnodePath path, ValueFormat<T> format, T seed)
    {
        _context = context;
        Path = path;
        _format = format;
        _znode = new(context.Client, path, format);
        _seed = seed;
        _current = new(seed, 0, 0, Freshness.Suspended);
        _views = context.Client.Observe(path)
            .Select(Read)
            .Where(static view => view is not null)
            .Select(static view => view!)
            .TakeUntil(_disposed);
        _subscription = Observable.Using(
                () => new BackgroundLoop(context.Client, context.Time, $"Watching {path}", error => context.Logger.ValueNotFollowed(path, error)),
                loop => loop.Retry(context.Client.Observe(path), Suspend))
            .Subscribe(Follow, Suspend);
    }

    public ZnodePath Path { get; }

    public Versioned<T> Current
    {
        get
        {
            lock (_gate)
                return _current;
        }
    }

    public IDisposable Subscribe(IObserver<Versioned<T>> observer) => _views.Subscribe(observer);

    public IAsyncEnumerable<Versioned<T>> WatchAsync(CancellationToken cancellationToken = default) => _views.ReadLatestAsync(
        static (waiting, newer) => newer with { Freshness = ObservableReading.Merge(waiting.Freshness, newer.Freshness) },
        cancellationToken);

    public async ValueTask<Versioned<T>> GetAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return ToValue(await _context.Client.TryGetAsync(Path, cancellationToken), Freshness.Live);
    }

    public async ValueTask<Versioned<T>?> TrySetAsync(Versioned<T> expected, T value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(expected);
        await LeaveContext.Now();
        ReadOnlyMemory<byte> data = _format.Write(value);
        while (true)
        {
            ZnodeStat? latest = await LatestStatAsync(cancellationToken);
            long revision = latest is { } found && !ValueZnode.IsOnlyParent(found) ? found.Mzxid : 0;
            if (revision != expected.Revision)
                return null;
            if (await TryWriteAsync(latest, data, cancellationToken) is { } stat)
                return Written(value, stat);

            // A missing znode can have been created as a parent, which leaves the value unwritten.
            if (latest is not null)
                return null;
        }
    }

    public async ValueTask<Versioned<T>> SetAsync(T value, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return Written(value, await _znode.SetAsync(_format.Write(value), cancellationToken));
    }

    public async ValueTask<Versioned<T>> UpdateAsync(Func<T, T> change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        await LeaveContext.Now();
        return await UpdateQueue.RunAsync(_context.Client, Path, queue => UpdateExclusiveAsync(queue, change, cancellationToken), cancellationToken);
    }

    public ValueTask DisposeAsync()
    {
        _subscription.Dispose();
        _disposed.OnNext(true);
        _disposed.OnCompleted();
        return ValueTask.CompletedTask;
    }

    private async Task<Versioned<T>> UpdateExclusiveAsync(UpdateQueue queue, Func<T, T> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            Znode? read = await queue.ReadAsync(cancellationToken);
            long began = Stopwatch.GetTimestamp();
            T value = change(ToValue(read, Freshness.Live).Value);
            ReadOnlyMemory<byte> data = _format.Write(value);
            bool needsCheck = read is not null && Stopwatch.GetElapsedTime(began) > QuickChange;
            if (needsCheck && (await LatestStatAsync(cancellationToken))?.Mzxid != read!.Stat.Mzxid)
                continue;

            if (await TryWriteAsync(read?.Stat, data, cancellationToken) is { } stat)
            {
                queue.Wrote(data, stat);
                return Written(value, stat);
            }
        }
    }

    /// <summary>
    /// The server checks only a version, which starts again when a znode is deleted and re-created. A zxid never repeats, so callers compare
    /// that first.
    /// </summary>
    private async Task<ZnodeStat?> LatestStatAsync(CancellationToken cancellationToken)
    {
        await _context.Client.SyncAsync(Path, cancellationToken);
        return await _context.Client.ExistsAsync(Path, cancellationToken);
    }

    private Task<ZnodeStat?> TryWriteAsync(ZnodeStat? expected, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        expected?.Version == AnyVersion
            ? throw new InvalidOperationException(OneLine(
                $"Cannot compare-and-set {Path} because its version is -1, which matches any version. Call SetAsync once first."))
            : _znode.TryWriteAsync(expected?.Version, data, cancellationToken);

    private Versioned<T> ToValue(Znode? znode, Freshness freshness) => znode is null || ValueZnode.IsOnlyParent(znode.Stat)
        ? new(_seed, 0, 0, freshness)
        : new(_format.Read(znode, _seed), znode.Stat.Version, znode.Stat.Mzxid, freshness);

    /// <summary>
    /// Deserializes a watch result. Returns null if the data is unreadable, so that bad data does not end the subscribers' stream.
    /// </summary>
    private Versioned<T>? Read(ZnodeView view)
    {
        try
        {
            return ToValue(view.Current, view.Freshness);
        }
        catch (UnreadableValueException e)
        {
            _context.Logger.UnreadableValue(Path, e.Message);
            return null;
        }
    }

    /// <summary>
    /// Updates the cached value from a watch result. A result that is older than this instance's own write is ignored, because the next
    /// result shows that write. The first result after a resync is always used, because servers restored from a backup can have lower
    /// zxids.
    /// </summary>
    private void Follow(ZnodeView view)
    {
        Versioned<T>? read = Read(view);
        lock (_gate)
        {
            bool afterGap = _followed == 0 || view.Freshness == Freshness.Resynced;

            // _followed is the watched znode's czxid, or 0 if the cached revision cannot be compared with newer ones. That is the case if
            // the first result after a resync is unreadable.
            _followed = read is null && afterGap ? 0 : view.Current?.Stat.Czxid ?? 0;
            if (read is null || (!afterGap && view.Current?.Stat.Mzxid < _current.Revision))
                _current = _current with { Freshness = view.Freshness };
            else
                _current = read;
        }
    }

    /// <summary>Marks the cached value as stale after the watch fails.</summary>
    private void Suspend(Exception error)
    {
        lock (_gate)
        {
            _followed = 0;
            _current = _current with { Freshness = Freshness.Suspended };
        }
    }

    /// <summary>
    /// Stores this instance's own write in <c>Current</c> immediately, but only if the watch has already reported this znode. Otherwise,
    /// the znode could be created and deleted before the watch sees it, and <c>Current</c> would keep the written value forever.
    /// </summary>
    private Versioned<T> Written(T value, ZnodeStat stat)
    {
        var written = new Versioned<T>(value, stat.Version, stat.Mzxid);
        lock (_gate)
        {
            if (_followed == stat.Czxid && _current.Revision < stat.Mzxid)
                _current = written with { Freshness = _current.Freshness };
        }

        return written;
    }
}
