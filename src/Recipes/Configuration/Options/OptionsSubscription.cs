using System.Reactive;
using System.Reactive.Disposables;
using System.Reactive.Linq;
using System.Reactive.Subjects;
using Coordination.Client;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes;

/// <summary>Delivers a monitor's changes to one subscriber, and tells the options' guard what became of them.</summary>
/// <remarks>It delivers on the thread pool, because a subscriber on the reloading thread would block the reload.</remarks>
internal sealed class OptionsSubscription<TOptions>(IObserver<TOptions> observer, ILogger? logger) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly CompositeDisposable _parts = [];
    private OptionsGuard? _guard;
    private IDisposable? _registration;
    private bool _hasStarted;
    private bool _isDelivering;

    private ILogger Log => new ShieldedLogger(logger ?? _guard?.Logger ?? NullLogger.Instance);

    /// <summary>Delivers the first value on this thread. As with Rx's own subjects, a plain subscriber's exception leaves this method.</summary>
    /// <param name="onChange">Registers a callback for each new value.</param>
    /// <param name="distinct">Omits the values that are no change.</param>
    public void Start(Func<TOptions> current, Func<Action<TOptions>, IDisposable?> onChange, Func<IObservable<TOptions>, IObservable<TOptions>> distinct)
    {
        LatestValue<TOptions> values = new(OnLost);
        Subject<TOptions> input = new();
        _parts.Add(distinct(input).Subscribe(Deliver, observer.OnError));
        _parts.Add(onChange(Publish) ?? Disposable.Empty);

        // The first read can run setup code, which must not run under the lock.
        TOptions first = current();
        lock (_gate)
        {
            values.Publish(first = current());
            Attach(first);
        }

        input.OnNext(first);
        _hasStarted = true;
        _parts.Add(values.Subscribe(value =>
        {
            lock (_gate)
                _isDelivering = true;
            try
            {
                input.OnNext(value);
                Report(subscribers => subscribers.SetPending(this, !ReferenceEquals(value, values.Latest)));
            }
            finally
            {
                lock (_gate)
                {
                    _isDelivering = false;
                    ReleaseIfDone();
                }
            }
        }));

        void Publish(TOptions value)
        {
            lock (_gate)
            {
                Attach(value);
                Report(subscribers => subscribers.SetPending(this, isPending: true));
                values.Publish(value);
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _parts.Dispose();
            ReleaseIfDone();
        }
    }

    /// <summary>Rx disposes a subscription before its exception arrives here, so the delivery counts as pending until it returns.</summary>
    private void ReleaseIfDone()
    {
        if (_parts.IsDisposed && !_isDelivering)
            _registration?.Dispose();
    }

    private void Attach(TOptions value)
    {
        if (_guard is null && !_parts.IsDisposed && (_guard = OptionsOrigin.Of(value)?.Guard) is { } guard)
            _registration = guard.Subscribers.Add(this, guard.Host.Time);
    }

    private void Deliver(TOptions value)
    {
        try
        {
            observer.OnNext(value);
            Report(subscribers => subscribers.SetFailed(this, hasFailed: false));
        }
        catch (Exception e)
        {
            // Rx's other observers are operators, which have ended, and would swallow an exception from Subscribe.
            // A subject that shares the subscription ends it with its last subscriber.
            bool isOperator = observer is not AnonymousObserver<TOptions> && observer.GetType().Assembly == typeof(Observable).Assembly;
            if (observer is ISubject<TOptions> ? _parts.IsDisposed : isOperator)
            {
                OnLost(e);
                return;
            }

            if (!_hasStarted)
                throw;

            OptionsLog.LogSubscriberContinues(Log, typeof(TOptions).Name, e);
            Report(subscribers => subscribers.SetFailed(this, hasFailed: true));
        }
    }

    private void OnLost(Exception error)
    {
        Log.SubscriberThrew(error);
        _guard?.Subscribers.OnLost();
    }

    private void Report(Action<Subscribers> change)
    {
        lock (_gate)
        {
            if (!_parts.IsDisposed && _guard is { } guard)
                change(guard.Subscribers);
        }
    }
}
