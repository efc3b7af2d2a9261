namespace Coordination.Server.Diagnostics;

/// <summary>Rate-limits log messages. The first messages of a kind in an interval are logged, and the rest are reported as one count.</summary>
/// <param name="summarize">Logs how many messages of a kind were suppressed.</param>
internal sealed class LogThrottle(TimeProvider time, Action<string, long> summarize)
{
    /// <summary>The interval, which begins with the first message of a kind.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Kind> _kinds = [];

    /// <summary>Starts the runtime's timer thread early, because it cannot start once the process is out of file descriptors.</summary>
    public void Prepare() => time.CreateTimer(static _ => { }, null, Interval, Timeout.InfiniteTimeSpan).Dispose();

    /// <summary>Whether a message may be logged now.</summary>
    /// <param name="kind">The name of the message, which appears in the summary.</param>
    /// <param name="perInterval">How many messages of this kind may be logged in one interval.</param>
    public bool ShouldLog(string kind, int perInterval = 1)
    {
        lock (_gate)
        {
            if (!_kinds.TryGetValue(kind, out Kind? state))
            {
                state = new Kind();
                state.Timer = time.CreateTimer(_ => EndInterval(kind), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                _kinds.Add(kind, state);
            }

            if (!state.IsRunning)
            {
                state.IsRunning = true;
                state.Timer!.Change(Interval, Timeout.InfiniteTimeSpan);
            }

            if (state.Logged < perInterval)
            {
                state.Logged++;
                return true;
            }

            state.Suppressed++;
            return false;
        }
    }

    /// <summary>Ends all intervals and logs how many messages were suppressed in each.</summary>
    public void Flush()
    {
        string[] kinds;
        lock (_gate)
            kinds = [.. _kinds.Keys];
        foreach (string kind in kinds)
            EndInterval(kind);
    }

    private void EndInterval(string kind)
    {
        long suppressed;
        lock (_gate)
        {
            Kind state = _kinds[kind];
            suppressed = state.Suppressed;
            state.IsRunning = false;
            state.Logged = 0;
            state.Suppressed = 0;
        }

        if (suppressed == 0)
            return;

        try
        {
            summarize(kind, suppressed);
        }
        catch (Exception)
        {
            // The application's logger threw. On a timer thread, an unhandled exception would end the process.
        }
    }

    private sealed class Kind
    {
        public ITimer? Timer { get; set; }

        public bool IsRunning { get; set; }

        public int Logged { get; set; }

        public long Suppressed { get; set; }
    }
}
