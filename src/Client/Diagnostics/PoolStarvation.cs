namespace Coordination.Client;

/// <summary>Recognizes a starved thread pool when a timeout elapses, so that the message does not blame the server.</summary>
internal static class PoolStarvation
{
    /// <summary>A healthy pool also has a few work items queued at times.</summary>
    private const int MinBacklog = 16;

    /// <summary>Describes the starvation. Call it when the timeout elapses, because the backlog can clear at any moment.</summary>
    /// <param name="time">The clock of the timeout. The thread pool does not explain a timeout on a test's clock.</param>
    /// <returns>Complete sentences, or null if the pool keeps up.</returns>
    public static string? Describe(TimeProvider time)
    {
        if (time != TimeProvider.System)
            return null;

        long waiting = ThreadPool.PendingWorkItemCount;
        int threads = ThreadPool.ThreadCount;
        ThreadPool.GetAvailableThreads(out int belowMaximum, out _);
        return waiting >= Math.Max(threads, MinBacklog) || (waiting > 0 && belowMaximum == 0)
            ? $"This process's thread pool is starved ({waiting} work items are waiting for {threads} threads), which delays responses "
                + "even from a healthy server. Look for code that blocks pool threads, such as .Result or .Wait()."
            : null;
    }
}
