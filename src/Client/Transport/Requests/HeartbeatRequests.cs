using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Writes the requests that let the <see cref="SilenceWatch"/> notice a failed member: the request for heartbeats, and the pings of a
/// lock's waiter. Requires the I/O lock.
/// </summary>
internal sealed class HeartbeatRequests(ClientSession session, RequestPipeline requests, SilenceWatch silence)
{
    private ServerConnection? _askedOn;
    private TimeSpan _stayAwakeUntil;
    private int _waiters;
    private long _lastWaiterTicks;

    private TimeSpan HeartbeatTimeout =>
        _askedOn is { IsClosed: false, Stage: ConnectionStage.Established } connection ? connection.Heartbeat.Timeout : default;

    /// <summary>
    /// When to ping for a lock's waiter, which has no request in flight that could reveal silence. Only new waiters cause these pings, so
    /// that standby instances cost the servers nothing extra.
    /// </summary>
    private TimeSpan? PingAt
    {
        get
        {
            if (HeartbeatTimeout <= TimeSpan.Zero || requests.AwaitsResponse || Volatile.Read(ref _waiters) == 0)
                return null;

            (TimeSpan began, TimeSpan progressAt) = (new(Volatile.Read(ref _lastWaiterTicks)), silence.ProgressAt);
            return progressAt - began > session.Timeout ? null : (began > progressAt ? began : progressAt) + (HeartbeatTimeout / 3);
        }
    }

    /// <summary>Adds 1 or -1 to the number of callers that wait for a lock. Thread-safe.</summary>
    public void ChangeWaiters(int change, IClientClock clock)
    {
        if (change > 0)
            Volatile.Write(ref _lastWaiterTicks, clock.Now.Ticks);
        Interlocked.Add(ref _waiters, change);
    }

    public TimeSpan? NextDue(TimeSpan now) => _stayAwakeUntil > now ? Durations.Min(_stayAwakeUntil, PingAt) : PingAt;

    /// <summary>Writes the requests that are due, and starts the time limit for those that the client is about to write.</summary>
    public void BeforeSend(ServerConnection connection, TimeSpan now)
    {
        bool isSending = requests.HasQueued || session.DueHeartbeat(now) != Heartbeat.None;
        silence.Observe(connection, isSending || requests.AwaitsResponse, now);
        if (connection != _askedOn && MayAsk(isSending))
        {
            _askedOn = connection;
            requests.Write(connection, InternalRequests.AskForHeartbeats(), now);
        }

        if (!isSending && now >= PingAt)
        {
            requests.WritePing(connection, now);
            silence.Observe(connection, awaitsResponse: true, now);
        }

        // The I/O thread keeps a short timer after a call, so that the next caller does not have to wake it to set one.
        if (requests.HasQueued)
            _stayAwakeUntil = now + (HeartbeatTimeout / 2);
    }

    private bool MayAsk(bool isSending)
    {
        // A standalone server sends no heartbeats, and its zxids have no epoch.
        if (!silence.HasAlternatives)
            return new Zxid(session.Seen.LastZxid).Epoch > 0;

        // A server with enforce.auth would close a new client that sends a request before the application has called AuthenticateAsync.
        return isSending || session.Seen.LastZxid != 0;
    }
}
