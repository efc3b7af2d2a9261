using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The timeout of one recipe call. It interrupts waits for other clients, but not requests to the server. After the timeout, the recipe
/// checks the server once more, and reports a timeout only if another client still blocks the caller. If no server responds within this
/// timeout or the client's <c>OperationTimeout</c>, whichever is longer, the call throws <see cref="ConnectionUnavailableException"/>.
/// </summary>
internal sealed class WaitLimit : IDisposable
{
    /// <summary>The minimum time that a connected server has to answer the final check after the timeout.</summary>
    private static readonly TimeSpan LastCheck = TimeSpan.FromSeconds(1);

    /// <summary>The longest timer interval. Timers accept at most 49 days, so a longer timeout is measured in several steps.</summary>
    private static readonly TimeSpan LongestStep = TimeSpan.FromDays(30);

    private readonly RecipeContext _context;
    private readonly TimeSpan _timeout;
    private readonly TimeSpan? _outageTimeout;
    private readonly CancellationToken _canceled;
    private readonly long _began;

    // Null without a timeout. Otherwise it is also the lock for the timer's state.
    private readonly CancellationTokenSource? _elapsed;
    private readonly CancellationTokenSource? _requests;
    private readonly ITimer? _timer;
    private Exception? _lastFailure;
    private string? _starvation;
    private bool _isDisposed;

