namespace Coordination.Recipes;

/// <summary>
/// The rules for a name that far more callers want than it can serve. It uses no tasks, clocks or I/O. Each <see cref="LocalQueue"/> has a
/// plan for its waiters, and calls it under its lock.
/// </summary>
internal sealed class RushPlan(LinkedList<LocalWaiter> waiters)
{
    private const int ManyWaiters = 16;
    private const int ManyAttempts = 4;
    private const int OvertimeWaiters = 5;
    private static readonly TimeSpan LongestOvertime = TimeSpan.FromMilliseconds(250);

    private long _timeouts;
    private int _inOvertime;
    private bool _isGroupFull;

    /// <summary>Whether overlapping attempts must share a count of the vacancies. The surplus is how many of them cannot be holders.</summary>
    public static bool IsCrowd(int waiters, int surplus, long failures) =>
        waiters >= ManyWaiters || surplus > ManyAttempts || failures >= ManyAttempts;

    public void Joined(LocalWaiter waiter) => waiter.EarlierTimeouts = _timeouts;

    public void Left(LocalWaiter waiter)
    {
        if (waiter.IsInOvertime && --_inOvertime <= 1)
            _isGroupFull = false;
    }

    /// <summary>Returns how much longer a waiter stays after its timeout, or records that it has timed out and returns null.</summary>
    /// <remarks>
    /// In a rush, the front of the queue consists of waiters that are timing out. Each would leave before the deletes of those ahead of it
    /// are committed, so none would get the lock even though it is free. The first few waiters therefore outlast those deletes. They
    /// are chosen in groups, because a handover between neighbors of one client takes only one round trip.
    /// </remarks>
    public TimeSpan? RequestOvertime(LocalWaiter waiter, TimeSpan timeout, TimeSpan elapsed)
    {
        TimeSpan left = (timeout < 2 * LongestOvertime ? timeout / 2 : LongestOvertime) - (elapsed - timeout);
        if (left > TimeSpan.Zero && (waiter.IsInOvertime || TryJoinGroup(waiter)))
            return left;

        waiter.HasTimedOut = true;
        _timeouts++;
        return null;
    }

    private bool TryJoinGroup(LocalWaiter waiter)
    {
        // A rush is a queue that callers keep joining although many have timed out during this wait.
        bool isRush = waiters.Last?.Value.EarlierTimeouts - waiter.EarlierTimeouts >= ManyWaiters;
        if (!isRush || _isGroupFull || !IsNearFront(waiter))
            return false;

        waiter.IsInOvertime = true;
        _inOvertime++;
        _isGroupFull = _inOvertime == OvertimeWaiters;
        return true;
    }

    private bool IsNearFront(LocalWaiter waiter) => waiters.Where(static other => !other.HasTimedOut).Take(OvertimeWaiters).Contains(waiter);
}
