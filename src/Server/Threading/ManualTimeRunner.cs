namespace Coordination.Server.Threading;

/// <summary>
/// Adapts a runner to a manual clock. A thread cannot sleep on such a clock, so a timer of that clock wakes the loop. The timer is set
/// again if the clock advanced while it was being set, because it might otherwise never fire.
/// </summary>
/// <param name="inner">A runner on <see cref="MonotonicClock.Real"/>.</param>
/// <param name="isMember">Whether to wake the loop in real time too, because the deadline may belong to the consensus protocol.</param>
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
