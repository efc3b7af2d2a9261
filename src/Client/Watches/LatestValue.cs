using System.Reactive;

namespace Coordination.Client;

/// <summary>
/// An observable that replays its latest value to each new subscriber. Later values are delivered in order on the thread pool, so a slow
/// subscriber delays neither the publisher nor other subscribers. No lock is held while user code runs. A subscriber that throws is
/// unsubscribed. The recipes project links this file, because it cannot use the client's internal types.
/// </summary>
internal sealed class LatestValue<T>(Action<Exception> subscriberFailed) : IObservable<T>
{
    private readonly Lock _gate = new();
    private readonly Action<Exception> _subscriberFailed = subscriberFailed;
    private readonly List<Subscription> _subscriptions = [];
    private bool _hasValue;
    private bool _completed;
    private T _value = default!;

    /// <summary>Whether a new subscriber receives the latest value on the thread pool instead of inside <c>Subscribe</c>.</summary>
    public bool ReplaysOnThreadPool { get; init; }

    /// <summary>The maximum number of values queued for one subscriber. When it is exceeded, the oldest value is dropped.</summary>
    public int Backlog { get; init; } = int.MaxValue;

    public T Latest
    {
        get
        {
            lock (_gate)
                return _value;
        }
    }

    public void Publish(T value) => Notify(value, isLast: false);

    public void Complete() => Notify(default!, isLast: true);

    public IDisposable Subscribe(IObserver<T> observer) => Subscribe(observer, isInline: false);

    /// <summary>
    /// Subscribes callbacks that run synchronously in <see cref="Publish"/>. A recipe that is built on other recipes uses this so that its
    /// state never lags behind theirs.
    /// </summary>
    /// <param name="next">Receives a value. It must not block or call user code.</param>
    public IDisposable Relay(Action<T> next, Action completed) => Subscribe(Observer.Create(next, completed), isInline: true);

    private void Notify(T value, bool isLast)
    {
        Subscription[] targets;
        lock (_gate)
        {
            if (_completed)
                return;
            targets = [.. _subscriptions];
            _completed = isLast;
            if (!isLast)
            {
                (_value, _hasValue) = (value, true);
                foreach (Subscription target in targets)
                    target.Enqueue(value);
            }
        }

        foreach (Subscription target in targets)
            target.Wake();
    }

    private Subscription Subscribe(IObserver<T> observer, bool isInline)
    {
        ArgumentNullException.ThrowIfNull(observer);
        var subscription = new Subscription(this, observer, isInline);
        lock (_gate)
        {
            if (_hasValue)
                subscription.Enqueue(_value);
            _subscriptions.Add(subscription);
        }

        if (ReplaysOnThreadPool)
            subscription.Wake();
        else
            subscription.Drain();
        return subscription;
    }

    /// <summary>One subscriber and its queue of undelivered values, guarded by the owner's lock.</summary>
    private sealed class Subscription(LatestValue<T> owner, IObserver<T> observer, bool isInline) : IDisposable
    {
        private readonly Queue<T> _pending = new();
        private bool _draining;
        private bool _ended;

        public void Enqueue(T value)
        {
            if (_pending.Count == owner.Backlog)
                _pending.Dequeue();
            _pending.Enqueue(value);
        }

        public void Dispose()
        {
            lock (owner._gate)
            {
                _ended = true;
                owner._subscriptions.Remove(this);
            }
        }

        public void Wake()
        {
            if (isInline)
                Drain();
            else
                ThreadPool.UnsafeQueueUserWorkItem(static subscription => subscription.Drain(), this, preferLocal: false);
        }

        public void Drain()
        {
            lock (owner._gate)
            {
                if (_draining)
                    return;
                _draining = true;
            }

            try
            {
                bool completed;
                while (TryTake(out T value, out completed))
                    observer.OnNext(value);
                if (!completed)
                    return;
                observer.OnCompleted();
            }
            catch (Exception e)
            {
                owner._subscriberFailed(e);
            }

            Dispose();
        }

        private bool TryTake(out T value, out bool completed)
        {
            lock (owner._gate)
            {
                completed = false;
                if (!_ended && _pending.TryDequeue(out value!))
                    return true;

                // After completion, _draining stays true, so that no other thread calls the observer again.
                value = default!;
                _draining = completed = owner._completed && !_ended;
                return false;
            }
        }
    }
}
