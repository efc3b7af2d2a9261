using System.Reactive.Disposables;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// A contender at the head of its queue. Owns the declaration <see cref="ICoordinationClient.HoldSession"/>, which is in force from
/// before the contender was created until it is gone: only then does the session's deadline mean anything.
/// </summary>
internal sealed class Hold : IFenced, IAsyncDisposable
{
    private const int Held = 0;
    private const int Lost = 1;
    private const int Released = 2;

    // Most holds are over before that, and are spared a request, its answer and an event. The runtime wakes its pool when the first timer is
    // due, even if that is gone by then, and the pool spins for half a millisecond: so not too often.
    private static readonly TimeSpan WatchDelay = TimeSpan.FromMilliseconds(200);

    private readonly RecipeContext _context;
    private readonly ContenderQueue _queue;
    private readonly ReleaseRequest _releaseRequest;
    private readonly SessionInfo _session;
    private readonly string _recipe;
    private readonly IDisposable _sessionKept;
    private readonly long _began;
    private readonly bool _isBackground = !CoordinationDiagnostics.CanStartSpan;
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _watch = new();
    private readonly TaskCompletionSource<bool> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private CancellationTokenRegistration _onSessionLost;
    private IDisposable? _lostWithSession;
    private IDisposable? _onSuspended;
    private ITimer? _watchLater;
    private bool _isWatching;
    private Task? _release;
    private int _state;

    private Hold(
        RecipeContext context, ContenderQueue queue, Contender contender, SessionInfo session, string recipe, IDisposable sessionKept)
    {
        _context = context;
        _queue = queue;
        _releaseRequest = new(context, contender);
        _session = session;
        _recipe = recipe;
        _sessionKept = sessionKept;
        _began = context.Time.GetTimestamp();
        HandleLostToken = _lost.Token;
        Contender = contender;
    }

    /// <summary>The znode that stands for the hold.</summary>
    public Contender Contender { get; }

    /// <summary>Null where the name may be another one's by now: a transaction that checks it would prove nothing.</summary>
    public ZnodePath? HolderPath => _queue.BareNames ? (ZnodePath?)null : Contender.Path;

    /// <summary>Taken once, so that it outlives everything; the source behind it is never disposed.</summary>
    public CancellationToken HandleLostToken { get; }

    /// <summary>Canceled when a client requests the release. See <see cref="ReleaseRequest"/>.</summary>
    public CancellationToken ReleaseRequestedToken => _releaseRequest.Token;

    public long FencingToken => Contender.Czxid;

    public TimeSpan SafeFor => Volatile.Read(ref _state) == Held ? _session.SafeFor : TimeSpan.Zero;

    /// <summary>Whether the hold stands, as far as this process can know.</summary>
    public bool IsHeld => Volatile.Read(ref _state) == Held && !_session.Lost.IsCancellationRequested;

    /// <summary>Whether it was given up while it stood.</summary>
    public bool IsReleased => Volatile.Read(ref _state) == Released;

    /// <summary>Completes when the hold has ended: true if it was lost, false if it was released.</summary>
    public Task<bool> Ended => _ended.Task;

    /// <summary>Begins a hold for a contender found first.</summary>
    /// <param name="context">What recipes work with.</param>
    /// <param name="queue">The queue.</param>
    /// <param name="contender">The contender.</param>
    /// <param name="policy">When to presume it lost.</param>
    /// <param name="recipe">The name in metrics.</param>
    /// <param name="sessionKept">The declaration made before the contender was created. Taken over if a hold is returned.</param>
    /// <returns>Null if the contender's session is not the present one any more.</returns>
    public static Hold? TryBegin(
        RecipeContext context, ContenderQueue queue, Contender contender, HoldPolicy policy, string recipe, IDisposable sessionKept)
    {
        SessionInfo session = context.Client.Session;
        if (session.Id != contender.Owner || session.Lost.IsCancellationRequested)
            return null;

        var hold = new Hold(context, queue, contender, session, recipe, sessionKept);
        hold.Start(policy);
        context.Logger.HoldAcquired(contender.Path, contender.Czxid);
        return hold;
    }

