using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Watches one path for all its subscribers. It reads with a watch, publishes the view if it changed, and reads again after each event. It
/// exists from the first subscription until the last one ends.
/// </summary>
internal abstract class ViewWatch<TView>(ViewTraits<TView> traits, ClientTime time, ILogger log) : WatchPump(time)
    where TView : class
{
    private readonly Lock _subscribersGate = new();
    private readonly List<ViewDelivery<TView>> _subscribers = [];
    private TView? _latest;
    private bool _hasEnded;
    private Exception? _error;
    private bool _gap;

    public void Start()
    {
        StartListening();
        Signal(WatchSignals.Changed);
    }

    /// <summary>Adds a subscriber and sends it the latest view. <c>onFailed</c> is called after the observer has thrown.</summary>
    public ViewDelivery<TView> Add(IObserver<TView> observer, Action onFailed)
    {
        var delivery = new ViewDelivery<TView>(traits, observer, log, onFailed);
        lock (_subscribersGate)
        {
            if (_hasEnded)
            {
                delivery.Complete(_error);
                return delivery;
            }

            _subscribers.Add(delivery);
            if (_latest is not null)
                delivery.Show(_latest);
        }

        return delivery;
    }

    public void Remove(ViewDelivery<TView> delivery)
    {
        delivery.Stop();
        lock (_subscribersGate)
            _subscribers.Remove(delivery);
    }

    /// <summary>
    /// Stops watching. The remaining subscribers' streams fail with the error, or complete normally if the error is null.
    /// </summary>
    public void End(Exception? error)
    {
        StopPump();
        StopListening();
        lock (_subscribersGate)
        {
            // Keep the result of the first End call, for subscribers that arrive while the watch is ending.
            _error = _hasEnded ? _error : error;
            _hasEnded = true;
            foreach (ViewDelivery<TView> delivery in _subscribers)
                delivery.Complete(error);
            _subscribers.Clear();
        }
    }

    /// <inheritdoc/>
    protected override async Task StepAsync(WatchSignals signals, CancellationToken suspended)
    {
        if (signals.HasFlag(WatchSignals.Suspended))
        {
            _gap = true;
            if (_latest is not null)
                Show(traits.With(_latest, Freshness.Suspended));
        }

        if ((signals & (WatchSignals.Changed | WatchSignals.Reconnected)) == WatchSignals.None)
            return;

        _gap |= signals.HasFlag(WatchSignals.Reconnected) && _latest is not null;
        TView view = await ReadAsync(suspended);
        if (_gap && _latest is not null)
            Show(traits.With(view, Freshness.Resynced));
        else if (_latest is null || !traits.SameState(_latest, view))
            Show(view);
        _gap = false;
    }

    /// <inheritdoc/>
    protected override void OnFatal(Exception error) => End(error);

    protected abstract void StartListening();

    protected abstract void StopListening();

    /// <summary>Reads with a watch and returns a live view.</summary>
    protected abstract ValueTask<TView> ReadAsync(CancellationToken cancellationToken);

    private void Show(TView view)
    {
        lock (_subscribersGate)
        {
            _latest = view;
            foreach (ViewDelivery<TView> delivery in _subscribers)
                delivery.Show(view);
        }
    }
}

internal sealed class ZnodeWatch(WatchedReads reads, ZnodePath path, ILogger log)
    : ViewWatch<ZnodeView>(ZnodeViewTraits.Instance, reads.Loop.Time, log)
{
    /// <inheritdoc/>
    protected override void StartListening() => reads.Add(WatchKind.Data, path, this);

    /// <inheritdoc/>
    protected override void StopListening() => reads.Remove(WatchKind.Data, path, this);

    /// <inheritdoc/>
    protected override async ValueTask<ZnodeView> ReadAsync(CancellationToken cancellationToken) =>
        new(path, await reads.GetAsync(path, cancellationToken), Freshness.Live);
}

/// <summary>Watches the children of a znode. While the znode is absent, it watches for its creation.</summary>
internal sealed class ChildrenWatch(WatchedReads reads, ZnodePath path, ILogger log)
    : ViewWatch<ChildrenView>(ChildrenViewTraits.Instance, reads.Loop.Time, log)
{
    private readonly Lock _parentGate = new();
    private bool _waitsForParent;

    /// <inheritdoc/>
    protected override void StartListening() => reads.Add(WatchKind.Children, path, this);

    /// <inheritdoc/>
    protected override void StopListening()
    {
        reads.Remove(WatchKind.Children, path, this);
        WaitForParent(false);
    }

    /// <inheritdoc/>
    protected override async ValueTask<ChildrenView> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await reads.GetChildrenAsync(path, cancellationToken) is { } children)
            {
                WaitForParent(false);
                return new(path, children, Freshness.Live);
            }

            WaitForParent(true);
            if (await reads.GetAsync(path, cancellationToken) is not { } parent)
                return new(path, null, Freshness.Live);

            // The client presents a missing chroot as an empty znode with czxid 0, so report it as having no children.
            if (parent.Stat.Czxid == 0 && reads.Operations.Paths.IsChroot(path))
                return new(path, new(path, [], parent.Stat), Freshness.Live);
        }
    }

    private void WaitForParent(bool wait)
    {
        lock (_parentGate)
        {
            // Do not add a listener after the watch has ended, as a late read could, because that listener would never be removed.
            if (wait == _waitsForParent || (wait && HasEnded))
                return;

            _waitsForParent = wait;
            if (wait)
                reads.Add(WatchKind.Data, path, this);
            else
                reads.Remove(WatchKind.Data, path, this);
        }
    }
}
