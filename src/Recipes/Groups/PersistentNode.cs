using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Maintains a znode with one loop that reconciles its data and owner with the desired state. Events (a reconnect, a new session, an
/// external change or an update) only wake that loop.
/// </summary>
internal sealed class PersistentNode : IPersistentNode
{
    // Under a build tool, the handle writes nothing, and its waits return at once so that they cannot hang the build.
    private readonly bool _isInert = BuildTool.Current is not null;
    private readonly RecipeContext _context;
    private readonly PersistentNodeOptions _options;
    private readonly Channel<bool> _wake = SignalChannel.Create();
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly NodeClaim _claim;
    private readonly NodeWrites _writes;
    private readonly NodeRemoval _end;
    private readonly Task _loop;
    private TaskCompletionSource _settled = NewSignal();
    private byte[] _desired;
    private PersistentNodeStatus? _published;
    private Task? _removal;
    private bool _hasEnded;
    private bool _mayBeOwned;
    private DeletionGuard? _guard;

    public PersistentNode(
        RecipeContext context, ZnodePath path, ReadOnlyMemory<byte> data, PersistentNodeOptions options, Action<Exception?>? attempted = null)
    {
        _context = context;
        Path = path;
        if (options.TimeToLive is { } timeToLive)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(timeToLive, TimeSpan.FromMilliseconds(1), nameof(options));
            options = options with { Ephemeral = false };
            if (!_isInert)
                _ = Task.Run(() => new NodeTouch(context, path, timeToLive).RunAsync(_stop.Token));
        }

        _options = options;
        _claim = new(context, options.Ephemeral, shared: options.TimeToLive is not null);
        _writes = new(context, path, options, _claim);
        _end = new(context, path, _claim, options.Ephemeral);
        _desired = Copy(data);
        Status = new(context.Logger.SubscriberThrew);
        PublishStatus(new(PersistentNodeState.Pending));
        _loop = _isInert ? Task.CompletedTask : InBackgroundAsync(() => RunAsync(attempted));
    }

    public ZnodePath Path { get; }

    public bool WasReplaced => _writes.HasReplaced;

    public LatestValue<PersistentNodeStatus> Status { get; }

    IObservable<PersistentNodeStatus> IPersistentNode.Status => Status;

    public async ValueTask SetAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_stop.IsCancellationRequested, typeof(IPersistentNode));
        await LeaveContext.Now();
        Task settled;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_hasEnded, typeof(ICoordinationClient));
            _desired = Copy(data);
            if (_settled.Task.IsCompleted)
                _settled = NewSignal();
            settled = _settled.Task;
        }

        Wake();
        if (!_isInert)
            await settled.WaitAsync(cancellationToken);
    }

    public async ValueTask WaitUntilPresentAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        if (!_isInert)
            await Status.WaitForAsync(static status => status.State == PersistentNodeState.Present, cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        Task removal;
        lock (_gate)
            removal = _removal ??= InBackgroundAsync(RemoveAsync);
        await LeaveContext.Now();
        await _context.Cleanups.WaitAsync(Task.WhenAny(removal, _end.Refused));

        // A non-ephemeral znode outlives its session, and the caller may close the client next. Wait up to one more session timeout, so
        // that a new session can delete the znode. Do not wait if the servers reject writes, as they do when a disk is full.
        if (!_options.Ephemeral && !_end.Refused.IsCompleted)
            await _context.Cleanups.WaitAsync(removal.WaitAsync(_context.Client.Session.Timeout, _context.Time), CancellationToken.None);
    }

    private static async Task InBackgroundAsync(Func<Task> work)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        await Task.Run(work);
    }

    /// <summary>Copies the data into a new array, even if it is empty, because updates are told apart by array reference.</summary>
    private static byte[] Copy(ReadOnlyMemory<byte> data)
    {
        byte[] copy = GC.AllocateUninitializedArray<byte>(data.Length);
        data.CopyTo(copy);
        return copy;
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Wake() => _wake.Writer.TryWrite(true);

    private void PublishStatus(PersistentNodeStatus status)
    {
        lock (_gate)
        {
            if (status == _published)
                return;
            _published = status;
        }

        Status.Publish(status);
    }

    private void OnSessionChange(SessionChange change)
    {
        if (change.State == SessionState.Lost && _options.Ephemeral)
            PublishStatus(new(PersistentNodeState.Pending, new SessionLostException(
                "The znode's session ended. The znode will be re-created.", Path)));
        Wake();
    }

    private async Task RemoveAsync()
    {
        await _stop.CancelAsync();
        await _loop;
        try
        {
            // The loop has ended, so this handle cannot create the znode again after the delete.
            if (_options.TimeToLive is null && _mayBeOwned)
                await _end.RunAsync();
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            _context.Logger.ReleaseUnconfirmed(Path, e);
        }
        catch (ObjectDisposedException)
        {
            // The client is closed. An ephemeral znode disappears with the session, but any other znode stays, so log a warning.
            if (!_options.Ephemeral)
                _context.Logger.NodeLeftBehind(Path);
        }
        finally
        {
            // Release the path reservation only after the delete, so that the delete cannot remove the next handle's znode.
            KeptPaths.Release(_context.Client, Path, this);
        }

        if (_options.TimeToLive is null)
            PublishStatus(new(PersistentNodeState.Removed));
        Status.Complete();
    }

    private async Task RunAsync(Action<Exception?>? attempted)
    {
        using var loop = new BackgroundLoop(
            _context.Client,
            _context.Time,
            $"Registering {Path}",
            error => _context.Logger.RegistrationFailed(Path, BackgroundLoop.RetryDelay, error));
        loop.Attempted = attempted;
        using IDisposable sessions = _context.Client.SessionChanges.Subscribe(OnSessionChange);
        using IDisposable znode = _context.KeepWatching(Path, _context.Client.Observe(Path), _ => Wake())
            .Subscribe(_ => Wake(), static _ => { }, Wake);
        Wake();
        try
        {
            await foreach (bool _ in _wake.Reader.ReadAllAsync(_stop.Token))
                await ReconcileSafelyAsync(loop);
        }
        catch (OperationCanceledException)
        {
            // The handle was disposed.
        }
        catch (ObjectDisposedException)
        {
            // The client is closed. Complete the status so that no caller keeps waiting.
            Status.Complete();
        }
        finally
        {
            End();
        }
    }

    private void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            _settled.TrySetException(new ObjectDisposedException(nameof(IPersistentNode)));
            _ = _settled.Task.Exception;
        }
    }

    private async Task ReconcileSafelyAsync(BackgroundLoop loop)
    {
        byte[] desired;
        lock (_gate)
            desired = _desired;
        Exception error;
        try
        {
            if (await ReconcileAsync(desired, _stop.Token))
            {
                loop.Succeeded();
                Settle(desired);
                return;
            }

            error = new ZnodeExistsException(Path);
        }
        catch (Exception e) when (e is AuthenticationFailedException || !BackgroundLoop.IsClientClosed(e))
        {
            _stop.Token.ThrowIfCancellationRequested();
            PerClient<QuotaRefusals>.Of(_context).WriteFailed(e);
            error = WithAdvice(e);
        }

        if (_published?.Error?.GetType() != error.GetType())
            PublishStatus(new(PersistentNodeState.Pending, error));
        await loop.PauseAsync(error, _stop.Token);
        Wake();
    }

    private Exception WithAdvice(Exception error) => error is AccessDeniedException denied && _options.AdviceIfDenied is { } advice
        ? new AccessDeniedException(denied.Path ?? Path, $"{denied.Message} {advice}")
        : error;

    private void Settle(byte[] desired)
    {
        lock (_gate)
        {
            if (!ReferenceEquals(desired, _desired))
                return;
            _settled.TrySetResult();
        }

        _writes.Settled();
        PublishStatus(new(PersistentNodeState.Present));
        _ = (_guard ??= new(_context, Path, Wake)).WatchAsync(_stop.Token);
    }

    /// <summary>Creates, updates or replaces the znode until it is in the desired state.</summary>
    /// <returns>True if the znode is in the desired state; false if another owner's znode blocks the path.</returns>
    private async Task<bool> ReconcileAsync(byte[] data, CancellationToken cancellationToken)
    {
        while (true)
        {
            bool isFirst = KeptPaths.TryTake(_context.Client, Path, this);
            Znode? znode = await _context.Client.TryGetAsync(Path, cancellationToken);
            if (!isFirst)
            {
                if (_published?.Error is not ZnodeExistsException)
                    _context.Logger.PathKept(Path);
                return false;
            }

            if (znode is null)
            {
                _mayBeOwned = true;
                if (await _writes.TryCreateAsync(data, cancellationToken))
                    return true;
                continue;
            }

            if (_claim.Covers(znode))
            {
                _mayBeOwned = true;
                if (_writes.NeedsNoWrite(znode, data) || await _writes.TrySetAsync(data, cancellationToken))
                    return true;
                continue;
            }

            if (!_claim.IsLeftOver(znode) && !(_options.TakesOver && _claim.IsBlockedTooLong(znode)))
            {
                _mayBeOwned = false;
                return false;
            }

            await _context.Client.DeleteAsync(Path, expectedVersion: null, options: null, cancellationToken);
        }
    }
}
