using System.Diagnostics;
using Coordination.Server.Threading;

namespace Coordination.Server.Network;

/// <summary>
/// One thread that waits for all sockets, runs the event loop and handles timers. A request never changes threads, and nothing depends on
/// the thread pool. A replacement thread takes over only when an fsync blocks this one.
/// </summary>
/// <param name="clock">The clock for timed waits.</param>
/// <param name="spin">How long to poll before sleeping while events arrive in quick succession. Zero disables spinning.</param>
internal sealed class PollingThread(MonotonicClock clock, TimeSpan spin = default) : ILoopRunner
{
    /// <summary>Milliseconds to sleep after a repeated failure, so that a permanent fault does not keep a core busy.</summary>
    private const int PauseAfterFailure = 100;

    /// <summary>
    /// A flag bit in an epoll key that marks a connection to another member. The rest of the key is the descriptor, which is never large
    /// enough to set this bit.
    /// </summary>
    public const int MemberKey = 1 << 30;

    /// <summary>The maximum number of event loop iterations before the sockets are polled again.</summary>
    private const int MaxIterationsPerPoll = 8;

    /// <summary>The time after which no further event loop iteration starts until the sockets have been polled again.</summary>
    private const int MaxMillisecondsPerPoll = 2;

    private readonly Epoll _epoll = new();
    private readonly LoopThread _thread = new();
    private readonly SpinPolicy _spin = new((long)(spin.TotalSeconds * Stopwatch.Frequency));
    private readonly Lock _gate = new();
    private readonly List<Action> _commands = [];
    private readonly PriorityQueue<Action, long> _later = new();
    private Func<bool>? _iterate;
    private Action? _time;
    private Action<uint, int>? _ready;
    private Action<uint, int>? _memberReady;
    private Action<Exception>? _failed;
    private long _dueAt = long.MaxValue;
    private long _laterAt = long.MaxValue;
    private bool _hasFailed;
    private volatile bool _mustRun;
    private volatile bool _isStopping;

    /// <summary>The epoll instance. Use it only on this thread.</summary>
    public Epoll Epoll => _epoll;

    /// <summary>Whether the thread was started. Until then, commands passed to <see cref="Run(Action)"/> are only queued.</summary>
    public bool IsStarted => _iterate is not null;

    /// <summary>
    /// Whether some transaction log writes are not durable yet. The polling thread does not busy-wait for events then, because the fsync
    /// takes longer than the busy-wait would last.
    /// </summary>
    public bool IsLogBusy { get; set; }

    /// <summary>Registers a transport. Call it before the transport watches a descriptor.</summary>
    /// <param name="ready">Receives the epoll event mask and the descriptor.</param>
    /// <param name="failed">
    /// Receives the exceptions thrown on this thread. They are caught so that they do not crash an application that hosts the server.
    /// </param>
    /// <param name="isForMembers">Whether the transport connects members, and so sets <see cref="MemberKey"/> in its epoll keys.</param>
    public void Attach(Action<uint, int> ready, Action<Exception> failed, bool isForMembers = false)
    {
        if (isForMembers)
            _memberReady = ready;
        else
            _ready = ready;
        _failed = failed;
    }

    /// <inheritdoc/>
    public void Start(Func<bool> iterate, Action time)
    {
        _iterate = iterate;
        _time = time;
        _thread.Begin(Run);
    }

    /// <inheritdoc/>
    public void Wake(bool brief)
    {
        _mustRun = true;
        if (!_thread.IsCurrent)
            _epoll.Wake();
    }

    /// <inheritdoc/>
    public void WakeAt(long monotonicMilliseconds) => _dueAt = monotonicMilliseconds;

    /// <inheritdoc/>
    public void ReplaceThread()
    {
        _mustRun = true;
        _thread.Begin(Run);
    }

    /// <summary>Runs a command on this thread. Safe to call from any thread.</summary>
    public void Run(Action command)
    {
        lock (_gate)
            _commands.Add(command);
        _epoll.Wake();
    }

    /// <summary>Runs a command after a delay. Call it only on this thread.</summary>
    public void RunLater(long milliseconds, Action command)
    {
        _later.Enqueue(command, clock.Milliseconds + milliseconds);
        FindNextLater();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isStopping = true;
        _epoll.Wake();
        _thread.Join();
        _epoll.Dispose();
    }

    private void Run()
    {
        while (!_isStopping && _thread.IsCurrent)
        {
            try
            {
                RunRound();
            }
            catch (Exception e) when (_failed is not null)
            {
                Fail(e);
            }
        }
    }

    private void RunRound()
    {
        int count = Wait(WaitTime());
        for (int i = 0; i < count; i++)
        {
            (uint what, int key) = _epoll[i];
            if (key == _epoll.WakeKey)
                RunCommands();
            else if ((key & MemberKey) == 0)
                _ready!(what, key);
            else
                _memberReady!(what, key & ~MemberKey);
        }

        long now = clock.Milliseconds;
        if (_dueAt <= now)
        {
            _dueAt = long.MaxValue;
            _time!();
        }

        while (_laterAt <= now)
        {
            Action command = _later.Dequeue();
            FindNextLater();
            command();
        }

        RunIterations(now);
    }

    private void FindNextLater() => _laterAt = _later.TryPeek(out _, out long next) ? next : long.MaxValue;

    private int Wait(int milliseconds)
    {
        if (_spin.Duration == 0 || milliseconds == 0 || IsLogBusy)
            return _epoll.Wait(milliseconds);

        long start = Stopwatch.GetTimestamp();
        if (_spin.ShouldSpin)
        {
            do
            {
                int soon = _epoll.Wait(0);
                if (soon == 0)
                    continue;

                _spin.RecordHit();
                return soon;
            }
            while (Stopwatch.GetTimestamp() - start < _spin.Duration);
            _spin.RecordMiss();
        }

        int count = _epoll.Wait(milliseconds);
        _spin.RecordSleep(Stopwatch.GetTimestamp() - start);
        return count;
    }

    /// <summary>Reports a failure. The event loop keeps running, to close the connections and complete pending calls.</summary>
    private void Fail(Exception reason)
    {
        _failed!(reason);
        if (_hasFailed)
            Thread.Sleep(PauseAfterFailure);
        _hasFailed = true;
        RunIterations(clock.Milliseconds);
    }

    private int WaitTime()
    {
        if (_mustRun)
            return 0;
        long next = Math.Min(_dueAt, _laterAt);
        if (next == long.MaxValue)
            return -1;
        return (int)Math.Clamp(next - clock.Milliseconds, 0, int.MaxValue);
    }

    private void RunIterations(long start)
    {
        for (int i = 0; _mustRun && i < MaxIterationsPerPoll && (i == 0 || clock.Milliseconds - start < MaxMillisecondsPerPoll); i++)
        {
            // Clear the flag before the iteration, not after it. Another thread may post an input and set the flag just before the
            // iteration returns, and that wake-up must not be lost.
            _mustRun = false;
            if (_iterate!())
                _mustRun = true;
            else if (!_thread.IsCurrent)
                return;
        }
    }

    private void RunCommands()
    {
        _epoll.ClearWake();
        Action[] commands;
        lock (_gate)
        {
            commands = [.. _commands];
            _commands.Clear();
        }

        foreach (Action command in commands)
        {
            // Continue after a failure, because a later command may be the one that stops the server.
            try
            {
                command();
            }
            catch (Exception e) when (_failed is not null)
            {
                _failed(e);
            }
        }
    }
}
