using System.Diagnostics.CodeAnalysis;

namespace Coordination.Recipes;

/// <summary>Runs the part of a change that calls the application, one run at a time. A run that blocks does not hold up its callers.</summary>
internal sealed class ChangeWorker(Action step, SourceSettings source, ConfigurationLog log)
{
    public static readonly TimeSpan BlockedAfter = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private TaskCompletionSource? _next;
    private TaskCompletionSource? _running;

    [field: ThreadStatic]
    public static bool IsCurrentThread { get; private set; }

    public bool IsBlocked => Volatile.Read(ref _running) is { Task.IsCompleted: true };

    /// <summary>Requests a run. The task completes when that run ends or the worker is blocked.</summary>
    public Task RunAsync()
    {
        Task done = Request();
        ThreadPool.UnsafeQueueUserWorkItem(_ => Drain(), null);
        return done;
    }

    /// <summary>Uses the calling thread if possible, because it may hold a lock of the container that the application's code needs.</summary>
    [SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Loading configuration is synchronous.")]
    public void Run()
    {
        Task done = Request();
        Drain();
        done.Wait(CancellationToken.None);
    }

    private Task Request()
    {
        lock (_gate)
        {
            _next ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            return IsBlocked ? Task.CompletedTask : _next.Task;
        }
    }

    private void Drain()
    {
        for (TaskCompletionSource? run = Advance(finished: null); run is not null; run = Advance(run))
        {
            using ITimer watchdog = source.Time.CreateTimer(OnBlocked, run, BlockedAfter, Timeout.InfiniteTimeSpan);
            IsCurrentThread = true;
            try
            {
                step();
            }
            catch (Exception e)
            {
                log.Failed(e);
            }

            IsCurrentThread = false;
        }
    }

    private TaskCompletionSource? Advance(TaskCompletionSource? finished)
    {
        lock (_gate)
        {
            if (_running != finished)
                return null;

            (_running, _next) = (_next, null);
            finished?.TrySetResult();
            return _running;
        }
    }

    private void OnBlocked(object? run)
    {
        lock (_gate)
        {
            if (!((TaskCompletionSource)run!).TrySetResult())
                return;
            if (_next?.TrySetResult() == true)
                _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        ConfigurationLog.LogListenerBlocked(log.Logger, source.Root.Value, BlockedAfter.Seconds);
    }
}
