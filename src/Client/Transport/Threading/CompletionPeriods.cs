namespace Coordination.Client;

/// <summary>
/// Tracks the periods in which the I/O thread completes calls and may therefore run application code. A counter increases at the start and
/// at the end of each period, so <see cref="IoThreadWatchdog"/> can distinguish one long period from many short ones.
/// </summary>
/// <param name="replaceThread">Starts a replacement thread. It receives the counter of the long period, which may be over by then.</param>
internal sealed class CompletionPeriods(Action<long> replaceThread)
{
    private long _current;
    private int _isMonitored;
    private int _checksAllowed;

    /// <summary>The counter, which is odd during a period.</summary>
    public long Current => Volatile.Read(ref _current);

    /// <summary>How many watchdog checks may pass in the current period before the I/O thread is replaced.</summary>
    public int ChecksAllowed => Volatile.Read(ref _checksAllowed);

    /// <summary>
    /// Whether the I/O thread is completing calls. If so, it will see all memory writes made before this property was read.
    /// </summary>
    public bool IsCompleting
    {
        get
        {
            Interlocked.MemoryBarrier();
            return IsPeriod(Current);
        }
    }

    public static bool IsPeriod(long counter) => (counter & 1) != 0;

    public void Begin(int checksAllowed)
    {
        Volatile.Write(ref _checksAllowed, checksAllowed);

        // A full fence: either the watchdog sees the new period, or this thread sees that it is not being monitored.
        Interlocked.Increment(ref _current);
        if (Volatile.Read(ref _isMonitored) == 0 && Interlocked.Exchange(ref _isMonitored, 1) == 0)
            IoThreadWatchdog.Shared.Add(this);
    }

    /// <summary>Ends the current period, if there is one. Requires the I/O lock.</summary>
    public void End()
    {
        if (IsPeriod(_current))
            Interlocked.Increment(ref _current);
    }

    public void ReplaceThread(long period) => replaceThread(period);

    /// <summary>Stops monitoring an idle client. Returns false if monitoring must continue because a new period has begun.</summary>
    public bool TryStopMonitoring(long lastSeen)
    {
        Interlocked.Exchange(ref _isMonitored, 0);

        // Begin may have run concurrently. If it ran before _isMonitored was cleared, it did not register with the watchdog, so monitoring
        // must continue. If it ran afterward, it has registered again, so the old registration can end.
        return Current == lastSeen || Interlocked.Exchange(ref _isMonitored, 1) != 0;
    }
}
