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

    private Hold Checked
    {
        get
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _resigned) != 0, typeof(LeaderTerm));
            return _hold;
        }
    }

    public override ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => _hold.ConfirmAsync(cancellationToken);

    public override CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        _hold.CreateLinkedTokenSource(cancellationToken);

    public override void RequestEnd() => _ = _endRequested.CancelAsync();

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

    /// <summary>
    /// Resigns on behalf of a holder that may still be working. Its tokens are canceled, but no loss is logged or counted.
    /// </summary>
    public ValueTask RevokeAsync()
    {
        if (Interlocked.Exchange(ref _resigned, 1) == 0)
            _hold.Loss.Cancel();
        return ResignAsync();
    }

    private async ValueTask ResignAsync()
    {
        await LeaveContext.Now();
        _run.End(failure: null);
        _failures.Dispose();
        _longest?.Dispose();
        _onReleaseRequested.Unregister();
        await _hold.DisposeAsync();
    }
}
