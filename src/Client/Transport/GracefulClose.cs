namespace Coordination.Client;

/// <summary>
/// The progress and the time limit of closing the client: queued requests are sent first, then the request that closes the session.
/// Requires the I/O lock.
/// </summary>
internal sealed class GracefulClose(ClientSession session, SessionPublisher publisher, RequestPipeline requests, ClientTime time)
{
    private static readonly TimeSpan MaxCloseTime = TimeSpan.FromSeconds(2);

    /// <summary>How long the server gets to disconnect after it has closed the session. Apache logs a warning if the client is first.</summary>
    private static readonly TimeSpan LingerTime = TimeSpan.FromMilliseconds(250);

    private bool _isSent;
    private TimeSpan _deadline;

    public bool HasBegun { get; private set; }

    /// <summary>When the client stops waiting for the server.</summary>
    public TimeSpan Deadline => time.FromPauseClock(_deadline);

    public void Begin()
    {
        HasBegun = true;
        _deadline = time.PauseClock.Now + Durations.Min(session.Timeout / 3, MaxCloseTime);
    }

    public void WriteIfDue(ServerConnection connection, TimeSpan now)
    {
        if (!HasBegun || requests.HasQueued || _isSent)
            return;

        _isSent = true;

        // Cancel the lost token first: once the server has read the close request, other clients can acquire this session's locks.
        publisher.CancelLostToken();
        requests.Write(connection, InternalRequests.CloseSession(), now);
        connection.Enter(ConnectionStage.ClosingSession, Deadline);
    }

    /// <summary>Records that the server has closed the session.</summary>
    public void Confirmed() => _deadline = Durations.Min(_deadline, time.PauseClock.Now + LingerTime);

    /// <summary>Completes the close, if the server has disconnected after its confirmation.</summary>
    public bool TryComplete(ServerConnection closed)
    {
        if (!HasBegun || closed.Stage != ConnectionStage.ClosingSession || requests.InFlight > 0)
            return false;

        _deadline = TimeSpan.Zero;
        return true;
    }
}
