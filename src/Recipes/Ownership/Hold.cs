using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Ownership of a lock, lease or leadership. It keeps the result of <see cref="ICoordinationClient.HoldSession"/> until the holder's znode
/// is deleted. Only while that result is kept can the client rely on its estimate of the earliest time that the session can expire.
/// </summary>
internal sealed class Hold : IFenced, IAsyncDisposable
{
    private const int Held = 0;
    private const int Lost = 1;
    private const int Released = 2;

    // The delay before the holder watches its own znode. Most locks are released sooner and never need the watch. A shorter delay would
    // cost CPU: when the earliest timer is due, the runtime wakes the thread pool even if that timer was disposed, and the pool spins for
    // half a millisecond.
    private static readonly TimeSpan WatchDelay = TimeSpan.FromMilliseconds(200);

    private static readonly TaskCompletionSource<bool> EndedByRelease = Completed(wasLost: false);
    private static readonly TaskCompletionSource<bool> EndedByLoss = Completed(wasLost: true);

    private readonly RecipeContext _context;
    private readonly ContenderQueue _queue;
    private readonly SessionInfo _session;
    private readonly string _recipe;
    private readonly IDisposable _sessionHold;
    private readonly long _began;
    private readonly bool _isBackground = !CoordinationDiagnostics.CanStartSpan;
    private readonly Lock _gate = new();
    private ReleaseRequest? _releaseRequest;
    private CancellationTokenSource? _watch;
    private TaskCompletionSource<bool>? _ended;
    private CancellationTokenRegistration _onSessionLost;
    private IDisposable? _onSuspended;
    private ITimer? _watchLater;
    private bool _isWatching;
    private Task? _release;
    private Task<bool>? _deleting;
    private int _state;

    private Hold(
        RecipeContext context, ContenderQueue queue, Contender contender, SessionInfo session, string recipe, IDisposable sessionHold)
    {
        _context = context;
        _queue = queue;
        _session = session;
        _recipe = recipe;
        _sessionHold = sessionHold;
        _began = context.Time.GetTimestamp();
        Loss = new(session, context.Logger);
        Contender = contender;
    }

    public Contender Contender { get; }

    public RecipeContext Context => _context;

    public ContenderQueue Queue => _queue;

    /// <summary>How a waiter's note names this lock.</summary>
    public HeldLock AsHeldLock => new(_queue.Path, Contender.ZnodeCzxid);

    /// <summary>The holder's znode path, or null if names can be reused, in which case the path does not prove ownership.</summary>
    public ZnodePath? HolderPath => _queue.HasUnprefixedNames ? (ZnodePath?)null : Contender.Path;

    /// <summary>Canceled when ownership is lost. Its source is never disposed, so the token stays usable after the release.</summary>
    public CancellationToken HandleLostToken => Loss.Token;

    /// <summary>Cancels <see cref="HandleLostToken"/> and the sources that are linked to it.</summary>
    public LossSignal Loss { get; }

    /// <summary>Canceled when a client requests the release. See <see cref="ReleaseRequest"/>.</summary>
    public CancellationToken ReleaseRequestedToken
    {
        get
        {
            lock (_gate)
                _releaseRequest ??= _release is null ? new(_context, Contender) : null;
            return _releaseRequest?.Token ?? CancellationToken.None;
        }
    }

    public long FencingToken => Contender.Czxid;

    public TimeSpan SafeFor => Volatile.Read(ref _state) == Held ? _session.SafeFor : TimeSpan.Zero;

    /// <summary>Whether ownership is still valid, as far as this process knows.</summary>
    public bool IsHeld => Volatile.Read(ref _state) == Held && !_session.Lost.IsCancellationRequested;

    /// <summary>Whether ownership ended with a release, before any loss.</summary>
    public bool IsReleased => Volatile.Read(ref _state) == Released;

    /// <summary>Whether the release found the znode already deleted, which means that ownership had been lost unnoticed.</summary>
    public bool WasFoundDeleted => _deleting is { IsCompletedSuccessfully: true, Result: false };

