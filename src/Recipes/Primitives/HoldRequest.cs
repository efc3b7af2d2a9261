using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// One attempt to acquire ownership. It enters the queue and waits, and enters again if the session is lost meanwhile. After a timeout,
/// cancellation or failure, it deletes its contender.
/// </summary>
internal sealed class HoldRequest(RecipeContext context, ContenderQueue queue, string recipe, ContenderIdentity identity, HoldPolicy policy)
{
    private const int MaxConsecutiveEntries = 5;
    private static readonly TimeSpan ShortestDelay = TimeSpan.FromMilliseconds(50);

    public ContenderQueue Queue { get; } = queue;

    /// <summary>A task to run in the background while the contender waits. When the wait ends, the task is canceled and awaited.</summary>
    public Func<Contender, CancellationToken, Task>? WhileWaiting { get; init; }

    /// <summary>Called whenever the contender has entered the queue.</summary>
    public Action? Entered { get; init; }

    /// <summary>Replaces a longer <c>OperationTimeout</c> as the time that an attempt with a timeout waits for a server.</summary>
    public TimeSpan? OutageTimeout { get; init; }

    /// <summary>Runs the attempt and records its metrics and trace span.</summary>
    /// <param name="timeout">Zero to check once without waiting, or infinite to wait without a limit.</param>
    /// <param name="position">Receives the number of contenders ahead whenever it changes. Can be null.</param>
    /// <returns>The hold, or null after the timeout.</returns>
    public async Task<Hold?> RunAsync(TimeSpan timeout, IProgress<int>? position, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var acquisition = Acquisition.Begin(context, recipe, Queue.Path);
        return await acquisition.RecordAsync(WaitLimit.RunAsync(
            context,
            Queue.Path,
            timeout,
            OutageTimeout,
            (limit, token) => RunGatedAsync(acquisition, limit, position, hasQueued: false, token),
            cancellationToken));
    }

    /// <summary>Runs the attempt, through the client's <see cref="AttemptGate"/> if it can no longer wait.</summary>
    public Task<Hold?> RunGatedAsync(
        Acquisition acquisition, WaitLimit limit, IProgress<int>? position, bool hasQueued, CancellationToken cancellationToken)
    {
        return limit.HasElapsed ? AttemptGate.RunAsync(context.Client, Queue, 1, limit, AttemptAsync, cancellationToken) : AttemptAsync();

        Task<Hold?> AttemptAsync() => RunAsync(acquisition, limit, position, hasQueued, cancellationToken);
    }

    /// <summary>Runs the attempt as one step of a larger acquisition.</summary>
    /// <param name="acquisition">The metrics and span of the whole acquisition.</param>
    /// <param name="limit">The timeout of the whole acquisition.</param>
    /// <param name="position">Receives the number of contenders ahead whenever it changes. Can be null.</param>
    /// <param name="hasQueued">Whether the caller has already queued for this acquisition, so that an outage does not end its wait.</param>
    /// <returns>The hold, or null after the timeout.</returns>
    public async Task<Hold?> RunAsync(
        Acquisition acquisition, WaitLimit limit, IProgress<int>? position, bool hasQueued, CancellationToken cancellationToken)
    {
        LockScope.WarnIfHeld(context, Queue);

        // A reservation, unlike HoldSession, sends no heartbeats that a quorum must confirm. A waiter owns nothing yet, so it needs none.
        using ISessionReservation reservation = context.Client.ReserveSession();
        int failures = 0;
        while (true)
        {
            QueueArrival arrival;
            CancellationToken elapsed = limit.HasElapsed || acquisition.HasEntered ? CancellationToken.None : limit.Elapsed;
            try
            {
                arrival = await EnterAsync(acquisition, limit, elapsed, cancellationToken);
                failures = 0;
                hasQueued = acquisition.HasEntered = true;
                Entered?.Invoke();
            }
            catch (OperationCanceledException) when (elapsed.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                // The timeout elapsed in the backlog, so the caller is now one that cannot wait.
                return await RunGatedAsync(acquisition, limit, position, hasQueued, cancellationToken);
            }
            catch (SessionLostException) when (++failures < MaxConsecutiveEntries)
            {
                await Task.Delay(ShortestDelay * (1 << failures), context.Time, cancellationToken);
                continue;
            }
            catch (Exception e) when (hasQueued && !limit.HasElapsed && (RetryRules.IsTransient(e) || RetryRules.IsWriteRejection(e)))
            {
                // If an outage outlasts the session, the waiter loses its queue position but keeps waiting.
                acquisition.Failed(e);
                context.Logger.WaitInterrupted(Queue.Path, e);
                await limit.PauseAsync(e, context.Time, cancellationToken);
                continue;
            }

            (Hold? hold, bool hasTimedOut) = await WaitAsync(arrival, reservation, acquisition, limit, position, cancellationToken);
            if (hold is not null || hasTimedOut)
                return hold;

            context.Logger.Reentering(arrival.Contender.Path);
            await Task.Delay(ShortestDelay, context.Time, cancellationToken);
        }
    }

