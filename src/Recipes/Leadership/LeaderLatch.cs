using System.Reactive.Linq;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Uses the layout of Curator's LeaderLatch: <c>&lt;path&gt;/_c_&lt;uuid&gt;-latch-&lt;seq&gt;</c>, which contains the participant ID. The
/// layout of Curator's LeaderSelector has <c>lock-</c> instead.
/// </summary>
internal sealed class LeaderLatch : ILeaderLatch
{
    // How long disposal waits for the body of a loop, which may itself be waiting for the code that disposes the latch.
    private static readonly TimeSpan LoopStopTimeout = TimeSpan.FromSeconds(5);

    private readonly AsyncLocal<bool> _isInLoop = new();
    private readonly RecipeContext _context;
    private readonly QueueRules _rules;
    private readonly ContenderQueue _queue;
    private readonly HoldRequest _request;
    private readonly BackgroundLoop _joining;
    private readonly TimeSpan _maximumTerm;
    private readonly LatestValue<LeadershipChange> _changes;
    private readonly SemaphoreSlim _oneAtATime = new(1, 1);
    private readonly CancellationTokenSource _disposed = new();
    private readonly CancellationToken _disposedToken;
    private readonly Lock _gate = new();
    private LatchTerm? _term;
    private Task? _disposing;

    public LeaderLatch(RecipeContext context, ZnodePath path, ElectionOptions options)
    {
        if (options.Violation() is { } violation)
            throw new ArgumentException(OneLine(violation), nameof(options));

        _context = context;
        _maximumTerm = options.MaximumTerm ?? Timeout.InfiniteTimeSpan;
        ParticipantId = options.ParticipantId ?? RecipeContext.DefaultIdentity;
        _rules = options.Layout == ElectionLayout.Selector ? QueueRules.Selector : QueueRules.Latch;
        _queue = new(context, path, _rules) { RejectsIncompatible = options.RejectIncompatibleContenders };
        _joining = new(
            context.Client, context.Time, $"The election at {path}", error => context.Logger.ElectionFailed(path, BackgroundLoop.RetryDelay, error));
        _request = new(context, _queue, RecipeNames.Latch, new(ParticipantId, traced: false), options.Policy) { Entered = _joining.Succeeded };
        _changes = new(context.Logger.SubscriberThrew);
        _disposedToken = _disposed.Token;
        _changes.Publish(new(LeadershipState.Idle));
    }

    public string ParticipantId { get; }

    public CleanupWait Cleanups => _context.Cleanups;

    public IObservable<LeadershipChange> Changes => _changes;

    public FailureTracker CreateFailureTracker()
    {
        FailureTracker failures = NewFailureTracker();
        _joining.Attempted = failure => failures.RecordAttempt(FailureTracker.Term, failure);
        return failures;
    }

    public ValueTask<LeaderTerm> WaitForLeadershipAsync(CancellationToken cancellationToken = default) =>
        WaitForTermAsync(isForLoop: false, cancellationToken);

    public IAsyncEnumerable<LeaderTerm> TermsAsync(CancellationToken cancellationToken = default) => new Terms(LoopAsync(cancellationToken), _isInLoop);

