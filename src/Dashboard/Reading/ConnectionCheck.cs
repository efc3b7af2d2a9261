using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>Finds out whether a server responds. The client can take most of a session timeout to leave a frozen server.</summary>
internal sealed class ConnectionCheck(ICoordinationClient client)
{
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private Task _request = Task.CompletedTask;
    private long _sentAt;

    /// <summary>Returns why the dashboard is cut off from the servers, or null. It keeps at most one request in flight.</summary>
    public string? FindProblem()
    {
        if (client.ConnectionProblem is { } problem)
            return $"Not connected to a server. {problem}";

        lock (_gate)
        {
            if (_request.IsCompleted)
                (_sentAt, _request) = (Stopwatch.GetTimestamp(), BackgroundWork.Start(AskAsync));
            return Stopwatch.GetElapsedTime(_sentAt) > MaxSilence ? "The server is not responding." : null;
        }
    }

    private async Task AskAsync()
    {
        try
        {
            await client.ExistsAsync(ZnodePath.Root);
        }
        catch (Exception e) when (e is CoordinationException or ObjectDisposedException)
        {
            // A refusal is a response too, and the client reports a lost connection itself.
        }
    }
}
