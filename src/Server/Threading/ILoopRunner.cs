namespace Coordination.Server.Threading;

/// <summary>Decides which thread runs the event loop.</summary>
internal interface ILoopRunner : IDisposable
{
    /// <param name="iterate">Runs one event loop iteration. Returns false if the calling thread must stop running the loop.</param>
    /// <param name="time">Tells the event loop that the time set with <see cref="WakeAt"/> has come.</param>
    void Start(Func<bool> iterate, Action time);

    /// <summary>Resumes the idle event loop, because an input was posted to its queue.</summary>
    /// <param name="brief">True to run at most one iteration on the calling thread, so that the call returns soon.</param>
    void Wake(bool brief);

    /// <summary>Sets the time at which to wake the event loop, replacing the previous time. Only the event loop calls it.</summary>
    void WakeAt(long monotonicMilliseconds);

    /// <summary>Moves the event loop off its blocked thread. When that thread resumes, its <c>iterate</c> call returns false.</summary>
    /// <exception cref="OutOfMemoryException">No thread could be started, and nothing has changed.</exception>
    void ReplaceThread();
}

/// <summary>Which thread runs the log's fsync.</summary>
internal enum SyncStrategy
{
    /// <summary>Always the log thread.</summary>
    Thread,

    /// <summary>The event loop's thread if no input is waiting for it, and otherwise the log thread.</summary>
    InPlace,
}
