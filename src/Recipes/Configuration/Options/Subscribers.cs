using System.Reactive.Disposables;

namespace Coordination.Recipes;

/// <summary>Tracks the Rx subscribers to one options instance that do not have its current value.</summary>
internal sealed class Subscribers(Action changed)
{
    /// <summary>How long a subscriber must stay to replace one that Rx has ended. A request's <c>FirstAsync()</c> leaves at once.</summary>
    public static readonly TimeSpan MinStay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<object> _pending = [];
    private readonly HashSet<object> _failed = [];
    private readonly HashSet<object> _newcomers = [];
    private bool _hasLostOne;

    public SubscriberState State
    {
        get
        {
            lock (_gate)
                return new(_pending.Count > 0, _failed.Count > 0, _hasLostOne);
        }
    }

    /// <summary>Records a subscriber until the result is disposed.</summary>
    public IDisposable Add(object subscriber, TimeProvider time)
    {
        ITimer? stay;
        lock (_gate)
            stay = _hasLostOne && _newcomers.Add(subscriber) ? time.CreateTimer(_ => OnStayed(subscriber), null, MinStay, Timeout.InfiniteTimeSpan) : null;
        return Disposable.Create(() =>
        {
            stay?.Dispose();
            Update(() => Array.ForEach([_pending, _failed, _newcomers], set => set.Remove(subscriber)));
        });
    }

    public void SetPending(object subscriber, bool isPending) => Update(() => _ = isPending ? _pending.Add(subscriber) : _pending.Remove(subscriber));

    public void SetFailed(object subscriber, bool hasFailed) => Update(() => _ = hasFailed ? _failed.Add(subscriber) : _failed.Remove(subscriber));

    public void OnLost() => Update(() =>
    {
        _hasLostOne = true;
        _newcomers.Clear();
    });

    private void OnStayed(object subscriber) => Update(() => _hasLostOne &= !_newcomers.Remove(subscriber));

    private void Update(Action change)
    {
        bool isNew;
        lock (_gate)
        {
            SubscriberState before = State;
            change();
            isNew = State != before;
        }

        if (isNew)
            changed();
    }
}

/// <param name="IsPending">Whether a subscriber has yet to return from the latest value.</param>
/// <param name="HasFailed">Whether a subscriber threw on the last value that it received.</param>
/// <param name="IsLost">Whether Rx has ended a subscription, and no later subscriber has stayed.</param>
internal sealed record SubscriberState(bool IsPending, bool HasFailed, bool IsLost);
