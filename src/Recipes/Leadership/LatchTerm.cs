using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A leadership term. It wraps the <see cref="Hold"/> that tracks ownership of the leader's znode.</summary>
internal sealed class LatchTerm : LeaderTerm
{
    private readonly Hold _hold;
    private readonly CancellationTokenSource _endRequested = new();
    private readonly ITimer? _longest;
    private readonly Lock _gate = new();
    private readonly FailureTracker _failures;
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile WorkRun _run;
    private CancellationTokenRegistration _onReleaseRequested;
    private bool _listening;
    private int _resigned;

    /// <param name="failures">Counts the reports of an application that uses the latch directly. The term disposes it.</param>
    public LatchTerm(Hold hold, TimeSpan maximum, TimeProvider time, FailureTracker failures)
    {
        _hold = hold;
        _failures = failures;
        _run = failures.Begin(FailureTracker.Term, hold.HandleLostToken, _endRequested.Token);
        if (maximum != Timeout.InfiniteTimeSpan)
            _longest = time.CreateTimer(static term => ((LatchTerm)term!).RequestEnd(), this, maximum, Timeout.InfiniteTimeSpan);
    }

    public override ZnodePath? HolderPath => Checked.HolderPath;

    public override CancellationToken HandleLostToken => _hold.HandleLostToken;

    public override long FencingToken => _hold.FencingToken;

    public override TimeSpan SafeFor => _hold.SafeFor;

    /// <summary>Canceled when the leader should resign. The first read starts watching for other clients' resignation requests.</summary>
    public override CancellationToken EndRequestedToken
    {
        get
        {
            lock (_gate)
            {
                if (!_listening)
                {
                    _listening = true;
                    _onReleaseRequested = _hold.ReleaseRequestedToken.UnsafeRegister(static term => ((LatchTerm)term!).RequestEnd(), this);
                }
            }

            return _endRequested.Token;
        }
    }

    public bool IsHeld => _hold.IsHeld;

    /// <summary>Whether a <c>TermsAsync</c> loop owns the term, and disposes it when the loop's body has returned.</summary>
    public required bool BelongsToLoop { get; init; }

    public bool HasResigned => Volatile.Read(ref _resigned) != 0;

    /// <summary>Completes when the term has resigned and another participant can lead.</summary>
    public Task Left => _left.Task;

    private Hold Checked
    {
        get
        {
            ObjectDisposedException.ThrowIf(HasResigned, typeof(LeaderTerm));
            return _hold;
        }
    }

    public override ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => _hold.ConfirmAsync(cancellationToken);

    public override CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        _hold.CreateLinkedTokenSource(cancellationToken);

    public override void RequestEnd() => ApplicationTokens.CancelWithoutWaiting(_endRequested, _hold.Context.Logger.TokenCallbackThrew);

    public override void ReportFailure(Exception exception)
    {
        ArgumentNullException.ThrowIfNull(exception);
        _run.Report(exception);
    }

    public override void ReportSuccess() => _run.Report(failure: null);

    /// <summary>Sends further reports to the tracker of an elected service, which outlasts the term.</summary>
    public WorkRun BeginRun(FailureTracker failures)
    {
        _run.End(failure: null);
        return _run = failures.Begin(FailureTracker.Term, HandleLostToken, EndRequestedToken);
    }

    public override ValueTask DisposeAsync()
    {
        Volatile.Write(ref _resigned, 1);
        return ResignAsync();
    }

    /// <summary>Cancels the tokens of a holder that may still be working. No loss is logged or counted.</summary>
    public void CancelWork()
    {
        if (HasResigned)
            return;

        // A request that disposes its own latch has finished its work, and has lost nothing.
        if (_hold.Loss.InRequest is { IsInCurrentRequest: true } entry)
            entry.Released();
        _hold.Loss.Cancel();
    }

    /// <summary>Cancels the holder's work, and resigns without waiting for it.</summary>
    public ValueTask RevokeAsync()
    {
        CancelWork();
        return DisposeAsync();
    }

    private async ValueTask ResignAsync()
    {
        await LeaveContext.Now();
        _run.End(failure: null);
        _failures.Dispose();
        _longest?.Dispose();
        _onReleaseRequested.Unregister();
        await _hold.DisposeAsync();
        _left.TrySetResult();
    }
}
