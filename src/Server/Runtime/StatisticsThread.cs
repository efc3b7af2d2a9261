using System.Diagnostics;

namespace Coordination.Server.Runtime;

/// <summary>
/// Runs jobs that can block, such as collecting disk and process statistics, one at a time outside the event loop. It uses a dedicated
/// thread, because the thread pool may be starved, and the host must be able to wait for a job before it releases the data directory.
/// </summary>
internal sealed class StatisticsThread : IDisposable
{
    private readonly object _gate = new();
    private readonly Queue<Action> _work = new();
    private readonly Action<LoopInput> _post;
    private readonly Action _regular;
    private readonly TimeSpan _interval;
    private readonly Thread _thread;
    private bool _isStopping;

    /// <param name="regular">The periodic work, which first runs after one interval.</param>
    /// <param name="post">Posts faults to the loop.</param>
    public StatisticsThread(Action regular, TimeSpan interval, Action<LoopInput> post)
    {
        _regular = regular;
        _interval = interval;
        _post = post;
        _thread = new Thread(Run) { IsBackground = true, Name = "Coordination side" };
    }

    public void Start() => _thread.Start();

    /// <summary>Queues work. Work that has not begun when the thread is disposed is dropped.</summary>
    public void Enqueue(Action work)
    {
        lock (_gate)
        {
            _work.Enqueue(work);
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Waits for the running work and ends the thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        if (_thread.IsAlive && _thread != Thread.CurrentThread)
            _thread.Join();
    }

    private void Run()
    {
        try
        {
            long last = Stopwatch.GetTimestamp();
            while (Next(_interval - Stopwatch.GetElapsedTime(last)) is { } work)
            {
                work();
                if (work == _regular)
                    last = Stopwatch.GetTimestamp();
            }
        }
        catch (Exception e)
        {
            _post(new LoopInput(LoopInputKind.Fault, e));
        }
    }

    /// <summary>Returns the next job, or null after disposal. The periodic job comes first if it is due.</summary>
    private Action? Next(TimeSpan untilDue)
    {
        lock (_gate)
        {
            // One wait is enough: after an early wake-up, the caller recomputes the remaining time and calls again.
            if (untilDue > TimeSpan.Zero && _work.Count == 0 && !_isStopping)
                Monitor.Wait(_gate, (int)Math.Min(Math.Ceiling(untilDue.TotalMilliseconds), int.MaxValue));
            if (_isStopping)
                return null;
            if (untilDue <= TimeSpan.Zero)
                return _regular;
            return _work.TryDequeue(out Action? work) ? work : Nothing;
        }
    }

    private static void Nothing()
    {
    }
}