    /// <summary>Completes when the hold has ended: true if it was lost, false if it was released.</summary>
    public Task<bool> Ended => LazyInitializer.EnsureInitialized(ref _ended, static () => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    private CancellationTokenSource Watch => LazyInitializer.EnsureInitialized(ref _watch, static () => new());

    /// <summary>
    /// Takes ownership for a contender that is no longer blocked, or returns null if its session is lost or no longer current. The result
    /// owns <c>sessionHold</c>, which must come from <see cref="ISessionReservation.TryHold"/> or have been taken before the contender's
    /// znode was created.
    /// </summary>
    public static Hold? TryBegin(
        RecipeContext context, ContenderQueue queue, Contender contender, HoldPolicy policy, string recipe, IDisposable sessionHold)
    {
        SessionInfo session = context.Client.Session;
        if (session.Id != contender.Owner || session.Lost.IsCancellationRequested)
            return null;

        var hold = new Hold(context, queue, contender, session, recipe, sessionHold);
        contender.Ticket?.Add(hold);
        if (recipe != RecipeNames.SemaphoreEntryLock)
            hold.Loss.InRequest = LostHandleScope.Acquired(queue.Path, hold.HandleLostToken);
        hold.Start(policy);
        context.Logger.HoldAcquired(contender.Path, contender.Czxid);
        return hold;
    }

    public async ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        if (!IsHeld)
            return false;

        try
        {
            bool? exists = await StillExistsAsync(cancellationToken);
            if (exists == false)
                Lose(HoldLoss.Deleted);
            return exists == true && IsHeld;
        }
        catch (Exception e) when (e is CoordinationException or ObjectDisposedException || RetryRules.IsUnavailable(e))
        {
            return false;
        }
    }

    public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        new LinkedSource([Loss], cancellationToken);

    /// <summary>Releases ownership. Never throws, and every call returns the same task.</summary>
    /// <returns>
    /// A task that completes when the znode is deleted, or when the session is lost and the delete continues in the background.
    /// </returns>
    public Task ReleaseAsync()
    {
        // A holder that stops promptly gets here before the session's callback does.
        if (_session.Lost.IsCancellationRequested)
            Lose(HoldLoss.Session);
        lock (_gate)
            return _release ??= ReleaseOnceAsync();
    }

    /// <summary>Releases ownership for a handle that the application disposes, and tells the <see cref="LostHandleScope"/> of a loss.</summary>
    public ValueTask DisposeAsync()
    {
        Task release = ReleaseAsync();
        if (HandleLostToken.IsCancellationRequested || !IsReleased)
            LostHandleScope.RecordLoss(Loss.InRequest);
        return new(release);
    }

    private static TaskCompletionSource<bool> Completed(bool wasLost)
    {
        TaskCompletionSource<bool> source = new(TaskCreationOptions.RunContinuationsAsynchronously);
        source.SetResult(wasLost);
        return source;
    }

    private void End(TaskCompletionSource<bool> outcome) =>
        Interlocked.CompareExchange(ref _ended, outcome, null)?.TrySetResult(outcome == EndedByLoss);

    /// <summary>Asks a quorum whether the holder's znode exists. Returns null if the check fails with an error other than NoNode.</summary>
    private async Task<bool?> StillExistsAsync(CancellationToken cancellationToken)
    {
        try
        {
            TransactionOutcome outcome =
                await _context.Client.BeginTransaction().Check(Contender.Path, -1).TryCommitAsync(cancellationToken);
            if (!outcome.Committed)
                return outcome.Error == ErrorCode.NoNode ? false : null;
            return await _queue.StillExistsAsync(Contender, cancellationToken);
        }
        catch (Exception e) when (RetryRules.IsWriteRejection(e))
        {
            // Servers with a full disk reject the transaction. A sync also consults a quorum and needs no disk space.
            await _context.Client.SyncAsync(Contender.Path, cancellationToken);

            // Compare the czxid only for names without a UUID. After a downgrade, Contender.Czxid is the writer's and would not match.
            return await _context.Client.ExistsAsync(Contender.Path, cancellationToken) is { } stat
                && (!_queue.HasUnprefixedNames || stat.Czxid == Contender.Czxid);
        }
    }

    private async Task ReleaseOnceAsync()
    {
        bool held = Interlocked.CompareExchange(ref _state, Released, Held) == Held;
        if (held)
        {
            _context.Metrics.Held(_recipe, _context.Time.GetElapsedTime(_began));
            End(EndedByRelease);
        }

        using IDisposable? quiet = _isBackground || !held ? CoordinationDiagnostics.SuppressRootSpans() : null;
        StopWatching();
        Contender.Ticket?.Remove(this);
        Task deleting = _deleting = _queue.BeginLeave(Contender);
        try
        {
            // Wait for the delete only if the lock was still held, and stop if the session is lost. The delete continues in the background.
            Task wait = held ? deleting.WaitAsync(_session.Lost) : Task.CompletedTask;
            await _context.Cleanups.UntilShutdown(wait);
            await _context.Cleanups.FinishAsync(_queue.EndLeaveAsync(Contender, deleting), wait);
        }
        finally
        {
            // Cancel the watch only after the delete. The delete event normally ends the watch first, saving a request and an exception.
            if (!held || Volatile.Read(ref _isWatching))
                _ = Watch.CancelAsync();
            _sessionHold.Dispose();
        }
    }

