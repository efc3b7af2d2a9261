namespace Coordination.Recipes;

/// <summary>
/// Explains one contender's wait: its note, the report of a long wait, and after a timeout the deadlock search and the report of the holder.
/// It never decides who holds. It is a mutable struct, so that a free lock allocates nothing for it. Do not copy it.
/// </summary>
internal struct WaitReports(RecipeContext context, ContenderQueue queue, Contender waiter, LockCall call)
{
    private WaitNote? _note;
    private LongWaitWatch? _watch;
    private string? _firstAtEntry;

    // The name of a holder that is to blame if it is still there after the timeout.
    private string? _holder;
    private bool _hasTimedOut;

    /// <summary>A crowded lock that keeps changing hands explains a timeout, and a search would only keep it from the next waiter.</summary>
    private readonly bool IsInRush =>
        waiter.Waiter?.Queue is { Users: > SearchBudget.MaxCallers } local && _firstAtEntry is not null && local.First != _firstAtEntry;

    /// <summary>Begins the reports when the contender has entered the queue. Call <see cref="End"/> even if this method throws.</summary>
    public void Start(QueueArrival arrival, string recipe, ContenderIdentity identity)
    {
        _firstAtEntry = waiter.Waiter?.Queue.First;

        // The holder of a semaphore's entry lock is only another waiter.
        if (recipe != RecipeNames.SemaphoreEntryLock && call.Limit.IsEarly)
            _holder = arrival.View?.First ?? _firstAtEntry;
        _note = identity.NamesWork ? WaitNote.Start(context, queue, arrival, call.Limit) : null;
        _watch = LongWaitWatch.Start(context, queue, arrival, _note, call.Limit.Length);
    }

    /// <summary>Records a timeout, and searches for a deadlock. Await it before the contender leaves, because that ends the cycle.</summary>
    public Task TimedOutAsync(CancellationToken cancellationToken)
    {
        // This method is not async, because it would then change a copy of the struct.
        _hasTimedOut = true;
        return call is { Ticket: { } ticket, Limit.Length.Ticks: > 0 } && !IsInRush ? SearchAsync(ticket, cancellationToken) : Task.CompletedTask;
    }

    /// <summary>Ends the reports when the contender holds, or has begun to leave the queue.</summary>
    public readonly void End(Hold? hold)
    {
        _watch?.Dispose();
        _note?.End(hold);
        if (_hasTimedOut && _holder is not null)
            PerClient<HolderReport>.Of(context).TimedOut(context, queue, waiter, _holder, call.Limit.Length);
    }

    private readonly async Task SearchAsync(LockTicket ticket, CancellationToken cancellationToken)
    {
        (LockCycle? cycle, _) = await PerClient<DeadlockReport>.Of(context).SearchAsync(context, queue, waiter, hasTimedOut: true, cancellationToken);
        ticket.Deadlock = cycle?.Message;
    }
}
