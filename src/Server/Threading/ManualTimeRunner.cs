namespace Coordination.Server.Threading;

/// <summary>
/// Adapts a runner to a clock that a test advances manually. A thread cannot sleep on such a clock, so a timer created from the clock wakes
/// the event loop. If the test advances the clock while the timer is being set, the timer is set again, because it might otherwise never
/// fire.
/// </summary>
/// <param name="inner">A runner on <see cref="MonotonicClock.Real"/>.</param>
/// <param name="isMember">
/// Whether the server is an ensemble member. Its event loop is then also woken in real time, because consensus timeouts use real time.
/// </param>
internal sealed class ManualTimeRunner(ILoopRunner inner, MonotonicClock clock, bool isMember) : ILoopRunner
{
    private Action? _time;
    private ITimer? _timer;

    /// <inheritdoc/>
    public void Start(Func<bool> iterate, Action time)
    {
        _time = time;
        _timer = clock.Provider.CreateTimer(static time => ((Action)time!)(), time, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        inner.Start(iterate, time);
    }

    /// <inheritdoc/>
    public void Wake(bool brief) => inner.Wake(brief);

    /// <inheritdoc/>
    public void WakeAt(long monotonicMilliseconds)
    {
        while (true)
        {
            long now = clock.Milliseconds;
            if (monotonicMilliseconds <= now)
            {
                _time!();
                return;
            }

            bool isNever = monotonicMilliseconds == long.MaxValue;
            long wait = isNever ? Timeout.Infinite : Math.Min(monotonicMilliseconds - now, int.MaxValue);
            _timer!.Change(TimeSpan.FromMilliseconds(wait), Timeout.InfiniteTimeSpan);
            if (isMember)
                inner.WakeAt(isNever ? long.MaxValue : MonotonicClock.Real.Milliseconds + wait);
            if (clock.Milliseconds == now)
                return;
        }
    }

    /// <inheritdoc/>
    public void ReplaceThread() => inner.ReplaceThread();

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Dispose();
        inner.Dispose();
    }
}
