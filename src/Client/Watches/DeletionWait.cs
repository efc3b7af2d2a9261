using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Waits until a znode is deleted. It sets its watch with getData, which leaves no watch on the server if the znode is already gone.
/// </summary>
internal sealed class DeletionWait(WatchedReads reads) : IWatchListener, IAwaited
{
    private static readonly TimeSpan AfterThrottling = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private TaskCompletionSource _signal = NewInlineCompletion();
    private volatile bool _deleted;
    private long? _czxid;

    /// <summary>The sibling list that came with the delete event, if any.</summary>
    public GetChildren2Response? Siblings { get; private set; }

    /// <summary>Waits until the znode is deleted. Cancellation removes the watch.</summary>
    /// <exception cref="SessionLostException">The session ended during the wait.</exception>
    public async ValueTask RunAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        SessionInfo session = await SessionAsync(cancellationToken);
        using CancellationTokenRegistration lost = session.Lost.UnsafeRegister(ReleaseNotInline, this);
        using CancellationTokenRegistration cancelled = cancellationToken.UnsafeRegister(ReleaseNotInline, this);
        reads.Add(WatchKind.Data, path, this);
        try
        {
            while (true)
            {
                Task changed = NextSignal();
                if (session.Lost.IsCancellationRequested)
                    throw new SessionLostException($"The session ended while waiting for the deletion of {path}.", path);

                // The root always exists, even while the chroot is missing on the server.
                if (!path.IsRoot && !await StillExistsAsync(path, cancellationToken))
                    return;

                await changed;
                cancellationToken.ThrowIfCancellationRequested();
                if (_deleted)
                    return;
            }
        }
        finally
        {
            reads.Remove(WatchKind.Data, path, this);
        }
    }

    /// <inheritdoc/>
    public void OnEvent(WatchEventType type, string path)
    {
        // A delete event ends the wait, even if the znode was re-created. If the event is missed, a different czxid reveals the deletion.
        // Ignore an event that precedes the first read: it is for an earlier znode at this path that another caller watched.
        _deleted |= type == WatchEventType.NodeDeleted && _czxid is not null;
        reads.Loop.ReleaseLater(this);
    }

    /// <inheritdoc/>
    public void OnSiblings(in GetChildren2Response siblings)
    {
        if (_czxid is not null && !_deleted)
            Siblings = siblings;
    }

    /// <inheritdoc/>
    public void OnSuspended()
    {
        // The wait continues, and reads again after the reconnect.
    }

    /// <inheritdoc/>
    public void OnReconnected() => reads.Loop.ReleaseLater(this);

    /// <inheritdoc/>
    public void OnDisarmed() => reads.Loop.ReleaseLater(this);

    /// <inheritdoc/>
    public void Release()
    {
        TaskCompletionSource signal;
        lock (_gate)
            signal = _signal;
        signal.TrySetResult();
    }

    private static void ReleaseNotInline(object? wait) => NoInlineContext.Complete(static wait => wait.Release(), (DeletionWait)wait!);

    // Continuations run inline on the thread that completes the wait, which saves a thread switch. AwaitedRequest does the same.
    private static TaskCompletionSource NewInlineCompletion() => new(TaskCreationOptions.None);

    private async ValueTask<SessionInfo> SessionAsync(CancellationToken cancellationToken)
    {
        SessionInfo session = reads.Loop.Publisher.Session;
        return session.Id != 0 ? session : await reads.Loop.Publisher.WhenConnected.WaitAsync(cancellationToken);
    }

    private async ValueTask<bool> StillExistsAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            // Store the czxid under the I/O lock, so that a delete event that directly follows the response is not ignored.
            Reply<GetDataResponse> reply = await reads.SendGetAsync(path, found => _czxid ??= found.Stat.Czxid, cancellationToken);
            return WatchedReads.IsPresent(reply.Error, path) && reply.Body.Stat.Czxid == _czxid;
        }
        catch (ConnectionUnavailableException)
        {
            // The reconnect signals this wait, which then reads again.
            return true;
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.ThrottledOp && _czxid is not null)
        {
            // Retry a throttled read only if an earlier read has returned the czxid. Without the czxid, the retry could mistake a
            // re-created znode for the original one.
            await Task.Delay(AfterThrottling, reads.Loop.Time.Pauses, cancellationToken);
            Release();
            return true;
        }
    }

    private Task NextSignal()
    {
        lock (_gate)
        {
            if (_signal.Task.IsCompleted)
                _signal = NewInlineCompletion();
            return _signal.Task;
        }
    }
}
