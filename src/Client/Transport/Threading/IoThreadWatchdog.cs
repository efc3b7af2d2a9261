namespace Coordination.Client;

/// <summary>
/// Replaces the I/O thread of any client in the process when a continuation blocks it. The watchdog sleeps while all clients are idle. It
/// has its own thread, because the blocked continuation may be waiting for the thread pool.
/// </summary>
internal sealed class IoThreadWatchdog
{
    // The watchdog stops monitoring a client that is idle for this many checks, until the client completes its next call.
    private const int IdleChecks = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(4);

    private readonly object _gate = new();
    private readonly List<Entry> _entries = [];
    private bool _started;

    private IoThreadWatchdog()
    {
    }

    public static IoThreadWatchdog Shared { get; } = new();

    public void Start()
    {
        lock (_gate)
        {
            if (!_started)
                new Thread(Run, maxStackSize: 256 * 1024) { IsBackground = true, Name = "coordination watchdog" }.UnsafeStart();
            _started = true;
        }
    }

    /// <summary>Monitors a client until it is idle. The client must not be monitored already.</summary>
    public void Add(CompletionPeriods periods)
    {
        lock (_gate)
        {
            _entries.Add(new(periods));
            Monitor.Pulse(_gate);
        }
    }

    private void Run()
    {
        var toCheck = new List<Entry>();
        while (true)
        {
            lock (_gate)
            {
                while (_entries.Count == 0)
                    Monitor.Wait(_gate);
                toCheck.AddRange(_entries);
            }

            Thread.Sleep(Interval);
            bool isAnyIdle = false;
            foreach (Entry entry in toCheck)
                isAnyIdle |= !entry.Check();
            toCheck.Clear();
            if (isAnyIdle)
            {
                lock (_gate)
                    _entries.RemoveAll(static entry => entry.IsIdle);
            }
        }
    }

    private sealed class Entry(CompletionPeriods periods)
    {
        private long _lastSeen = -1;
        private int _unchangedChecks;

        public bool IsIdle { get; private set; }

        /// <summary>Checks the client once. Returns false if it no longer needs monitoring.</summary>
        public bool Check()
        {
            long current = periods.Current;
            _unchangedChecks = current == _lastSeen ? _unchangedChecks + 1 : 0;
            _lastSeen = current;
            if (!CompletionPeriods.IsPeriod(current))
            {
                IsIdle = _unchangedChecks >= IdleChecks && periods.TryStopMonitoring(current);
                return !IsIdle;
            }

            if (_unchangedChecks >= periods.ChecksAllowed)
                periods.ReplaceThread(current);
            return true;
        }
    }
}
