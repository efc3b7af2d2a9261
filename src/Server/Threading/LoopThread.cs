namespace Coordination.Server.Threading;

/// <summary>A dedicated thread for the event loop. A blocked thread can be replaced, and must then exit as soon as it resumes.</summary>
internal sealed class LoopThread
{
    private volatile Thread? _thread;

    public bool IsCurrent => Thread.CurrentThread == _thread;

    /// <summary>Starts a thread that replaces the previous one.</summary>
    /// <param name="run">Must return once <see cref="IsCurrent"/> is false.</param>
    /// <exception cref="OutOfMemoryException">No thread could be started, and nothing has changed.</exception>
    public void Begin(ThreadStart run)
    {
        Thread? before = _thread;
        Thread thread = new(run) { IsBackground = true, Name = "Coordination replica" };
        _thread = thread;
        try
        {
            thread.Start();
        }
        catch
        {
            _thread = before;
            throw;
        }
    }

    /// <summary>Waits for the thread to end, unless the caller is on it.</summary>
    public void Join()
    {
        if (!IsCurrent)
            _thread?.Join();
    }
}
