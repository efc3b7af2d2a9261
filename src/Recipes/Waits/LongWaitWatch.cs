namespace Coordination.Recipes;

/// <summary>Explains a wait for a lock that is still going on: it logs the holder after 5 s, and looks for a deadlock after 10 s.</summary>
internal sealed class LongWaitWatch : IDisposable
{
    private static readonly TimeSpan Interval = LockCycle.LongWait / 2;

    private readonly RecipeContext _context;
    private readonly ContenderQueue _queue;
    private readonly Contender _waiter;
    private readonly WaitNote? _note;
    private readonly TimeSpan _timeout;
    private readonly ITimer _timer;
    private bool _hasReported;
    private volatile bool _hasEnded;

    private LongWaitWatch(RecipeContext context, ContenderQueue queue, Contender waiter, WaitNote? note, TimeSpan timeout)
    {
        (_context, _queue, _waiter, _note, _timeout) = (context, queue, waiter, note, timeout);
        _timer = context.Time.CreateTimer(static watch => ((LongWaitWatch)watch!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Arm(Interval);
    }

    /// <summary>Returns null if the wait cannot be long, or is that of another recipe, which waits by design.</summary>
    public static LongWaitWatch? Start(RecipeContext context, ContenderQueue queue, QueueArrival arrival, WaitNote? note, TimeSpan timeout) =>
        arrival is { Contender.Ticket: not null, View: not { Place.Ahead: 0 } } && Outlasts(timeout, Interval)
            ? new(context, queue, arrival.Contender, note, timeout)
            : null;

    public void Dispose()
    {
        _hasEnded = true;
        _timer.Dispose();
    }

    private static bool Outlasts(TimeSpan timeout, TimeSpan time) => timeout == Timeout.InfiniteTimeSpan || timeout > time;

    private void OnTimer()
    {
        if (_hasEnded)
            return;
        if (_hasReported)
        {
            _ = SearchAsync();
            return;
        }

        _hasReported = true;
        if (Outlasts(_timeout, LockCycle.LongWait))
            Arm(Interval);
        PerClient<LongWaitReport>.Of(_context).StillWaiting(_context, _queue, _waiter, Interval);
    }

    private async Task SearchAsync()
    {
        // Only the waiter whose note is the last of a cycle is sure to find it, so search again after a late note.
        bool isNoteLate = _note is { IsPostponed: true };
        DeadlockReport deadlocks = PerClient<DeadlockReport>.Of(_context);
        if (await deadlocks.SearchAsync(_context, _queue, _waiter, hasTimedOut: false, CancellationToken.None) is (null, var isFinal)
            && (!isFinal || isNoteLate))
        {
            Arm(SearchBudget.Period);
        }
    }

    // A disposed timer ignores the change.
    private void Arm(TimeSpan due) => _timer.Change(due, Timeout.InfiniteTimeSpan);
}
