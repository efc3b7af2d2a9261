namespace Coordination.Server.Embedded;

/// <summary>The faults injected into a link, shared by all its connections. Thread-safe.</summary>
internal sealed class LinkFaults
{
    private readonly Lock _gate = new();
    private volatile TaskCompletionSource? _blocked;
    private TaskCompletionSource? _reply;
    private bool _isTaken;

    /// <summary>The task of <see cref="LoseNextReply"/>, or null if no reply is to be dropped.</summary>
    public Task? PendingLoss => Volatile.Read(ref _reply)?.Task;

    /// <summary>Delays all traffic until the link is unblocked.</summary>
    public void Block() => Interlocked.CompareExchange(ref _blocked, new(TaskCreationOptions.RunContinuationsAsynchronously), null);

    /// <summary>Releases the delayed traffic.</summary>
    public void Restore() => Interlocked.Exchange(ref _blocked, null)?.TrySetResult();

    /// <summary>Waits while the link is blocked.</summary>
    public async ValueTask PassAsync(CancellationToken cancellationToken)
    {
        while (_blocked is { } blocked)
            await blocked.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Arranges to drop the next reply to a write.</summary>
    /// <returns>A task that completes when the reply is dropped.</returns>
    public Task LoseNextReply()
    {
        lock (_gate)
            return (_reply ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
    }

    /// <summary>Claims the pending fault for one reply. If this returns true, drop the reply and call <see cref="ReplyIsLost"/>.</summary>
    /// <param name="fault">The <see cref="PendingLoss"/> when the write was sent.</param>
    public bool TryTakeReply(Task fault)
    {
        lock (_gate)
        {
            if (_reply?.Task != fault || _isTaken)
                return false;

            return _isTaken = true;
        }
    }

    public void ReplyIsLost()
    {
        lock (_gate)
        {
            _reply!.TrySetResult();
            _reply = null;
            _isTaken = false;
        }
    }
}
