namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Sends heartbeats from its own thread while the event loop is too busy to send them, so that a long loop iteration does not look like a
/// dead machine. Other members still drop a hung server after <c>syncLimit</c>, because these heartbeats do not reset that timeout.
/// </summary>
internal sealed class BusyLoopHeartbeat : IDisposable
{
    private readonly ManualResetEventSlim _stopping = new(initialState: false, spinCount: 0);
    private readonly Thread _thread;
    private volatile bool _isProbePending;

    /// <param name="send">Sends the heartbeats. Must not block.</param>
    public BusyLoopHeartbeat(TimeSpan interval, ReplicaLoop loop, Action send)
    {
        _thread = new Thread(() => Run(interval, loop, send)) { IsBackground = true, Name = "Coordination heartbeat" };
        _thread.Start();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stopping.Set();
        _thread.Join();
        _stopping.Dispose();
    }

    private void Run(TimeSpan interval, ReplicaLoop loop, Action send)
    {
        try
        {
            while (!_stopping.Wait(interval, CancellationToken.None) && !loop.Faulted.IsCompleted)
            {
                if (_isProbePending)
                {
                    send();
                    continue;
                }

                _isProbePending = true;
                loop.PostToMember(_ => _isProbePending = false);
            }
        }
        catch (Exception e)
        {
            loop.Failed(e);
        }
    }
}
