using Coordination.Server.Runtime;

namespace Coordination.Server.Admin;

/// <summary>
/// Fetches the <see cref="ServerStatus"/> from the event loop for other threads. Callers that arrive while a request is waiting share it,
/// so requests do not pile up behind a loop that is stuck.
/// </summary>
internal sealed class StatusSource(ReplicaLoop loop, CommandContext server)
{
    private readonly Lock _gate = new();
    private Task<ServerStatus>? _waiting;

    /// <summary>Returns a fresh status. The task stays pending while the event loop is stuck, so wait with a timeout.</summary>
    /// <exception cref="InvalidOperationException">The server has stopped or failed.</exception>
    public Task<ServerStatus> GetAsync()
    {
        // Post from the thread pool. A thread that posts to an idle event loop may have to run the loop itself, even through an fsync.
        lock (_gate)
        {
            return _waiting ??= Task.Run(() => loop.CallAsync((_, traffic) =>
            {
                lock (_gate)
                    _waiting = null;
                return StatusCollector.Collect(server, traffic);
            }));
        }
    }

    /// <summary>Waits for the status until a timeout passes on the server's clock.</summary>
    /// <exception cref="TimeoutException">The event loop did not respond in time.</exception>
    public Task<ServerStatus> GetAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        GetAsync().WaitAsync(timeout, server.Time, cancellationToken);
}