    private Task<QueueArrival> EnterAsync(Acquisition acquisition, WaitLimit limit, CancellationToken elapsed, CancellationToken cancellationToken)
    {
        return acquisition.HasEntered
            ? CreateAsync()
            : ClientState.Of(context.Client).EntryWindow.RunAsync(context, Queue.Path, CreateAsync, elapsed, cancellationToken);

        Task<QueueArrival> CreateAsync() => Queue.EnterAsync(identity.Data(acquisition.Activity), limit, cancellationToken);
    }

    /// <summary>Waits until the contender holds, times out or is gone. Unless it holds, its znode is deleted.</summary>
    private async ValueTask<(Hold? Hold, bool HasTimedOut)> WaitAsync(
        QueueArrival arrival, ISessionReservation reservation, Acquisition acquisition, WaitLimit limit, IProgress<int>? position,
        CancellationToken cancellationToken)
    {
        Contender contender = arrival.Contender;
        Hold? hold = null;
        IDisposable? sessionHold = null;
        try
        {
            WaitOutcome outcome = await (position is null && (WhileWaiting is null || arrival.View is { Place.Ahead: 0 })
                ? Queue.WaitUntilFirstAsync(arrival, limit, acquisition, cancellationToken)
                : WaitWithSideWorkAsync(arrival, limit, acquisition, position, cancellationToken));
            while (outcome == WaitOutcome.First && (sessionHold = reservation.TryHold()) is null)
            {
                // A quorum must confirm that the session is alive before the lock is granted. That can take long during an outage, so
                // check afterward that the contender's znode still exists.
                await ConfirmAsync(reservation, limit, cancellationToken);
                outcome = await Queue.WaitUntilFirstAsync(new(contender, View: null), limit, acquisition, cancellationToken);
            }

            // The quorum may have confirmed a newer session. TryBegin returns null unless the current session owns the contender.
            if (sessionHold is not null)
                hold = Hold.TryBegin(context, Queue, contender, policy, recipe, sessionHold);
            return (hold, outcome == WaitOutcome.Behind);
        }
        finally
        {
            if (hold is null)
            {
                Queue.Abandon(contender);
                sessionHold?.Dispose();
            }
        }
    }

    private async Task ConfirmAsync(ISessionReservation reservation, WaitLimit limit, CancellationToken cancellationToken)
    {
        try
        {
            await reservation.ConfirmAsync(cancellationToken);
        }
        catch (Exception e) when (RetryRules.IsWriteRejection(e) && !limit.HasElapsed)
        {
            context.Logger.WaitInterrupted(Queue.Path, e);
            await limit.PauseAsync(e, context.Time, cancellationToken);
        }
    }

    private async Task<WaitOutcome> WaitWithSideWorkAsync(
        QueueArrival arrival, WaitLimit limit, Acquisition acquisition, IProgress<int>? position, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task following = Task.WhenAll(
            position is null ? Task.CompletedTask : FollowPositionAsync(arrival.Contender, position, stop.Token),
            WhileWaiting?.Invoke(arrival.Contender, stop.Token) ?? Task.CompletedTask);
        try
        {
            return await Queue.WaitUntilFirstAsync(arrival, limit, acquisition, cancellationToken);
        }
        finally
        {
            await stop.CancelAsync();
            await following;
        }
    }

    /// <summary>Reports the queue position. Errors are only logged, because they must not end the wait for the lock.</summary>
    private async Task FollowPositionAsync(Contender contender, IProgress<int> position, CancellationToken cancellationToken)
    {
        try
        {
            await Queue.Observer.FollowPositionAsync(contender, position, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The wait is over.
        }
        catch (Exception e) when (e is CoordinationException || RetryRules.IsUnavailable(e))
        {
            context.Logger.WaitInterrupted(Queue.Path, e);
        }
        catch (Exception e)
        {
            context.Logger.SubscriberThrew(e);
        }
    }
}