    public async ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default)
    {
        await CallerContext.Leave();
        if (!IsHeld)
            return false;

        try
        {
            bool? stands = await StandsAsync(cancellationToken);
            if (stands == false)
                Lose(HoldLoss.Deleted);
            return stands == true && IsHeld;
        }
        catch (Exception e) when (e is CoordinationException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>
    /// Cancels a source of the caller together with <see cref="HandleLostToken"/>, and at the session's end at the same moment.
    /// </summary>
    /// <param name="source">The source; its own callbacks run on the pool.</param>
    /// <returns>Dispose it to let the source live on.</returns>
    public IDisposable CancelWhenLost(CancellationTokenSource source)
    {
        IDisposable withSession = _session.CancelWhenLost(source);
        CancellationTokenRegistration otherwise =
            HandleLostToken.UnsafeRegister(static source => _ = ((CancellationTokenSource)source!).CancelAsync(), source);
        return Disposable.Create(() =>
        {
            withSession.Dispose();

            // Waits for a running callback, so that the source can be disposed next.
            otherwise.Dispose();
        });
    }

    /// <summary>Gives the hold up. Never throws; every call returns the same task.</summary>
    /// <returns>Completes when the znode is gone, at the latest when its session is lost: its delete then goes on in the background.</returns>
    public Task ReleaseAsync()
    {
        lock (_gate)
            return _release ??= ReleaseOnceAsync();
    }

    public ValueTask DisposeAsync() => new(ReleaseAsync());

    /// <summary>Whether the contender's znode is there; null if a quorum does not say.</summary>
    private async Task<bool?> StandsAsync(CancellationToken cancellationToken)
    {
        try
        {
            TransactionOutcome outcome = await _context.Client.BeginTransaction().Check(Contender.Path, -1).CommitAsync(cancellationToken);
            if (!outcome.Committed)
                return outcome.Error == ErrorCode.NoNode ? false : null;
            return await _queue.StandsAsync(Contender, cancellationToken);
        }
        catch (Exception e) when (Patience.IsRefusal(e))
        {
            // Servers whose disk is full take no transaction for this. They ask a quorum for a sync too, and that takes no room.
            await _context.Client.SyncAsync(Contender.Path, cancellationToken);

            // A reader that a writer has become was not created by the transaction it is known by: its name alone says whose it is.
            return await _context.Client.ExistsAsync(Contender.Path, cancellationToken) is { } stat
                && (!_queue.BareNames || stat.Czxid == Contender.Czxid);
        }
    }

    private async Task ReleaseOnceAsync()
    {
        bool held = Interlocked.CompareExchange(ref _state, Released, Held) == Held;
        if (held)
        {
            _context.Metrics.Held(_recipe, _context.Time.GetElapsedTime(_began));
            _ended.TrySetResult(false);
        }

        using IDisposable? quiet = _isBackground || !held ? CoordinationDiagnostics.SuppressRootSpans() : null;
        StopWatching();
        Task left = _queue.LeaveAsync(Contender);
        try
        {
            // Wait only if ownership was not lost, and only until the session is. An outage can be long, and the delete continues in the
            // background.
            if (held)
                await _context.Cleanups.WaitAsync(left, _session.Lost);
        }
        finally
        {
            // Not before: the delete ends the watch by its event, which costs neither a request nor an exception.
            if (Volatile.Read(ref _isWatching))
                _ = _watch.CancelAsync();
            _sessionKept.Dispose();
        }
    }

    private void Start(HoldPolicy policy)
    {
        // The token first, by the client's own thread; the bookkeeping follows when the pool has time.
        _lostWithSession = _session.CancelWhenLost(_lost);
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
    /// Detects a deleted znode or an administratively ended session, which the deadline cannot predict. The watch starts after a short
    /// delay.
    /// </summary>
    private async Task WatchOwnZnodeAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();

        // Either this sees the release, or the release sees this and ends it.
        Interlocked.Exchange(ref _isWatching, true);
        if (Volatile.Read(ref _state) != Held)
            return;

        try
        {
            if (_queue.BareNames)
                await WaitUntilGoneAsync();
            else
                await _context.WaitUntilLostAsync(Contender.Path, _watch.Token);
            Lose(HoldLoss.Deleted);
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            Lose(HoldLoss.Session);
        }
        catch (Exception e) when (e is OperationCanceledException or CoordinationException)
        {
            // The handle was released, or the ACL denies reading. In that case, only the session determines a loss.
        }
    }

    /// <summary>Whatever passes is waited for: a refused read must not end the watch over the hold.</summary>
    private async Task WaitUntilGoneAsync()
    {
        while (true)
        {
            try
            {
                await _context.WaitUntilGoneAsync(Contender.Path, stat => stat.Czxid == Contender.Czxid, _watch.Token);
                return;
            }
            catch (Exception e) when (e is not SessionLostException && Patience.Passes(e))
            {
                await Task.Delay(Patience.RetryDelay, _context.Time, _watch.Token);
            }
        }
    }

    private void Lose(HoldLoss cause)
    {
        if (Interlocked.CompareExchange(ref _state, Lost, Held) != Held)
            return;

        // CancelAsync sets the token at once and runs the user's callbacks on the pool, never on the thread of the client.
        _ = _lost.CancelAsync();
        _ended.TrySetResult(true);
        _context.Metrics.Lost(_recipe, cause);
        _context.Metrics.Held(_recipe, _context.Time.GetElapsedTime(_began));
        _context.Logger.HoldLost(Contender.Path, cause);

        // The znode can outlive ownership after a suspension or a presumed session loss. Delete it so that others can acquire.
        ThreadPool.UnsafeQueueUserWorkItem(static hold => _ = hold.ReleaseAsync(), this, preferLocal: false);
    }

    private void StopWatching()
    {
        _watchLater?.Dispose();
        _releaseRequest.Dispose();
        _lostWithSession?.Dispose();
        _onSessionLost.Unregister();
        _onSuspended?.Dispose();
    }
}
