namespace Coordination.Server.Threading;

/// <summary>Decides which thread runs the event loop.</summary>
internal interface ILoopRunner : IDisposable
{
    /// <param name="iterate">Runs one iteration. Returns false if the calling thread no longer owns the loop.</param>
    /// <param name="time">Posts a timer input.</param>
    void Start(Func<bool> iterate, Action time);

    /// <summary>Makes the loop run after an input was posted to an idle mailbox.</summary>
    /// <param name="brief">Whether the calling thread may be used for one iteration at most.</param>
    void Wake(bool brief);

    /// <summary>Sets the timer, replacing any earlier time. Only the loop calls it.</summary>
    void WakeAt(long monotonicMilliseconds);

    /// <summary>
    /// Continues the loop on another thread while its current thread is blocked. The blocked iteration returns false when it resumes.
    /// </summary>
    /// <exception cref="OutOfMemoryException">No thread could be started, and nothing has changed.</exception>
    void ReplaceThread();
}

/// <summary>Which thread runs the log's fsync.</summary>
internal enum SyncStrategy
{
    /// <summary>Always the log thread.</summary>
    Thread,

    /// <summary>The loop thread if no input is waiting, and otherwise the log thread.</summary>
    InPlace,
}
