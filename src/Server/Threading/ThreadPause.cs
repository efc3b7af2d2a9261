namespace Coordination.Server.Threading;

/// <summary>Blocks a server thread until another thread calls <see cref="End"/>.</summary>
internal sealed class ThreadPause
{
    private readonly object _gate = new();
    private bool _hasEnded;

    public void Wait()
    {
        lock (_gate)
        {
            while (!_hasEnded)
                Monitor.Wait(_gate);
        }
    }

    /// <returns>False if the timeout passed first.</returns>
    public bool Wait(TimeSpan timeout)
    {
        lock (_gate)
            return _hasEnded || Monitor.Wait(_gate, timeout);
    }

    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.PulseAll(_gate);
        }
    }
}
