namespace Coordination.Server.Embedded;

/// <summary>The faults injected into a link, shared by all its connections. Thread-safe.</summary>
internal sealed class LinkFaults
{
    private readonly Lock _gate = new();
    private volatile TaskCompletionSource? _blocked;
    private TaskCompletionSource? _reply;
    private bool _isTaken;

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

    /// <summary>
    /// Claims the pending drop for a write. If this returns true, the caller must call <see cref="GiveReplyBack"/> or
    /// <see cref="ReplyIsLost"/>.
    /// </summary>
    public bool TryTakeReply()
    {
        lock (_gate)
        {
            if (_reply is null || _isTaken)
                return false;

            return _isTaken = true;
        }
    }

    /// <summary>Releases the claim for another write, because this one was rejected or its connection closed.</summary>
    public void GiveReplyBack()
    {
        lock (_gate)
            _isTaken = false;
    }

    /// <summary>Reports that the reply was dropped.</summary>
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
