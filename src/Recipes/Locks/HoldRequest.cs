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

    /// <summary>Whether the attempt is a step of a semaphore, which is admitted once for all its leases.</summary>
    public bool IsAdmitted { get; init; }

    /// <summary>The limit that a request records with its work.</summary>
    public TimeSpan? MaximumHoldTime { get; init; }

    private Admission Admission => PerClient<Admission>.Of(context);

    /// <summary>Runs a call that has this attempt as its only step.</summary>
    /// <param name="ticket">The record of an application's own call for a lock, or null.</param>
    /// <param name="timeout">Zero to check once without waiting, or infinite to wait without a limit.</param>
    /// <param name="position">Receives the number of contenders ahead whenever it changes. Can be null.</param>
    /// <returns>The hold, or null after the timeout.</returns>
    public Task<Hold?> RunAsync(LockTicket? ticket, TimeSpan timeout, IProgress<int>? position, CancellationToken cancellationToken) =>
        LockCall.RunAsync(
            context, recipe, Queue.Path, timeout, OutageTimeout, ticket, (call, token) => AcquireAsync(call, position, token), cancellationToken);

    public LockCall BeginCall(LockTicket? ticket, TimeSpan timeout, CancellationToken cancellationToken) =>
        LockCall.Begin(context, recipe, Queue.Path, timeout, OutageTimeout, ticket, cancellationToken);

    /// <summary>Admits the call, enters the queue and waits. Returns null after the call's timeout.</summary>
    public async Task<Hold?> AcquireAsync(LockCall call, IProgress<int>? position, CancellationToken cancellationToken)
    {
        WaitNotes notes = PerClient<WaitNotes>.Of(context);
        using Permit? permit = call.Limit.Length == Timeout.InfiniteTimeSpan ? null : new(Queue, Count: 1, cancellationToken);
        if (permit is not null && !IsAdmitted && !await Admission.AdmitAsync(call, permit))
            return null;
        LockScope.WarnIfHeld(context, Queue);
        call.Span.BeginStep(Queue.Path);

        // A reservation, unlike HoldSession, sends no heartbeats that a quorum must confirm. A waiter owns nothing yet, so it needs none.
        using ISessionReservation reservation = context.Client.ReserveSession();
        int failures = 0;
        bool needsSpace = false;
        while (true)
        {
            QueueArrival arrival;
            int notesStamp = notes.Stamp;
            try
            {
                using IDisposable? space = needsSpace ? await notes.WithdrawAsync(context.Client, cancellationToken) : null;
                if (await Admission.TakeSlotAsync(call, Queue.Path, permit, cancellationToken) is not { } slot)
                    return null;
                using var entry = ContenderEntry.Begin(context, Queue, slot, call, identity, MaximumHoldTime);
                Znode znode = await entry.CreateAsync(cancellationToken);
                arrival = entry.Arrive(znode, call);
            }
            catch (ZnodeExistsException)
            {
                // A name with a UUID cannot really collide. A Coordination server returns NodeExists when the sequence counter is exhausted.
                throw new SequenceExhaustedException(Queue.Path);
            }
            catch (SessionLostException) when (++failures < MaxConsecutiveEntries)
            {
                await Task.Delay(ShortestDelay * (1 << failures), context.Time, cancellationToken);
                continue;
            }
            catch (CoordinationException e) when (!needsSpace && notes.MayHaveDisplaced(e, notesStamp))
            {
                needsSpace = true;
                continue;
            }
            catch (Exception e) when (call.HasEntered && !call.Limit.HasElapsed && (RetryRules.IsTransient(e) || RetryRules.IsWriteRejection(e)))
            {
                // If an outage outlasts the session, the waiter loses its queue position but keeps waiting.
                call.Span.Failed(e);
                context.Logger.WaitInterrupted(Queue.Path, e);
                await call.Limit.PauseAsync(e, context.Time, cancellationToken);
                continue;
            }

            (failures, needsSpace) = (0, false);
            (Hold? hold, WaitOutcome outcome) = await WaitAsync(arrival, reservation, call, position, cancellationToken);
            if (outcome == WaitOutcome.Canceled)
                throw new OperationCanceledException(cancellationToken);
            if (hold is not null || outcome == WaitOutcome.Behind)
            {
                permit?.HasAcquired = hold is not null;
                return hold;
            }

            context.Logger.Reentering(arrival.Contender.Path);
            await Task.Delay(ShortestDelay, context.Time, cancellationToken);
        }
    }

    /// <summary>Waits until the contender holds, times out, is canceled or is gone. Unless it holds, its znode is deleted.</summary>
    private async ValueTask<(Hold? Hold, WaitOutcome Outcome)> WaitAsync(
        QueueArrival arrival, ISessionReservation reservation, LockCall call, IProgress<int>? position, CancellationToken cancellationToken)
    {
        call.HasEntered = true;
        Entered?.Invoke();
        Hold? hold = null;
        IDisposable? sessionHold = null;
        var reports = new WaitReports(context, Queue, arrival.Contender, call);
        try
        {
            reports.Start(arrival, recipe, identity);
            WaitOutcome outcome = await (position is null && (WhileWaiting is null || arrival.View is { Place.Ahead: 0 })
                ? Queue.WaitUntilFirstAsync(arrival, call.Limit, call.Span, cancellationToken)
                : WaitWithSideWorkAsync(arrival, call, position, cancellationToken));
            while (outcome == WaitOutcome.First && (sessionHold = reservation.TryHold()) is null)
            {
                // A quorum must confirm that the session is alive before the lock is granted. That can take long during an outage, so
                // check afterward that the contender's znode still exists.
                await ConfirmAsync(reservation, call.Limit, cancellationToken);
                outcome = await Queue.WaitUntilFirstAsync(arrival with { View = null }, call.Limit, call.Span, cancellationToken);
            }

            if (outcome == WaitOutcome.Behind)
                await reports.TimedOutAsync(cancellationToken);

            // The quorum may have confirmed a newer session. TryBegin returns null unless the current session owns the contender.
            if (sessionHold is not null)
                hold = Hold.TryBegin(context, Queue, arrival.Contender, policy, recipe, sessionHold);
            if (hold is not null)
                LockScope.Acquired(hold);
            return (hold, outcome);
        }
        finally
        {
            if (hold is null)
            {
                Queue.Abandon(arrival.Contender);
                sessionHold?.Dispose();
            }

            reports.End(hold);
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
        QueueArrival arrival, LockCall call, IProgress<int>? position, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task following = Task.WhenAll(
            position is null ? Task.CompletedTask : FollowPositionAsync(arrival.Contender, position, stop.Token),
            WhileWaiting?.Invoke(arrival.Contender, stop.Token) ?? Task.CompletedTask);
        try
        {
            return await Queue.WaitUntilFirstAsync(arrival, call.Limit, call.Span, cancellationToken);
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
