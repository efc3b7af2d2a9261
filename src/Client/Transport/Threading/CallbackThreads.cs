namespace Coordination.Client;

/// <summary>
/// Runs cancellation callbacks without the thread pool. One worker is usually enough. While callbacks wait for longer than an interval, a
/// supervisor adds one worker per interval, so a callback that blocks does not hold back the others. Idle threads end.
/// </summary>
internal static class CallbackThreads
{
    private const int MaxWorkers = 64;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMilliseconds(100);
    private static readonly Queue<Action> Pending = new();
    private static long _taken;
    private static int _workers;
    private static bool _isSupervised;

    /// <param name="callbacks">An action that does not throw.</param>
    public static void Post(Action callbacks)
    {
        lock (Pending)
        {
            Pending.Enqueue(callbacks);
            if (_workers == 0)
                AddWorker();
            else
                Monitor.Pulse(Pending);

            _isSupervised = _isSupervised || StartSupervisor(_taken + Pending.Count);
            if (!_isSupervised)
                AskThreadPool();
        }
    }

    private static bool StartSupervisor(long posted) => HelperThread.TryStart("coordination callback supervisor", () => Supervise(posted), out _);

    /// <param name="posted">How many actions had been posted when the interval began.</param>
    private static void Supervise(long posted)
    {
        while (true)
        {
            Thread.Sleep(Interval);
            lock (Pending)
            {
                if (Pending.Count == 0)
                {
                    _isSupervised = false;
                    return;
                }

                if (_taken < posted)
                    AddWorker();
                posted = _taken + Pending.Count;
            }
        }
    }

    private static void AddWorker()
    {
        if (_workers < MaxWorkers && HelperThread.TryStart("coordination callbacks", static () => Work(isWorker: true), out _))
            _workers++;
        else
            AskThreadPool();
    }

    /// <summary>The last resort if no more threads can be started.</summary>
    private static void AskThreadPool() => ThreadPool.UnsafeQueueUserWorkItem(static _ => Work(isWorker: false), state: null);

    private static void Work(bool isWorker)
    {
        // The code after a canceled await continues on the thread pool, where it does not occupy a worker.
        while (Take(isWorker) is { } callbacks)
            NoInlineContext.Complete(static run => run(), callbacks);
    }

    private static Action? Take(bool isWorker)
    {
        lock (Pending)
        {
            if (isWorker && Pending.Count == 0)
                Monitor.Wait(Pending, IdleTimeout);
            if (Pending.TryDequeue(out Action? callbacks))
                _taken++;
            else if (isWorker)
                _workers--;
            return callbacks;
        }
    }
}
