namespace Coordination.Client;

/// <summary>Detects thread pool starvation when a timeout elapses, so that the exception message does not blame the server.</summary>
internal static class PoolStarvation
{
    /// <summary>The number of queued work items that indicates starvation. A healthy thread pool can have a few.</summary>
    private const int MinBacklog = 16;

    /// <summary>
    /// Describes the starvation, or returns null if there is none. Call it when the timeout elapses, before the backlog clears.
    /// </summary>
    /// <param name="time">The timeout's clock. Starvation is not reported for a fake clock.</param>
    public static string? Describe(TimeProvider time)
    {
        if (time != TimeProvider.System)
            return null;

        long waiting = ThreadPool.PendingWorkItemCount;
        int threads = ThreadPool.ThreadCount;
        ThreadPool.GetAvailableThreads(out int belowMaximum, out _);
        return waiting >= Math.Max(threads, MinBacklog) || (waiting > 0 && belowMaximum == 0)
            ? Invariant($"This process's thread pool is starved ({waiting} work items are waiting for {threads} threads), which delays responses ")
                + "even from a healthy server. Look for code that blocks pool threads, such as .Result or .Wait()."
            : null;
    }
}
