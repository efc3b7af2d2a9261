namespace Coordination.Client;

/// <summary>
/// Decides when the I/O thread polls for new requests, so that callers need not wake it. A wake-up costs more than a request, and with many
/// requests in flight, the next response soon wakes the thread anyway. It uses no clock, because a thread sleeps in real time.
/// </summary>
internal sealed class InboxPolling
{
    public const int MinInFlight = 64;

    /// <summary>Ends the polling when callers have stopped sending, for example while a server hangs.</summary>
    public const int MaxIdleIterations = 16;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(1);

    private int _idleIterations;
    private volatile bool _isActive;

    /// <summary>Windows rounds a short sleep up to about 16 ms.</summary>
    public bool IsSupported { private get; init; } = !OperatingSystem.IsWindows();

    /// <summary>
    /// Whether a request that is already in the inbox is sent without a wake-up. The I/O thread checks the inbox between
    /// <see cref="LimitSleep"/> and its sleep, so it also finds a request that was added just before the polling ended. Thread-safe.
    /// </summary>
    public bool IsActive => _isActive;

    /// <summary>Records an iteration, and returns how long the I/O thread may sleep after it. Requires the I/O lock.</summary>
    /// <param name="hadRequests">Whether the iteration found work in the inbox.</param>
    public TimeSpan LimitSleep(TimeSpan timeout, int inFlight, bool hadRequests)
    {
        _idleIterations = hadRequests ? 0 : Math.Min(_idleIterations + 1, MaxIdleIterations);
        _isActive = IsSupported && inFlight >= MinInFlight && _idleIterations < MaxIdleIterations;
        return _isActive && timeout > Interval ? Interval : timeout;
    }
}
