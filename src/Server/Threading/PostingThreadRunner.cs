namespace Coordination.Server.Threading;

/// <summary>
/// Runs the event loop on whichever thread posts an input while the loop is idle, which saves two thread switches. After
/// <see cref="IterationsPerPoster"/> iterations, the thread pool takes over, so that the posting thread can return.
/// </summary>
internal sealed class PostingThreadRunner(MonotonicClock clock) : ILoopRunner, IThreadPoolWorkItem
{
    private const int IterationsPerPoster = 64;

    private Func<bool>? _iterate;
    private ITimer? _timer;
    private Action? _time;
    private long _armedFor = long.MaxValue;
    private volatile bool _hasFired;

    /// <inheritdoc/>
    public void Start(Func<bool> iterate, Action time)
    {
        _iterate = iterate;
        _time = time;
        _timer = clock.Provider.CreateTimer(
            static state => ((PostingThreadRunner)state!).Fire(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc/>
    public void Wake(bool brief)
    {
        int left = brief ? 1 : IterationsPerPoster;
        while (_iterate!())
        {
            if (--left > 0)
                continue;

            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            return;
        }
    }

    /// <inheritdoc/>
    public void WakeAt(long monotonicMilliseconds)
    {
        long now = clock.Milliseconds;
        if (monotonicMilliseconds == _armedFor && monotonicMilliseconds > now && !_hasFired)
            return;

        _hasFired = false;
        _armedFor = monotonicMilliseconds;
        TimeSpan wait = monotonicMilliseconds == long.MaxValue
            ? Timeout.InfiniteTimeSpan
            : TimeSpan.FromMilliseconds(Math.Clamp(monotonicMilliseconds - now, 1, int.MaxValue));
        _timer!.Change(wait, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc/>
    public void ReplaceThread() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    /// <inheritdoc/>
    public void Dispose() => _timer?.Dispose();

    /// <summary>Records that the timer fired. It can fire early, so <see cref="WakeAt"/> must be able to set the same time again.</summary>
    private void Fire()
    {
        _hasFired = true;
        _time!();
    }

    /// <inheritdoc/>
    void IThreadPoolWorkItem.Execute() => Wake(brief: false);
}
