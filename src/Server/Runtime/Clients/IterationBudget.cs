using Coordination.Server.Threading;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Limits the bytes and the time spent on one connection in one loop iteration. Time matters because a short request can walk a million
/// znodes. Two requests are always allowed. The clock is not read for the first request, which is usually the only one.
/// </summary>
internal struct IterationBudget(TrafficLimits limits, MonotonicClock clock)
{
    private int _budget = limits.BytesPerIteration;
    private long _until;

    public readonly bool IsUnused => _budget == limits.BytesPerIteration;

    /// <summary>Whether this connection has used up its share of the event loop iteration. Call it before each request.</summary>
    public bool IsUsedUp()
    {
        if (_budget <= 0 || IsUnused)
            return _budget <= 0;

        long now = clock.Milliseconds;
        if (_until != 0)
            return now >= _until;

        _until = now + limits.MillisecondsPerIteration;
        return false;
    }

    public void Take(int length) => _budget -= length + TrafficLimits.RequestCost;
}