    /// <summary>Starts a timeout that is zero, positive or infinite. <c>outageTimeout</c> replaces a longer <c>OperationTimeout</c>.</summary>
    public WaitLimit(RecipeContext context, TimeSpan timeout, TimeSpan? outageTimeout, CancellationToken cancellationToken)
    {
        (_context, _timeout, _outageTimeout, _canceled) = (context, timeout, outageTimeout, cancellationToken);
        if (timeout == Timeout.InfiniteTimeSpan)
            return;

        _began = context.Time.GetTimestamp();
        _elapsed = new();
        _requests = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _timer = context.Time.CreateTimer(
            static limit => ((WaitLimit)limit!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        OnTimer();
    }

    /// <summary>Whether the timeout has elapsed, so that the caller must not wait for another client again.</summary>
    public bool HasElapsed => _elapsed is { IsCancellationRequested: true };

    /// <summary>The timeout as the caller passed it.</summary>
    public TimeSpan Length => _timeout;

    /// <summary>Whether more than half of the timeout is left. It is false for a timeout that is zero or infinite.</summary>
    public bool IsEarly => _timeout > TimeSpan.Zero && _context.Time.GetElapsedTime(_began) < _timeout / 2;

    public CancellationToken Elapsed => _elapsed?.Token ?? CancellationToken.None;

    /// <summary>The token for requests. It is canceled with the caller's token, or when no server has responded in time.</summary>
    public CancellationToken Requests => _requests?.Token ?? _canceled;

    /// <summary>The call's latest entry in a local queue, which can postpone the timeout when it is due.</summary>
    public LocalWaiter? Waiter { get; set; }

    // Fall back to the default, because a mocked client returns zero.
    private TimeSpan ClientTimeout =>
        _context.Client.OperationTimeout is { Ticks: > 0 } timeout ? timeout : new CoordinationOptions().OperationTimeout;

    private TimeSpan OperationTimeout => _outageTimeout is { } limit && limit < ClientTimeout ? limit : ClientTimeout;

    /// <summary>Runs work that uses the token that it receives for its requests, and the limit for its waits.</summary>
    public static async Task<T> RunAsync<T>(
        RecipeContext context, ZnodePath path, TimeSpan timeout, Func<WaitLimit, CancellationToken, Task<T>> work, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var limit = new WaitLimit(context, timeout, outageTimeout: null, cancellationToken);
        try
        {
            return await work(limit, limit.Requests);
        }
        catch (OperationCanceledException) when (limit.Requests.IsCancellationRequested)
        {
            throw limit.Explain(path);
        }
    }

    /// <summary>Returns the exception that tells the caller why <see cref="Requests"/> was canceled.</summary>
    public Exception Explain(ZnodePath path)
    {
        if (_canceled.IsCancellationRequested)
        {
            if (_context.Client.ConnectionProblem is not { Length: > 0 } problem)
                return new OperationCanceledException(_canceled);
            var outage = new ConnectionUnavailableException($"The client is not connected. {problem}", path);
            return new OperationCanceledException(
                OneLine($"The wait for {path} was canceled while no server was reachable."), outage, _canceled);
        }

        string cause = (_context.Client.ConnectionProblem, _starvation) switch
        {
            ({ Length: > 0 } problem, _) => $"because no server responded in time. {problem}",
            (_, { } starvation) => $"in time. {starvation}",
            _ => "because no server responded in time. The connection is open, but the server is not completing requests.",
        };
        return new ConnectionUnavailableException($"Cannot determine the state of {path} {cause}", path, _lastFailure);
    }

    /// <summary>Waits for another client, at most until the timeout elapses.</summary>
    /// <returns>False if the timeout elapsed first. The recipe must then check the server once more.</returns>
    public async ValueTask<bool> WaitAsync(Func<CancellationToken, Task> wait, CancellationToken cancellationToken)
    {
        if (HasElapsed)
            return false;

        using CancellationTokenSource? either =
            _elapsed is null ? null : CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _elapsed.Token);
        try
        {
            await wait(either?.Token ?? cancellationToken);
            return true;
        }
        catch (OperationCanceledException) when (HasElapsed && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether to call <see cref="PauseAsync"/> and retry after a failure. After the timeout, a request that failed for lack of a
    /// connection is not retried, because it has already waited for one.
    /// </summary>
    public bool Retries(Exception failure) => RetryRules.IsTransient(failure) && !(HasElapsed && RetryRules.IsUnavailable(failure));

    /// <summary>Pauses before a retry. If the call later runs out of time, the failure is reported as the inner exception.</summary>
    public async Task PauseAsync(Exception failure, TimeProvider time, CancellationToken cancellationToken)
    {
        _lastFailure = failure;
        TimeSpan delay = RetryRules.IsWriteRejection(failure) ? RetryRules.WriteRejectionDelay : RetryRules.RetryDelay;
        if (HasElapsed)
            await Task.Delay(delay, time, cancellationToken);
        else
            await WaitAsync(token => Task.Delay(delay, time, token), cancellationToken);
    }

    /// <summary>
    /// Records that one of several locks or leases was acquired. If the timeout has already elapsed, the server gets another
    /// <c>OperationTimeout</c> to answer the requests for the next one.
    /// </summary>
    public void Progressed()
    {
        if (!HasElapsed)
            return;

        lock (_elapsed!)
        {
            if (!_isDisposed)
                Arm(OperationTimeout);
        }
    }

    public void Dispose()
    {
        if (_elapsed is null)
            return;

        lock (_elapsed)
        {
            _isDisposed = true;
            _timer?.Dispose();
            _requests?.Dispose();
            _elapsed.Dispose();
        }
    }

    // Use CancelAsync, so that cancellation callbacks run on the thread pool and not under the lock.
    private void OnTimer()
    {
        lock (_elapsed!)
        {
            if (_isDisposed)
                return;
            if (HasElapsed)
            {
                _starvation = PoolStarvation.Describe(_context.Time);
                _ = _requests!.CancelAsync();
                return;
            }

            TimeSpan elapsed = _context.Time.GetElapsedTime(_began);
            TimeSpan? remaining = elapsed < _timeout ? _timeout - elapsed : Waiter?.RequestOvertime(_timeout, elapsed);
            if (remaining is { } due)
            {
                Arm(due);
                return;
            }

            TimeSpan left = OperationTimeout - elapsed;
            if (left < LastCheck && string.IsNullOrEmpty(_context.Client.ConnectionProblem))
                left = LastCheck;
            if (left > TimeSpan.Zero)
                Arm(left);
            else
                _ = _requests!.CancelAsync();
            _ = _elapsed.CancelAsync();
        }
    }

    // Rounded up, because timers count whole milliseconds.
    private void Arm(TimeSpan due) => _timer!.Change(
        due < LongestStep ? TimeSpan.FromMilliseconds(Math.Ceiling(due.TotalMilliseconds)) : LongestStep, Timeout.InfiniteTimeSpan);
}
