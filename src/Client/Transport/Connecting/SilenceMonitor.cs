using System.Diagnostics.CodeAnalysis;

namespace Coordination.Client;

/// <summary>
/// Decides when to leave a server that sends nothing while the client waits for it. Halfway through the time limit, it starts a
/// <see cref="SilenceCheck"/>. It never changes the session deadline. Requires the I/O lock.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Reset disposes the check.")]
internal sealed class SilenceMonitor(Connector connector, ClientSession session, HostAddresses hosts)
{
    private static readonly TimeSpan FirstConnectLimit = TimeSpan.FromMilliseconds(500);

    private ServerConnection? _connection;
    private SilenceCheck? _check;
    private bool _hasSeveralAddresses;
    private bool _wasFoundAlive;
    private bool _hasOptedIn;
    private long _progress;
    private TimeSpan _progressAt;
    private TimeSpan _silentSince;
    private TimeSpan _stayAwakeUntil;
    private TimeSpan _connectLimit = FirstConnectLimit;
    private bool _hadHeartbeats;
    private int _waiters;
    private long _lastWaiterTicks;

    /// <summary>When to start or poll the check, or null if the client is not waiting for the server.</summary>
    public TimeSpan? CheckAt { get; private set; }

    private bool HasAlternatives => _hasSeveralAddresses || connector.Servers.Count > 1;

    /// <summary>A server without heartbeats would accept an abandoned handshake when it wakes, and take the session back.</summary>
    private bool MustFinishResume => _connection is { Stage: ConnectionStage.Handshaking } && session.Id != 0 && !_hadHeartbeats;

    private TimeSpan HeartbeatTimeout => _connection is { Stage: ConnectionStage.Established } ? _connection.HeartbeatTimeout : default;

    /// <summary>
    /// When to ping for a lock's waiter, which has no request in flight that could reveal silence. Only new waiters cause these pings, so
    /// that standby instances cost the servers nothing extra.
    /// </summary>
    private TimeSpan? PingAt
    {
        get
        {
            if (HeartbeatTimeout <= TimeSpan.Zero || CheckAt is not null || Volatile.Read(ref _waiters) == 0)
                return null;

            var began = new TimeSpan(Volatile.Read(ref _lastWaiterTicks));
            return _progressAt - began > session.Timeout ? null : (began > _progressAt ? began : _progressAt) + (HeartbeatTimeout / 3);
        }
    }

    /// <summary>Adds 1 or -1 to the number of callers that wait for a lock. Thread-safe.</summary>
    public void ChangeWaiters(int change, IClientClock clock)
    {
        if (change > 0)
            Volatile.Write(ref _lastWaiterTicks, clock.Now.Ticks);
        Interlocked.Add(ref _waiters, change);
    }

    public TimeSpan? NextDue(TimeSpan now) => CheckAt ?? (_stayAwakeUntil > now ? Durations.Min(_stayAwakeUntil, PingAt) : PingAt);

    /// <summary>Writes the monitor's own requests, and starts the time limit for those that the client is about to write.</summary>
    public void BeforeSend(ServerConnection connection, RequestPipeline requests, TimeSpan now)
    {
        Follow(connection, now);
        _hadHeartbeats |= HeartbeatTimeout > TimeSpan.Zero;
        _connectLimit = HeartbeatTimeout > 3 * FirstConnectLimit ? HeartbeatTimeout / 3 : FirstConnectLimit;
        bool isSending = requests.HasQueued || session.DueHeartbeat(now) != Heartbeat.None;

        // A server with enforce.auth would close a new client that sends a request before the application has called AuthenticateAsync.
        if (!_hasOptedIn && HasAlternatives && (isSending || session.Seen.LastZxid != 0))
        {
            _hasOptedIn = true;
            requests.Write(connection, InternalRequests.AskForHeartbeats(), now);
        }

        if (HeartbeatTimeout <= TimeSpan.Zero)
            return;
        if (!isSending && now >= PingAt)
            requests.WritePing(connection, now);

        // The I/O thread keeps a short timer after a call, so that the next caller does not have to wake it to set one.
        if (requests.HasQueued)
            _stayAwakeUntil = now + (HeartbeatTimeout / 2);
        if (isSending || requests.AwaitsResponse)
            BeginWait(HeartbeatTimeout, now);
    }

    /// <summary>Runs after the connection was read. If its server is silent, makes the connector skip to a server that has answered.</summary>
    /// <returns>Whether the caller must drop an established connection. An attempt to connect times out instead.</returns>
    public bool Step(ServerConnection? connection, bool awaitsResponse, TimeSpan now)
    {
        Follow(connection, now);
        bool isConnecting = connection?.Stage is ConnectionStage.Connecting or ConnectionStage.Securing or ConnectionStage.Handshaking;
        TimeSpan limit = isConnecting ? _connectLimit : HeartbeatTimeout;
        bool isWatched = isConnecting ? HasAlternatives && !_wasFoundAlive && !MustFinishResume : awaitsResponse && limit > TimeSpan.Zero;
        if (!isWatched)
        {
            Reset();
            return false;
        }

        BeginWait(limit, now);
        if (now < CheckAt || Poll(limit, now) is not { } alternative)
            return false;

        // Each skip doubles the limit, so that a nearby server that rejects the session cannot keep the client from a distant one.
        if (isConnecting)
            _connectLimit *= 2;
        connector.Prefer(alternative.EndPoint, alternative.Host);
        connection!.TimeOut(now);
        Follow(null, now);
        return !isConnecting;
    }

    public void Reset()
    {
        _check?.Dispose();
        (_check, CheckAt) = (null, null);
    }

    private void BeginWait(TimeSpan limit, TimeSpan now)
    {
        if (CheckAt is null)
            (_silentSince, CheckAt) = (now, now + (limit / 2));
    }

    private void Follow(ServerConnection? connection, TimeSpan now)
    {
        if (connection != _connection)
        {
            (_connection, _wasFoundAlive, _hasOptedIn) = (connection, false, false);
            _hasSeveralAddresses = connection is not null && hosts.LastGood(connection.Host).Length > 1;
        }
        else if (connection is null || connection.Progress == _progress)
        {
            return;
        }

        (_progress, _progressAt) = (connection?.Progress ?? 0, now);
        Reset();
    }

    private LivenessProbe? Poll(TimeSpan limit, TimeSpan now)
    {
        _check ??= new(_connection!, connector.Servers, hosts, connector.Tls is not null, limit / 3);
        _check.Poll(now);
        CheckAt = now + SilenceCheck.PollInterval;
        if (!_check.IsAlive && !_check.IsInconclusive)
            return now - _silentSince >= limit ? _check.Alternative : null;

        _wasFoundAlive = _check.IsAlive;
        Reset();
        BeginWait(limit, now);
        return null;
    }
}
