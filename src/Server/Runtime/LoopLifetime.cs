namespace Coordination.Server.Runtime;

/// <summary>
/// Tracks how the event loop ends. A graceful stop drains the requests in flight. A failure is final and immediate. Only the loop changes
/// the state; other threads wait for the tasks.
/// </summary>
internal sealed class LoopLifetime
{
    private readonly TaskCompletionSource<Exception> _faulted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _clientsLeft = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Exception? _failure;

    /// <summary>Why the loop has failed, or null. It is set before the loop aborts its connections.</summary>
    public Exception? Failure => _failure;

    /// <summary>Completes with the cause after the loop has failed and aborted its connections.</summary>
    public Task<Exception> Faulted => _faulted.Task;

    /// <summary>Completes when the clients that were notified of the stop have disconnected.</summary>
    public Task ClientsLeft => _clientsLeft.Task;

    public Task Drained => _drained.Task;

    /// <summary>Completes when the loop is disposed. Posted inputs may never run after that.</summary>
    public Task Disposed => _disposed.Task;

    public bool IsStopping { get; private set; }

    /// <summary>Whether the graceful stop no longer waits for clients or the disk.</summary>
    public bool IsStopForced { get; private set; }

    /// <summary>Whether the replica takes no more inputs.</summary>
    public bool HasEnded { get; private set; }

    public void MarkClientsLeft() => _clientsLeft.TrySetResult();

    public void BeginStop() => IsStopping = true;

    public void ForceStop() => IsStopForced = true;

    public void CompleteStop()
    {
        HasEnded = true;
        _drained.TrySetResult();
    }

    public void BeginFailure(Exception reason) => (HasEnded, _failure) = (true, _failure ?? reason);

    public void CompleteFailure(Exception reason) => _faulted.TrySetResult(reason);

    public void MarkDisposed() => _disposed.TrySetResult();

    public InvalidOperationException EndedException() =>
        new(_failure is not null ? "The server has failed. See its log for the cause." : "The server has stopped.");
}
