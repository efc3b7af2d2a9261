namespace Coordination.Server.Threading;

/// <summary>
/// Runs the event loop on a dedicated thread, for an ensemble member that has no epoll thread to run it on. The threads that post inputs
/// (log, heartbeat and snapshot) must not run the event loop themselves, and the member's timeouts must not depend on the thread pool.
/// </summary>
internal sealed class DedicatedThreadRunner(MonotonicClock clock) : ILoopRunner
{
    private readonly object _gate = new();
    private readonly LoopThread _thread = new();
    private Func<bool>? _iterate;
    private Action? _timeElapsed;
    private long _dueAt = long.MaxValue;
    private bool _hasInput;
    private bool _isStopping;

    /// <inheritdoc/>
    public void Start(Func<bool> iterate, Action time)
    {
        _iterate = iterate;
        _timeElapsed = time;
        _thread.Begin(() => Run(ownsMailbox: false));
    }

    /// <inheritdoc/>
    public void Wake(bool brief)
    {
        lock (_gate)
        {
            _hasInput = true;
            Monitor.Pulse(_gate);
        }
    }

    /// <inheritdoc/>
    public void WakeAt(long monotonicMilliseconds) => _dueAt = monotonicMilliseconds;

    /// <inheritdoc/>
    public void ReplaceThread() => _thread.Begin(() => Run(ownsMailbox: true));

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        _thread.Join();
    }

    private void Run(bool ownsMailbox)
    {
        while (ownsMailbox || (_thread.IsCurrent && WaitForInput()))
            ownsMailbox = _iterate!();
    }

    /// <returns>False when the runner is disposed.</returns>
    private bool WaitForInput()
    {
        while (true)
        {
            lock (_gate)
            {
                while (!_hasInput && !_isStopping && _dueAt - clock.Milliseconds is var wait and > 0)
                    Monitor.Wait(_gate, (int)Math.Min(wait, int.MaxValue));

                if (_hasInput)
                {
                    _hasInput = false;
                    return true;
                }

                if (_isStopping)
                    return false;
                _dueAt = long.MaxValue;
            }

            // The callback posts an input, which calls Wake.
            _timeElapsed!();
        }
    }
}
