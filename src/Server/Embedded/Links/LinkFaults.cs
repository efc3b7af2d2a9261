namespace Coordination.Server.Embedded;

/// <summary>The faults injected into an <see cref="EmbeddedLink"/>, shared by all its connections. Thread-safe.</summary>
internal sealed class LinkFaults
{
    private readonly Lock _gate = new();
    private volatile TaskCompletionSource? _blocked;
    private TaskCompletionSource? _reply;
    private bool _isTaken;

    /// <summary>The task that <see cref="LoseNextReply"/> returned, or null if no reply is waiting to be dropped.</summary>
    public Task? PendingLoss => Volatile.Read(ref _reply)?.Task;

    /// <summary>Delays all traffic until the link is unblocked.</summary>
    public void Block() => Interlocked.CompareExchange(ref _blocked, new(TaskCreationOptions.RunContinuationsAsynchronously), null);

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

    /// <summary>
    /// Decides whether the caller drops its reply. Only one caller gets true for each requested loss, and that caller must drop the reply
    /// and then call <see cref="ReplyIsLost"/>.
    /// </summary>
    /// <param name="fault">The value of <see cref="PendingLoss"/> at the time the client sent the write.</param>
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
