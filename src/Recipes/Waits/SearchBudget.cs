namespace Coordination.Recipes;

/// <summary>
/// What one client may spend on searches for deadlocks in each period. The reads load the servers. The time matters because a waiter that
/// searches after its timeout can keep a free lock from those behind it. Thread-safe.
/// </summary>
internal sealed class SearchBudget
{
    public const int MaxCallers = 64;

    public static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private const int MaxReads = 4 * DeadlockSearch.MaxReads;

    private static readonly TimeSpan MaxTime = Period / 40;

    private readonly Lock _gate = new();
    private long _periodBegan;
    private (int Callers, int Reads, TimeSpan Time) _spent;

    /// <summary>Whether a caller that was admitted may still begin its search.</summary>
    public bool HasRest
    {
        get
        {
            lock (_gate)
                return _spent.Reads < MaxReads && _spent.Time < MaxTime;
        }
    }

    /// <summary>Returns whether a caller may wait for its turn to search.</summary>
    public bool TryAdmit(TimeProvider time)
    {
        lock (_gate)
        {
            if (_spent.Callers == 0 || time.GetElapsedTime(_periodBegan) >= Period)
                (_periodBegan, _spent) = (time.GetTimestamp(), default);
            return HasRest && ++_spent.Callers <= MaxCallers;
        }
    }

    public void Spend(int reads, TimeSpan duration)
    {
        lock (_gate)
            _spent = (_spent.Callers, _spent.Reads + reads, _spent.Time + duration);
    }
}
