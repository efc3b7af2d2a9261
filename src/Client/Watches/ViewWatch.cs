using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Follows one path for all its subscribers: reads with a watch, shows what changed, reads again. Lives from the first subscription to
/// the end of the last.
/// </summary>
/// <typeparam name="TView">The view.</typeparam>
/// <param name="traits">What to know about it.</param>
/// <param name="time">Times the pause before a retry.</param>
/// <param name="log">Where throwing observers are told.</param>
internal abstract class ViewWatch<TView>(ViewTraits<TView> traits, ClientTime time, ILogger log) : WatchPump(time)
    where TView : class
{
    private readonly Lock _subscribersGate = new();
    private readonly List<ViewDelivery<TView>> _subscribers = [];
    private TView? _latest;
    private bool _isOver;
    private Exception? _error;
    private bool _gap;

    /// <summary>Starts following.</summary>
    public void Start()
    {
        StartListening();
        Signal(WatchSignals.Changed);
    }

    /// <summary>Adds a subscriber.</summary>
    /// <param name="observer">The observer.</param>
    /// <param name="onFailed">Called if it threw.</param>
    /// <returns>Its delivery.</returns>
    public ViewDelivery<TView> Add(IObserver<TView> observer, Action onFailed)
    {
        var delivery = new ViewDelivery<TView>(traits, observer, log, onFailed);
        lock (_subscribersGate)
        {
            if (_isOver)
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

    /// <summary>Removes a subscriber.</summary>
    /// <param name="delivery">Its delivery.</param>
    public void Remove(ViewDelivery<TView> delivery)
    {
        delivery.Stop();
        lock (_subscribersGate)
            _subscribers.Remove(delivery);
    }

    /// <summary>Ends everything.</summary>
    /// <param name="error">For the subscribers that are left; null for completion.</param>
    public void End(Exception? error)
    {
        StopPump();
        StopListening();
        lock (_subscribersGate)
        {
            // For those who come while the end is told; the first one counts.
            _error = _isOver ? _error : error;
            _isOver = true;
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

    /// <summary>Registers with the session.</summary>
    protected abstract void StartListening();

    /// <summary>Unregisters.</summary>
    protected abstract void StopListening();

    /// <summary>Reads with a watch.</summary>
    /// <param name="cancellationToken">Cancels.</param>
    /// <returns>A view, live.</returns>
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

/// <summary>Follows a znode.</summary>
/// <param name="reads">Reads with watches.</param>
/// <param name="path">The znode.</param>
/// <param name="log">Where throwing observers are told.</param>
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

/// <summary>Follows the children of a znode; while it is absent, its creation.</summary>
/// <param name="reads">Reads with watches.</param>
/// <param name="path">The parent.</param>
/// <param name="log">Where throwing observers are told.</param>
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

            // A missing chroot reads as an empty znode that no transaction has created.
            if (parent.Stat.Czxid == 0 && reads.Operations.Paths.IsChroot(path))
                return new(path, new(path, [], parent.Stat), Freshness.Live);
        }
    }

    private void WaitForParent(bool wait)
    {
        lock (_parentGate)
        {
            // A read can complete after the watch has ended, and its listener would never be removed.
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
