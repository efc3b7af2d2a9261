namespace Coordination.Client;

/// <summary>
/// The source of time for all timeouts and retries of one client. A test can freeze <see cref="Timeouts"/> while <see cref="Pauses"/> keeps
/// running, so that the client still reconnects and retries but never times out.
/// </summary>
internal sealed class ClientTime
{
    private static readonly TimeSpan SmallestStep = TimeSpan.FromMilliseconds(1);

    public ClientTime(TimeProvider timeouts, TimeProvider? pauses = null)
    {
        Timeouts = timeouts;
        Pauses = pauses ?? timeouts;
        Clock = ClockOf(Timeouts);
        PauseClock = Pauses == Timeouts ? Clock : ClockOf(Pauses);
    }

    /// <summary>The machine's time. Its clocks keep running while the machine is suspended.</summary>
    public static ClientTime System { get; } = new(TimeProvider.System);

    /// <summary>The time provider for timeouts, which fail an operation when they elapse.</summary>
    public TimeProvider Timeouts { get; }

    /// <summary>The time provider for retry delays, housekeeping, and the time that a closing client waits for the server.</summary>
    public TimeProvider Pauses { get; }

    /// <summary>The I/O thread's clock for <see cref="Timeouts"/>, which include the heartbeats and the session deadline.</summary>
    public IClientClock Clock { get; }

    /// <summary>The I/O thread's clock for <see cref="Pauses"/>.</summary>
    public IClientClock PauseClock { get; }

    /// <summary>The time of <see cref="Pauses"/> in milliseconds since an arbitrary origin.</summary>
    public long Milliseconds => Pauses.GetTimestamp() / (Pauses.TimestampFrequency / 1000);

    /// <summary>Converts a time of <see cref="PauseClock"/> to one of <see cref="Clock"/>.</summary>
    public TimeSpan FromPauseClock(TimeSpan time) => PauseClock == Clock ? time : Clock.Now + (time - PauseClock.Now);

    /// <summary>
    /// Calls <paramref name="wake"/> whenever a test advances <see cref="Timeouts"/>, because a thread can sleep only in real time.
    /// </summary>
    /// <returns>The timer to dispose, or null for the machine's time.</returns>
    public ITimer? OnAdvance(Action wake)
    {
        if (Timeouts == TimeProvider.System)
            return null;

        // Use a one-shot timer, because a periodic one would fire once for every period that the test skips.
        ITimer? timer = null;
        timer = Timeouts.CreateTimer(_ => Advanced(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        timer.Change(SmallestStep, Timeout.InfiniteTimeSpan);
        return timer;

        void Advanced()
        {
            timer!.Change(SmallestStep, Timeout.InfiniteTimeSpan);
            wake();
        }
    }

    /// <summary>
    /// Waits for a task with a timeout. A completed task never times out, even if a starved thread pool fires the timer first.
    /// </summary>
    public async Task WaitAsync(Task task, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            await task.WaitAsync(timeout, Timeouts, cancellationToken);
        }
        catch (TimeoutException) when (task.IsCompleted)
        {
            await task;
        }
    }

    /// <inheritdoc cref="WaitAsync(Task, TimeSpan, CancellationToken)"/>
    public async ValueTask<T> WaitAsync<T>(Task<T> task, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await WaitAsync((Task)task, timeout, cancellationToken);
        return await task;
    }

    private static IClientClock ClockOf(TimeProvider time) => time == TimeProvider.System ? SuspendAwareClock.Instance : new ProviderClock(time);

    private sealed class ProviderClock(TimeProvider time) : IClientClock
    {
        // Start well above zero, because the session uses zero to mean a time long ago.
        private static readonly TimeSpan Origin = TimeSpan.FromDays(365);

        private readonly long _start = time.GetTimestamp();

        public TimeSpan Now => Origin + time.GetElapsedTime(_start);
    }
}