    public async ValueTask<IReadOnlyList<Participant>> GetParticipantsAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        IReadOnlyList<ContenderView> views = await _queue.Inspector.InspectAsync(cancellationToken);
        return [.. views.Select(static (v, i) => Participant.Of(v.Path, v.Text, v.Stat, isLeader: i == 0))];
    }

    public IObservable<LeaderView> ObserveLeader() => new PooledStream<LeaderView>(
        Observable.Defer(() => new LeaderWatch(_context.Client, _queue.Path, _rules).Observe()).TakeUntil(_changes.LastOrDefaultAsync()),
        LeaderWatch.Merge,
        _context.Logger);

    public async ValueTask<bool> RequestHandoverAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        if (Volatile.Read(ref _term) is { IsHeld: true } own)
        {
            own.RequestEnd();
            return true;
        }

        QueueSnapshot queue = await new ContenderReader(_context.Client, _queue.Path, _rules).ListAsync(cancellationToken);
        IEnumerable<string> candidates = queue.InOrder().Skip(1)
            .Where(entry => _rules == QueueRules.Latch || entry.Kind.BaseName == QueueRules.Latch.Kinds[0].BaseName)
            .Select(static entry => entry.Name);
        if (HandoverRule.Refusal(candidates, static name => name, name => $"{_queue.Path / name}") is { } refusal)
            throw new InvalidOperationException(OneLine($"{refusal} Call RequestHandoverAsync on the leader's own latch, or stop its instance."));

        // Keep the leader's ID, because observers need it and a leader that ignores the request never writes it back.
        return queue.First is { } leader && await ReleaseRequest.SendAsync(_context.Client, _queue.Path / leader, keepsData: true, cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await LeaveContext.Now();
        Task disposing;
        lock (_gate)
            disposing = _disposing ??= DisposeOnceAsync();

        // The disposal continues in the background if the loop's body outlasts the wait, or is the caller.
        if (Volatile.Read(ref _term) is not { BelongsToLoop: true, HasResigned: false })
            await disposing;
        else if (!_isInLoop.Value)
            await disposing.WaitAsync(LoopStopTimeout, _context.Time).ConfigureAwait(RetryRules.NoThrow);
    }

    /// <summary>Disposes the latch and resigns even if the body of a loop is still running.</summary>
    public async Task AbandonAsync()
    {
        await LeaveContext.Now();
        Task disposing = DisposeAsync().AsTask();
        if (Volatile.Read(ref _term) is { } term)
            await term.RevokeAsync();
        await disposing;
    }

    private FailureTracker NewFailureTracker() => new(_context, RecipeNames.Latch, _queue.Path, ParticipantId);

    private async Task DisposeOnceAsync()
    {
        _joining.Dispose();

        // The token is canceled at once, so the canceled work cannot rejoin. Its callbacks need the thread pool, so await them last.
        Task canceling = _disposed.CancelAsync();
        if (Volatile.Read(ref _term) is { } term)
        {
            term.CancelWork();
            await (term.BelongsToLoop ? term.Left : term.DisposeAsync().AsTask());
        }

        await canceling;

        // Another caller may be joining the election or just becoming the leader, so wait until it has left. The semaphore is not released
        // again, so the disposed latch can never rejoin.
        await _oneAtATime.WaitAsync(CancellationToken.None);
        _changes.Complete();
    }

    private async ValueTask<LeaderTerm> WaitForTermAsync(bool isForLoop, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposedToken.IsCancellationRequested, this);
        await LeaveContext.Now();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _disposedToken);
        try
        {
            await _context.StandByUnderBuildToolAsync(either.Token);
            await _oneAtATime.WaitAsync(either.Token);

            // The linked source is canceled by a callback, which can run after the disposal has ended the previous term.
            if (!either.IsCancellationRequested && !_disposedToken.IsCancellationRequested)
                return await JoinAsync(isForLoop, either.Token);

            _oneAtATime.Release();
            throw new OperationCanceledException(either.Token);
        }
        catch (OperationCanceledException e) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(OneLine(e.Message), e.InnerException, cancellationToken);
        }
        catch (OperationCanceledException e) when (_disposedToken.IsCancellationRequested)
        {
            throw new ObjectDisposedException("The leader latch was disposed while waiting for leadership.", e);
        }
    }

    private async IAsyncEnumerable<LeaderTerm> LoopAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            // Leave the context in every iteration, because each MoveNextAsync call resumes in the consumer's synchronization context.
            await LeaveContext.Now();
            if (await NextTermAsync(cancellationToken) is not { } term)
                yield break;

            try
            {
                yield return term;
            }
            finally
            {
                await LeaveContext.Now();
                await term.DisposeAsync();
            }
        }
    }

    private async Task<LatchTerm> JoinAsync(bool isForLoop, CancellationToken cancellationToken)
    {
        _changes.Publish(new(LeadershipState.Waiting));
        Hold? hold = null;
        LatchTerm? term = null;
        try
        {
            hold = await _request.RunAsync(ticket: null, Timeout.InfiniteTimeSpan, position: null, cancellationToken)
                ?? throw new InvalidOperationException("Internal error: a wait without a timeout ended without leadership.");
            term = new(hold, _maximumTerm, _context.Time, NewFailureTracker()) { BelongsToLoop = isForLoop };
        }
        finally
        {
            if (term is null)
            {
                // If the term cannot be handed to the caller, release it so that another participant can lead.
                if (hold is not null)
                    await hold.ReleaseAsync();
                _changes.Publish(new(LeadershipState.Idle));
                _oneAtATime.Release();
            }
        }

        // Full fence: either the disposal sees this term, or this method sees the disposal. A subscriber of Changes must find it too.
        Interlocked.Exchange(ref _term, term);
        _context.Logger.TermBegan(_queue.Path, ParticipantId, term.FencingToken);
        _changes.Publish(new(LeadershipState.Leading, term));
        _ = FollowAsync(term, hold);
        if (!_disposedToken.IsCancellationRequested)
            return term;

        // A subscriber of Changes may already work under this term.
        await term.RevokeAsync();
        throw new OperationCanceledException(_disposedToken);
    }

    /// <summary>Publishes the end of a term, whatever its cause, before the next term can begin.</summary>
    private async Task FollowAsync(LatchTerm term, Hold hold)
    {
        LeadershipState state = await hold.Ended ? LeadershipState.Lost : LeadershipState.Resigned;
        _context.Logger.TermEnded(_queue.Path, ParticipantId, state);
        _changes.Publish(new(state, term));
        _oneAtATime.Release();
    }

    private async Task<LeaderTerm?> NextTermAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await _joining.RetryAsync(() => TryLeadAsync(cancellationToken), cancellationToken);
        }
        finally
        {
            _joining.Succeeded();
        }
    }

    /// <returns>Null if the latch is disposed.</returns>
    private async Task<LeaderTerm?> TryLeadAsync(CancellationToken cancellationToken)
    {
        try
        {
            // Entering the queue counts as a recovery, so check first that the queue can also be read and will not be rejected.
            if (_joining.Failure is not null && !_disposedToken.IsCancellationRequested)
            {
                if (_queue.RejectsIncompatible)
                    await _queue.RejectIncompatibleAsync(cancellationToken);
                else
                    await _context.Client.NamesAsync(_queue.Path, cancellationToken);
            }

            return await WaitForTermAsync(isForLoop: true, cancellationToken);
        }
        catch (ObjectDisposedException) when (_disposedToken.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Marks the code that enumerates the terms. An iterator cannot, because its changes do not flow to its caller.</summary>
    private sealed class Terms(IAsyncEnumerable<LeaderTerm> terms, AsyncLocal<bool> isInLoop) : IAsyncEnumerable<LeaderTerm>
    {
        public IAsyncEnumerator<LeaderTerm> GetAsyncEnumerator(CancellationToken cancellationToken = default)
        {
            isInLoop.Value = true;
            return terms.GetAsyncEnumerator(cancellationToken);
        }
    }
}
