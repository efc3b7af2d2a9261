using System.Reactive.Linq;
using System.Reactive.Subjects;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A cache that subscribes to the znodes once and shares the latest view among all its readers.</summary>
internal sealed class ZnodeCache : IZnodeCache, IDisposable
{
    private readonly PooledStream<ZnodeCacheView> _views;
    private readonly IDisposable _subscription;
    private readonly Lock _gate = new();
    private volatile ReplaySubject<ZnodeCacheView> _latest = new(bufferSize: 1);
    private ZnodeCacheView _current;
    private bool _hasFailed;
    private bool _hasEnded;

    public ZnodeCache(RecipeContext context, ZnodePath root, CacheScope scope)
    {
        Root = root;
        Changes = context.Client.ObserveTree(root, CacheViews.OptionsOf(scope));
        _current = new(root, [], Freshness.Suspended);
        _views = new(Observable.Defer(() => _latest), CacheViews.Merge, context.Logger);
        _subscription = context.KeepWatching(root, CacheViews.Follow(context.Client, root, scope), Fail).Subscribe(Show, Fail, End);
    }

    public ZnodePath Root { get; }

    public ZnodeCacheView Current => Volatile.Read(ref _current);

    public IObservable<TreeChange> Changes { get; }

    public async ValueTask<ZnodeCacheView> GetAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return await _latest.WaitForAsync(static _ => true, cancellationToken);
    }

    public IAsyncEnumerable<ZnodeCacheView> WatchAsync(CancellationToken cancellationToken = default) =>
        _latest.ReadLatestAsync(CacheViews.Merge, cancellationToken);

    public IDisposable Subscribe(IObserver<ZnodeCacheView> observer) => _views.Subscribe(observer);

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Supports a service container that is disposed synchronously.</summary>
    public void Dispose()
    {
        _subscription.Dispose();
        End();
    }

    private void End()
    {
        lock (_gate)
            _hasEnded = true;
        _latest.OnCompleted();
    }

    private void Show(ZnodeCacheView view)
    {
        // A failure ends the existing subscriptions. Readers that arrive after the recovery get a new stream.
        lock (_gate)
        {
            if (_hasFailed && !_hasEnded)
                (_latest, _hasFailed) = (new(bufferSize: 1), false);
        }

        Volatile.Write(ref _current, view);
        _latest.OnNext(view);
    }

    /// <summary>Marks the last view as stale until the watch recovers.</summary>
    private void Fail(Exception error)
    {
        if (Current.Freshness != Freshness.Suspended)
            Show(Current.With(Freshness.Suspended));
        _hasFailed = true;
        _latest.OnError(error);
    }
}