    private void Start(HoldPolicy policy)
    {
        // Other callbacks can delay this one, but not HandleLostToken, which the client's own thread cancels directly.
        _onSessionLost = _session.Lost.UnsafeRegister(static hold => ((Hold)hold!).Lose(HoldLoss.Session), this);
        if (policy == HoldPolicy.Standard)
            _onSuspended = _context.Client.SessionChanges.Subscribe(OnSessionChange);
        _watchLater = _context.Time.CreateTimer(static hold => _ = ((Hold)hold!).WatchOwnZnodeAsync(), this, WatchDelay, Timeout.InfiniteTimeSpan);
    }

    private void OnSessionChange(SessionChange change)
    {
        if (change.State is SessionState.Suspended or SessionState.Lost or SessionState.Closed)
            Lose(HoldLoss.Suspended);
    }

    /// <summary>
    /// Watches the holder's znode after a short delay. The session deadline alone cannot detect that the znode was deleted or that an
    /// administrator ended the session.
    /// </summary>
    private async Task WatchOwnZnodeAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();

        // Full fence: either this method sees that the lock was released, or the release sees this flag and cancels the watch.
        Interlocked.Exchange(ref _isWatching, true);
        if (Volatile.Read(ref _state) != Held)
            return;

        try
        {
            if (_queue.HasUnprefixedNames)
                await WaitForDeletionAsync();
            else
                await _context.WaitUntilLostAsync(Contender.Path, Watch.Token);
            Lose(HoldLoss.Deleted);
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            Lose(HoldLoss.Session);
        }
        catch (Exception e) when (e is OperationCanceledException or CoordinationException)
        {
            // The handle was released, or the ACL denies reading. Without read permission, only the loss of the session can be detected.
        }
    }

    /// <summary>Waits until the holder's znode is deleted. Transient errors are retried, so a failed read does not end the watch.</summary>
    private async Task WaitForDeletionAsync()
    {
        using BackgroundLoop loop = _context.Loop($"Watching {Contender.Path}");
        while (true)
        {
            try
            {
                await _context.WaitForDeletionAsync(Contender.Path, stat => stat.Czxid == Contender.Czxid, Watch.Token);
                return;
            }
            catch (Exception e) when (e is not SessionLostException && RetryRules.IsTransient(e))
            {
                await Task.Delay(RetryRules.RetryDelay, _context.Time, Watch.Token);
            }
            catch (Exception e) when (RetryRules.IsUnexpected(e))
            {
                await loop.PauseAsync(e, Watch.Token);
            }
        }
    }

    private void Lose(HoldLoss cause)
    {
        if (Interlocked.CompareExchange(ref _state, Lost, Held) != Held)
            return;

        Loss.Cancel();
        End(EndedByLoss);
        _context.Metrics.Lost(_recipe, cause);
        _context.Metrics.Held(_recipe, _context.Time.GetElapsedTime(_began));
        _context.Logger.HoldLost(Contender.Path, cause);

        // After a suspended connection or a presumed session loss, the znode may still exist. Delete it to free the lock.
        if (cause == HoldLoss.Suspended)
            _ = ReleaseIfForgottenAsync();
        else
            ThreadPool.UnsafeQueueUserWorkItem(static hold => _ = hold.ReleaseAsync(), this, preferLocal: false);
    }

    /// <summary>
    /// Gives the holder one session timeout to stop its work and release. A reconnect can take only milliseconds, so an immediate delete
    /// would let the next holder start while that work still runs.
    /// </summary>
    private async Task ReleaseIfForgottenAsync()
    {
        await Task.Delay(_session.Timeout, _context.Time, Watch.Token).WaitAsync(_session.Lost)
            .ConfigureAwait(RetryRules.NoThrow | ConfigureAwaitOptions.ForceYielding);
        await ReleaseAsync();
    }

    private void StopWatching()
    {
        _watchLater?.Dispose();
        _releaseRequest?.Dispose();
        Loss.Detach();
        _onSessionLost.Unregister();
        _onSuspended?.Dispose();
    }
}
