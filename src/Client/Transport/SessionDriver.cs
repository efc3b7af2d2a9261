using System.Net;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Runs <see cref="ClientSession"/> over the connections that <see cref="Connector"/> opens: it reads, writes, checks the deadlines and
/// publishes state changes. It never blocks. Its methods require the I/O lock.
/// </summary>
internal sealed class SessionDriver(
    ClientSession session,
    SessionPublisher publisher,
    Connector connector,
    RequestPipeline requests,
    CredentialList credentials,
    ClientTime time,
    ILogger log,
    ClientMetrics metrics)
{
    private const int ReadsPerIteration = 16;

    // A caller may send its request on its own thread while at most this many requests are in flight. With more in flight, it is cheaper to
    // let the I/O thread send them in batches.
    private const int MaxInFlightForCallers = 4;

    private const string LostWhileConnecting = "the session was presumed lost while connecting";
    private const string ServerIsStopping = "the server is stopping";

    private readonly HistoryMonitor _history = new(session, publisher, requests, log);
    private readonly GracefulClose _close = new(session, publisher, requests, time);
    private readonly ConnectPlan _plan = connector.Plan;
    private readonly IClientClock _clock = time.Clock;
    private ServerConnection? _connection;
    private bool _isNewSession;
    private TimeSpan _outageSince;

    /// <summary>Authenticates each connection, or null if SASL is off.</summary>
    public SaslAuthenticator? Sasl { private get; init; }

    public HeartbeatRequests Heartbeats { get; } = new(session, requests, connector.Plan.Silence);

    public ServerConnection? Connection => _connection ?? connector.Attempt;

    /// <summary>The session for another client to resume, or null if there is none or it is read-only. Thread-safe.</summary>
    public SessionTicket? Ticket { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>The message of the authentication failure that closed the client, or null. Thread-safe.</summary>
    public string? AuthenticationFailure { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public bool IsClosing => _close.HasBegun;

    private bool IsEstablished => _connection is { Stage: ConnectionStage.Established };

    private bool CanCloseGracefully => _plan.IsSwitching || _connection is { Stage: ConnectionStage.Established or ConnectionStage.ClosingSession };

    /// <summary>Runs one iteration: timers, connecting, reading and writing.</summary>
    /// <param name="demand">What callers need from the session.</param>
    /// <param name="hasJustRead">Whether the socket was read a moment ago, so that a read is useful only if a response is due.</param>
    /// <returns>False if the client is closed.</returns>
    public bool Step(SessionDemand demand, bool hasJustRead)
    {
        if (session.State == SessionState.Closed)
            return false;

        TimeSpan now = _clock.Now;
        session.Require(demand, now);
        CheckDeadline(now);
        connector.RunTimers();
        if (!_close.HasBegun || CanCloseGracefully)
            StepConnection(now);
        if (!(hasJustRead && requests.InFlight == 0) && _connection is { } readable)
            ReceiveFrames(readable);

        now = _clock.Now;
        CheckDeadline(now);
        LeaveStoppingServer();
        StepSwitch(now);
        if (_connection is { Stage: ConnectionStage.Established } established)
            SendDue(established, now);
        if (connector.Watch(_close.HasBegun ? null : Connection, requests.AwaitsResponse, now) is { } reason)
            Disconnect(reason);
        if (_connection is { } writable && !writable.Flush())
            ClosedByServer(writable);

        if (!IsEstablished && !_plan.IsSwitching)
            requests.FailOverdue(connector.Failures, now);
        publisher.Deadline(session.Deadline);
        return !(_close.HasBegun && (!CanCloseGracefully || now >= _close.Deadline)) && session.State != SessionState.Closed;
    }

    /// <summary>Sends queued requests on a caller's thread, and does nothing else.</summary>
    /// <returns>False if the I/O thread must run before <paramref name="nextIterationAt"/>.</returns>
    public bool TrySendNow(RequestInbox inbox, SessionDemand demand, TimeSpan nextIterationAt)
    {
        if (_connection is not { Stage: ConnectionStage.Established, WantsWrite: false } connection || _close.HasBegun
            || requests.HasQueued || requests.InFlight > MaxInFlightForCallers)
        {
            return false;
        }

        TimeSpan now = _clock.Now;
        session.Require(demand, now);
        if (session.DeadlinePassed(now) || session.ConnectionIsDead(now) || !inbox.TryDrainRequests(requests))
            return false;

        SendDue(connection, now);
        return connection.Flush() && !connection.WantsWrite && !requests.HasQueued && !(_plan.Silence.DueAt < nextIterationAt)
            && Durations.Min(session.NextWhileConnected(), session.Deadline.LostAt) >= nextIterationAt;
    }

    /// <summary>Returns when the next iteration must run if no input arrives.</summary>
    public TimeSpan NextDue()
    {
        TimeSpan now = _clock.Now;
        TimeSpan next = connector.NextDue(now, now + SleepLimit.Of(session.Demand));
        if (IsEstablished)
            next = Durations.Min(Durations.Min(next, session.NextWhileConnected()), _close.HasBegun ? null : Heartbeats.NextDue(now));
        else
            next = Durations.Min(Durations.Min(next, _connection?.StageDeadline), _plan.IsSwitching ? session.DeadAt : requests.FirstTimeout);
        if (session.Id != 0 && !session.ClosesOldSession)
            next = Durations.Min(next, session.Deadline.LostAt);
        return _close.HasBegun ? Durations.Min(next, _close.Deadline) : next;
    }

    public void AddCredential(CredentialEntry entry) => credentials.Add(entry, IsEstablished ? _connection : null, _clock.Now);

    /// <summary>Starts a graceful close: queued requests are sent first, then the request that closes the session.</summary>
    public void BeginClose() => _close.Begin();

    /// <summary>Treats an unexpected exception as a lost connection, because a frame may be half read or half written.</summary>
    public void Recover(Exception failure)
    {
        string reason = $"the client's I/O thread failed ({failure.Message})";
        if (_connection is null)
        {
            if (_plan.Phase == ConnectPhase.Connected)
                BeginOutage($"{publisher.Session.Server}", reason);
            else
                connector.AbandonPass(reason);
        }
        else if (IsEstablished)
        {
            Disconnect(reason);
        }
        else
        {
            session.Disconnected();
            AttemptFailed(reason, _clock.Now);
        }
    }

    /// <summary>Marks the session as closed and notifies subscribers. It sends nothing to the server.</summary>
    public void CloseSession()
    {
        session.Close();
        Ticket = null;
        publisher.Closed(AuthenticationFailure);
    }

    /// <summary>Closes the connection, fails all remaining requests and stops connecting.</summary>
    public void Abort()
    {
        if (_connection is not null)
            CloseConnection();
        requests.FailAll(AuthenticationFailure);
        credentials.FailAll(AuthenticationFailure);
        connector.Stop();
    }

    private void CheckDeadline(TimeSpan now)
    {
        if (!session.DeadlinePassed(now) || session.State == SessionState.Closed)
            return;

        long id = session.Id;
        session.PresumeLost();
        DeclareLost(id, session.Held
            ? "no quorum confirmed the session before its deadline"
            : "no server responded before the session deadline");
        if (IsEstablished)
            Disconnect("the session is presumed lost");
    }

    private void LeaveStoppingServer()
    {
        // A closing client does not reconnect, so it sends its last requests while this server still reads.
        if (_close.HasBegun)
            _connection?.IsServerStopping = false;
        if (_connection is { IsServerStopping: true, Stage: ConnectionStage.Established } && requests.InFlight == 0)
            Disconnect(ServerIsStopping);
    }

    // Replaces a retiring connection once it is idle. The application sees no outage, and so keeps its locks under every policy, unless an
    // attempt fails or the switch takes as long as detecting a dead connection would.
    private void StepSwitch(TimeSpan now)
    {
        // A read-only session would end with its connection.
        if (_close.HasBegun || session.IsReadOnly)
            _connection?.IsRetiring = false;
        if (_connection is { IsRetiring: true } && requests.InFlight == 0)
        {
            _plan.BeginSwitch();
            SuspendRequests("the certificate was renewed");
            session.Disconnected();
            RedialSameServer();
        }
        else if (_plan.HasSwitchFailed(now))
        {
            _plan.EndSwitch();
            log.Suspended($"{publisher.Session.Server}", "could not reconnect after the certificate was renewed", session.Id);
            publisher.Suspended();
        }
    }

    private void DeclareLost(long id, string reason)
    {
        // Cancel the lost token first, because the logger and the meter are application code and could delay the cancellation.
        Ticket = null;
        _plan.EndSwitch();
        publisher.Lost();
        log.SessionLost(id, reason);
        metrics.SessionLost();
    }

    private void SendDue(ServerConnection connection, TimeSpan now)
    {
        if (session.ConnectionIsDead(now))
        {
            Disconnect("the heartbeat timed out");
            return;
        }

        if (!_close.HasBegun)
            Heartbeats.BeforeSend(connection, now);
        _history.BeforeSend(connection, now);
        requests.WriteDue(connection, now);
        _close.WriteIfDue(connection, now);
    }

    private void ReceiveFrames(ServerConnection connection)
    {
        try
        {
            for (int i = 0; i < ReadsPerIteration; i++)
            {
                ReceiveResult result = connection.Receive();
                while (connection == _connection && connection.TryReadFrame(out ReadOnlySpan<byte> frame))
                    HandleFrame(connection, frame);
                if (connection != _connection || result is ReceiveResult.Empty or ReceiveResult.ReceivedAll)
                    return;
                if (result == ReceiveResult.Ended)
                {
                    ClosedByServer(connection);
                    return;
                }
            }
        }
        catch (JuteFormatException e)
        {
            if (connection == _connection)
                Disconnect("the server sent a malformed response. " + e.Message);
        }
    }

    private void HandleFrame(ServerConnection connection, ReadOnlySpan<byte> frame)
    {
        TimeSpan now = _clock.Now;
        if (requests.TryTakeEntryNotice(frame))
            return;
        if (StopNotice.Matches(frame))
        {
            connection.IsServerStopping = true;
            if (connection.Stage == ConnectionStage.Handshaking)
                AttemptFailed(ServerIsStopping, now);
            return;
        }

        var reader = new JuteReader(frame);
        if (connection.Stage == ConnectionStage.Handshaking)
        {
            EndHandshake(connection, requests.ReadHandshake(ref reader), now);
            return;
        }

        if (connection.Stage is ConnectionStage.AcquiringTicket or ConnectionStage.Authenticating)
        {
            Sasl!.HandleReply(ref reader);
            return;
        }

        ReplyHeader header = ReplyHeader.Read(ref reader);
        if (connection.Stage == ConnectionStage.Established)
            _history.Responded(header.Zxid);
        if (header.Xid == WellKnownXid.Auth)
        {
            HandleCredentialReply(header, now);
            return;
        }

        switch (requests.HandleReply(connection, header, ref reader, now))
        {
            case ReplyOutcome.Unexpected:
                Disconnect(header.Xid == WellKnownXid.Ping ? "the server sent an unexpected ping response"
                    : Invariant($"the server responded to request {header.Xid} out of order"));
                break;
            case ReplyOutcome.SessionExpired:
                SuspendRequests("the session has expired");
                SessionEnded("the server reported that it has expired");
                break;
            case ReplyOutcome.AuthenticationRequired:
                RejectCredentials();
                break;
            case ReplyOutcome.SessionClosed when _close.HasBegun:
                _close.Confirmed();
                break;
            case ReplyOutcome.SessionClosed:
                SessionEnded("the client closed it");
                break;
        }
    }

    private void StepConnection(TimeSpan now)
    {
        if (connector.Step(now) is { } opened)
            Adopt(opened, now);
        if (_connection is { Stage: not ConnectionStage.Established } slow && now >= slow.StageDeadline)
            AttemptFailed(slow.Stage switch
            {
                ConnectionStage.AcquiringTicket => "timed out waiting for a Kerberos ticket from the KDC",
                ConnectionStage.Authenticating => "the SASL exchange timed out",
                _ => "the session handshake timed out",
            }, now);
    }

    // The first SASL token is computed before the session handshake, so that no session is created or kept alive while the KDC is
    // unreachable. The SASL exchange follows the handshake, and no other request is sent until it is complete.
    private void Adopt(ServerConnection connection, TimeSpan now)
    {
        _connection = connection;
        if (Sasl is null)
        {
            BeginHandshake(connection, now);
            return;
        }

        connection.Enter(ConnectionStage.AcquiringTicket, now + Sasl.TicketTimeout);
        Sasl.Start(connection, OnSaslStep);
    }

    private void BeginHandshake(ServerConnection connection, TimeSpan now)
    {
        if (now < session.MayCloseOldAt)
        {
            AttemptFailed(LostWhileConnecting, now);
            return;
        }

        connection.Enter(ConnectionStage.Handshaking, now + connector.HandshakeTimeout);
        connection.WriteHandshake(session.BeginHandshake(now));

        // Send closeSession without waiting for the handshake's response. Otherwise, if responses are being lost, each handshake would keep
        // the old session alive.
        if (session.ClosesOldSession && Sasl is null)
            WriteCloseOldSession(connection, now);
    }

    private void WriteCloseOldSession(ServerConnection connection, TimeSpan now)
    {
        // A server with enforce.auth rejects even closeSession on a connection without credentials.
        credentials.SendAll(connection, now);
        requests.Write(connection, InternalRequests.CloseSession(), now);
    }

    private void EndHandshake(ServerConnection connection, in ConnectResponse response, TimeSpan now)
    {
        HandshakeResult result = session.EndHandshake(response, now);
        _isNewSession = result == HandshakeResult.Created;
        if (_isNewSession)
            session.Seen.SessionCreated();
        switch (result)
        {
            case HandshakeResult.Created or HandshakeResult.Resumed or HandshakeResult.AttachedToClose when Sasl is not null:
                connection.Enter(ConnectionStage.Authenticating, now + connector.HandshakeTimeout);
                Sasl.SendToken(connection);
                break;
            case HandshakeResult.Created or HandshakeResult.Resumed:
                Establish(connection, now);
                break;
            case HandshakeResult.AttachedToClose when requests.InFlight == 0:
                AttemptFailed(LostWhileConnecting, now);
                break;
            case HandshakeResult.AttachedToClose:
                connection.Enter(ConnectionStage.ClosingSession, now + connector.HandshakeTimeout);
                break;
            case HandshakeResult.CloseOldSessionFirst:
                RedialSameServer();
                break;
            case HandshakeResult.Refused when session.Id != 0:
                SessionEnded("the server reported that it has expired or does not exist");
                break;
            case HandshakeResult.ReadOnly:
                AttemptFailed("the server is read-only because it has lost its quorum", now);
                break;
            default:
                AttemptFailed("the server refused to create a session", now);
                break;
        }
    }

    private void Establish(ServerConnection connection, TimeSpan now)
    {
        connection.Enter(ConnectionStage.Established, default);
        _plan.EndSwitch();
        connector.Failures.Clear();
        Ticket = session.IsReadOnly ? null : session.ToTicket();
        if (!_isNewSession)
            log.SessionResumed(connection.EndPoint.ToString(), session.Id, _outageSince == default ? TimeSpan.Zero : now - _outageSince);
        else
            log.SessionCreated(connection.EndPoint.ToString(), session.Id, session.Timeout);
        if (_outageSince != default)
            metrics.Reconnected();
        _outageSince = default;

        // Credentials come first, because the watches and the queued requests may need them.
        credentials.SendAll(connection, now);
        requests.RestoreWatches(connection, now);
        publisher.Connected(session, connection);
        _history.Connected(connection, _isNewSession, now);
        if (session.IsReadOnly)
            connector.ReadWriteSearch.Start(_plan.Servers, LeaveReadOnlyServer);
        requests.Watches.Reconnected();
        connector.Succeeded(connection);
    }

    private void LeaveReadOnlyServer(IPEndPoint writable, string host)
    {
        if (_close.HasBegun || !IsEstablished)
            return;

        Disconnect($"switching from this read-only server to {writable}, which has a quorum");
        _plan.Reconnect(new(writable, host));
    }

    /// <summary>Abandons a connection that is not established, and tries the next address.</summary>
    private void AttemptFailed(string reason, TimeSpan now, bool wasDropped = false)
    {
        ServerConnection connection = CloseConnection();
        if (wasDropped && session.Seen.LastZxid != 0)
            reason = $"{reason.TrimEnd('.')} during the handshake; "
                + $"its data may be older than this client's last seen zxid (0x{session.Seen.LastZxid:x})";
        requests.FailInFlight(reason);
        if (Sasl is not null)
            FailedSaslAttempt.UpdateSession(session, connection.Stage, _isNewSession, now);
        if (wasDropped)
            session.Seen.HandshakeDropped(now);
        connector.Failed(connection, reason, now);
    }

    private void SessionEnded(string reason)
    {
        connector.ReadWriteSearch.Stop();
        if (!session.ClosesOldSession)
            DeclareLost(session.Id, reason);
        session.Ended();
        RedialSameServer();
    }

    /// <summary>
    /// Reconnects to the same server without a delay, because it is reachable and the next handshake is for a different session.
    /// </summary>
    private void RedialSameServer()
    {
        ServerConnection connection = CloseConnection();
        requests.DiscardInFlight();
        if (!_close.HasBegun)
            _plan.Reconnect(new(connection.EndPoint, connection.Host));
    }

    private void ClosedByServer(ServerConnection connection)
    {
        if (!_close.TryComplete(connection))
            Disconnect(IsEstablished ? requests.ExplainClose(connection, _clock.Now) : connection.Failure);
    }

    /// <summary>Handles a lost connection: resolves the requests in flight, notifies listeners and starts reconnecting.</summary>
    private void Disconnect(string reason)
    {
        if (!IsEstablished)
        {
            AttemptFailed(reason, _clock.Now, wasDropped: _connection!.Stage == ConnectionStage.Handshaking);
            return;
        }

        BeginOutage(CloseConnection().EndPoint.ToString(), reason);
    }

    private void BeginOutage(string server, string reason)
    {
        connector.Failures.Add(server, reason);
        SuspendRequests(reason);
        connector.ReadWriteSearch.Stop();
        if (session.IsReadOnly)
        {
            // No other server knows a read-only session, so it ends with its connection.
            log.Suspended(server, reason, session.Id);
            session.Ended();
            publisher.Lost();
        }
        else if (session.State == SessionState.Connected)
        {
            session.Disconnected();
            log.Suspended(server, reason, session.Id);
            publisher.Suspended();
        }

        if (session.State != SessionState.Closed && !_close.HasBegun)
            _plan.Reconnect();
    }

    private void SuspendRequests(string reason)
    {
        _outageSince = _clock.Now;
        requests.Suspend(reason);
    }

    private ServerConnection CloseConnection()
    {
        ServerConnection connection = _connection!;
        _connection = null;
        connection.Dispose();
        credentials.ConnectionLost();
        Sasl?.Stop();
        return connection;
    }

    private void HandleCredentialReply(in ReplyHeader header, TimeSpan now)
    {
        if (!credentials.TryTakeSent(out CredentialEntry? entry))
        {
            Disconnect("the server sent an unexpected authentication response");
        }
        else if (header.Error == ErrorCode.Ok)
        {
            session.PingAnswered(entry.SentAt, now);
            entry.Accept();
        }
        else
        {
            RejectCredentials();
        }
    }

    private void RejectCredentials()
    {
        log.AuthenticationFailed();
        AuthenticationFailure = ServerErrors.CredentialsRejected;
        session.Close();
    }

    private void OnSaslStep(SaslStep step)
    {
        if ((_close.HasBegun && !_plan.IsSwitching) || session.State == SessionState.Closed)
            return;

        ServerConnection connection = _connection!;
        TimeSpan now = _clock.Now;
        switch (step.Action)
        {
            case SaslAction.Send when connection.Stage == ConnectionStage.AcquiringTicket:
                BeginHandshake(connection, now);
                break;
            case SaslAction.Send:
                Sasl!.SendToken(connection);
                break;
            case SaslAction.Complete:
                EndAuthentication(connection, now);
                break;
            case SaslAction.Retry:
                AttemptFailed(step.Reason, now);
                break;
            default:
                string server = CloseConnection().EndPoint.ToString();
                log.SaslFailed(server, step.Reason.TrimEnd('.'));
                AuthenticationFailure = $"SASL authentication with {server} failed, and the client is closed: {step.Reason.TrimEnd('.')}.";
                session.Close();
                break;
        }
    }

    // Check the session again, because its deadline may have passed during the SASL exchange.
    private void EndAuthentication(ServerConnection connection, TimeSpan now)
    {
        Sasl!.Stop();
        if (session.Id == 0 || now < session.MayCloseOldAt)
        {
            AttemptFailed(LostWhileConnecting, now);
        }
        else if (session.ClosesOldSession)
        {
            WriteCloseOldSession(connection, now);
            connection.Enter(ConnectionStage.ClosingSession, now + connector.HandshakeTimeout);
        }
        else
        {
            Establish(connection, now);
        }
    }
}
