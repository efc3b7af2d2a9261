namespace Coordination.Server.Threading;

/// <summary>Tracks background tasks and shuts them down in two steps: stop, then abort. Thread-safe, even after disposal.</summary>
internal sealed class ShutdownScope : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _aborting = new();
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _running;

    public ShutdownScope() => (Stopping, Aborting) = (_stopping.Token, _aborting.Token);

    /// <summary>Canceled when no new work should begin.</summary>
    public CancellationToken Stopping { get; }

    /// <summary>Canceled when running work should end.</summary>
    public CancellationToken Aborting { get; }

    /// <summary>Completes after <see cref="Stop"/>, when no task is running.</summary>
    public Task Drained => _drained.Task;

    /// <summary>Runs a task on the thread pool. The task must handle its own exceptions.</summary>
    public void Run(Func<Task> work)
    {
        Interlocked.Increment(ref _running);
        _ = Task.Run(
            async () =>
            {
                await work().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (Interlocked.Decrement(ref _running) == 0 && Stopping.IsCancellationRequested)
                    _drained.TrySetResult();
            },
            CancellationToken.None);
    }

    public void Stop()
    {
        if (!Stopping.IsCancellationRequested)
            _stopping.Cancel();
        if (Volatile.Read(ref _running) == 0)
            _drained.TrySetResult();
    }

    /// <summary>Cancels <see cref="Stopping"/> and <see cref="Aborting"/>.</summary>
    public void Abort()
    {
        Stop();
        if (!Aborting.IsCancellationRequested)
            _aborting.Cancel();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Abort();
        _stopping.Dispose();
        _aborting.Dispose();
    }
}
