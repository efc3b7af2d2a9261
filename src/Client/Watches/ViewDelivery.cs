using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Delivers the latest view to one observer, and merges views if the observer falls behind. Merging never hides that the znode was
/// re-created or that the connection was lost. <c>onFailed</c> is called after the observer has thrown.
/// </summary>
internal sealed class ViewDelivery<TView>(ViewTraits<TView> traits, IObserver<TView> observer, ILogger log, Action onFailed)
    : Delivery<TView>(observer, log)
    where TView : class
{
    private TView? _waiting;
    private TView? _delivered;

    /// <summary>Queues a view for delivery, replacing any pending one.</summary>
    public void Show(TView view)
    {
        lock (Gate)
        {
            bool gapPending = _waiting is { } waiting && traits.FreshnessOf(waiting) == Freshness.Resynced;
            _waiting = gapPending && traits.FreshnessOf(view) == Freshness.Live ? traits.With(view, Freshness.Resynced) : view;
            Schedule();
        }
    }

    /// <inheritdoc/>
    protected override bool TryTake(out TView value)
    {
        value = _waiting!;
        if (_waiting is null)
            return false;

        bool replaced = _delivered is not null && traits.Identity(_delivered) is { } before
            && traits.Identity(_waiting) is { } now && now != before;
        if (replaced)
            value = traits.Absent(_waiting);
        else
            _waiting = null;
        _delivered = value;
        return true;
    }

    /// <inheritdoc/>
    protected override void Failed() => onFailed();
}
