using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Delivers values to one observer, one at a time, on the thread pool. The subclass buffers the pending values and must bound that buffer.
/// </summary>
internal abstract class Delivery<T> : IThreadPoolWorkItem
{
    private readonly IObserver<T> _observer;
    private readonly PullObserver<T>? _puller;
    private readonly ILogger _log;
    private bool _running;
    private bool _stopped;
    private bool _ending;
    private Exception? _error;

    /// <summary>Creates a delivery. If the observer is a <c>PullObserver</c>, it is only notified and pulls the values itself.</summary>
    protected Delivery(IObserver<T> observer, ILogger log)
    {
        _observer = observer;
        _log = log;
        _puller = observer as PullObserver<T>;
        _puller?.Attach(this);
    }

    protected Lock Gate { get; } = new();

    public bool IsStopped => Volatile.Read(ref _stopped);

    /// <summary>Ends the stream after the pending values.</summary>
    /// <param name="error">The error, or null for completion.</param>
    public void Complete(Exception? error = null)
    {
        lock (Gate)
        {
            _ending = true;
            _error = error;
            Schedule();
        }
    }

    /// <summary>Stops delivery. A call to the observer that is in progress may still finish.</summary>
    public void Stop() => Volatile.Write(ref _stopped, true);

    /// <inheritdoc/>
    public void Execute()
    {
        try
        {
            while (!IsStopped)
            {
                T value;
                lock (Gate)
                {
                    if (!TryTake(out value))
                    {
                        _running = false;
                        if (!_ending)
                            return;
                        break;
                    }
                }

                _observer.OnNext(value);
            }

            if (IsStopped)
                return;

            Stop();
            if (_error is null)
                _observer.OnCompleted();
            else
                _observer.OnError(_error);
        }
        catch (Exception e)
        {
            Stop();
            _log.SubscriberFailed(e);
            Failed();
        }
    }

    /// <summary>Takes the next pending value for a pulling observer. <c>ended</c> is true if there is none and no more will come.</summary>
    public bool TryPull(out T value, out bool ended)
    {
        lock (Gate)
        {
            bool taken = TryTake(out value);
            ended = !taken && (_ending || _stopped);
            return taken;
        }
    }

    public Exception? Error => Volatile.Read(ref _error);

    /// <summary>Takes the next pending value, or returns false if there is none. Called under <see cref="Gate"/>.</summary>
    protected abstract bool TryTake(out T value);

    /// <summary>Called after the observer has thrown. It receives no further values.</summary>
    protected virtual void Failed()
    {
    }

    /// <summary>Schedules the delivery of pending values. Called under <see cref="Gate"/>.</summary>
    protected void Schedule()
    {
        _puller?.Notify();
        if (_puller is not null || _running || _stopped)
            return;

        _running = true;
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }
}
