using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Runs <see cref="ClientSession"/> over the connections that <see cref="Connector"/> opens: it reads, writes, checks the deadlines and
/// publishes state changes. It never blocks. Its methods require the I/O lock.
/// </summary>
internal sealed partial class SessionDriver(
    ClientSession session,
    SessionPublisher publisher,
    Connector connector,
    RequestPipeline requests,
    CredentialList credentials,
    SaslAuthenticator? sasl,
    ClientTime time,
    ILogger log,
    ClientMetrics metrics)
{
    private const int ReadsPerIteration = 16;

    // With more requests in flight, batching on the I/O thread is cheaper than having each caller send its own.
    private const int MaxInFlightForCallers = 4;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    // System waits pause while the machine is suspended, but the session deadline does not. Starting to hold a session does not wake the
    // thread to apply this limit; the response that the caller awaits does. A reservation becomes a hold without one, so it counts too.
    private static readonly TimeSpan MaxWaitWhileHeld = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MaxCloseTime = TimeSpan.FromSeconds(2);

    private readonly HistoryMonitor _history = new(session, publisher, requests, log);
    private readonly IClientClock _clock = time.Clock;
    private ServerConnection? _connection;
    private bool _isNewSession;
    private bool _isClosing;
    private bool _isCloseSent;
    private TimeSpan _closeBy;
    private TimeSpan _outageSince;

    /// <summary>The current connection or connection attempt.</summary>
    public ServerConnection? Connection => _connection ?? connector.Attempt;

    /// <summary>The session for another client to resume, or null if there is none or it is read-only. Thread-safe.</summary>
    public SessionTicket? Ticket { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>The message of the authentication failure that closed the client, or null. Thread-safe.</summary>
    public string? AuthenticationFailure { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    private bool IsEstablished => _connection is { Stage: ConnectionStage.Established };

    private TimeSpan CloseBy => time.FromPauseClock(_closeBy);

    private bool CanCloseGracefully => _connection is { Stage: ConnectionStage.Established or ConnectionStage.ClosingSession };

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
        if (!_isClosing || CanCloseGracefully)
            StepConnection(now);
        if (!(hasJustRead && requests.InFlight == 0) && _connection is { } readable)
            ReceiveFrames(readable);

        now = _clock.Now;
        CheckDeadline(now);
        if (_connection is { Stage: ConnectionStage.Established } established)
            SendDue(established, now);
        if (_connection is { } writable && !writable.Flush())
            ClosedByServer(writable);

        if (!IsEstablished)
            requests.FailOverdue(connector.Failures, now);
        publisher.Deadline(session.Deadline);
        return !(_isClosing && (!CanCloseGracefully || now >= CloseBy)) && session.State != SessionState.Closed;
    }

    /// <summary>Sends queued requests on a caller's thread, and does nothing else.</summary>
    /// <returns>False if the I/O thread must run before <paramref name="nextIterationAt"/>.</returns>
    public bool TrySendNow(RequestInbox inbox, SessionDemand demand, TimeSpan nextIterationAt)
    {
        if (_connection is not { Stage: ConnectionStage.Established, WantsWrite: false } connection || _isClosing
            || requests.HasQueued || requests.InFlight > MaxInFlightForCallers)
        {
            return false;
        }

        TimeSpan now = _clock.Now;
        session.Require(demand, now);
        if (session.DeadlinePassed(now) || session.ConnectionIsDead(now) || !inbox.TryDrainRequests(requests))
            return false;

        SendDue(connection, now);
        return connection.Flush() && !connection.WantsWrite && !requests.HasQueued
            && Durations.Min(session.NextWhileConnected(), session.Deadline.LostAt) >= nextIterationAt;
    }

    /// <summary>Returns when the next iteration must run if no input arrives.</summary>
    public TimeSpan NextDue()
    {
        TimeSpan now = _clock.Now;
        TimeSpan next = connector.NextDue(now, now + (session.Demand == SessionDemand.None ? MaxWait : MaxWaitWhileHeld));
        if (IsEstablished)
            next = Durations.Min(next, session.NextWhileConnected());
        else
            next = Durations.Min(Durations.Min(next, _connection?.StageDeadline), requests.FirstTimeout);
        if (session.Id != 0 && !session.ClosesOldSession)
            next = Durations.Min(next, session.Deadline.LostAt);
        return _isClosing ? Durations.Min(next, CloseBy) : next;
    }

    /// <summary>Adds a credential, and sends it if the client is connected.</summary>
    public void AddCredential(CredentialEntry entry) => credentials.Add(entry, IsEstablished ? _connection : null, _clock.Now);

    /// <summary>Starts a graceful close: queued requests are sent first, then the request that closes the session.</summary>
    public void BeginClose()
    {
        _isClosing = true;
        _closeBy = time.PauseClock.Now + Durations.Min(session.Timeout / 3, MaxCloseTime);
    }

    /// <summary>Publishes the final state.</summary>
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

    private void DeclareLost(long id, string reason)
    {
        // The token is canceled first, because the logger and the meter are application code and could delay it.
        Ticket = null;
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

        requests.WriteDue(connection, now);
        if (_isClosing && !requests.HasQueued && !_isCloseSent)
        {
            _isCloseSent = true;

            // The token is canceled first: once the server has read the request, other clients can acquire this session's locks.
            publisher.CancelLostToken();
            requests.Write(connection, InternalRequests.CloseSession(), now);
            connection.Enter(ConnectionStage.ClosingSession, CloseBy);
        }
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
        var reader = new JuteReader(frame);
        if (connection.Stage == ConnectionStage.Handshaking)
        {
            EndHandshake(connection, ConnectResponse.Read(ref reader), now);
            return;
        }

        if (connection.Stage is ConnectionStage.AcquiringTicket or ConnectionStage.Authenticating)
        {
            sasl!.HandleReply(ref reader);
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
                Disconnect(header.Xid == WellKnownXid.Ping
                    ? "the server sent an unexpected ping response"
                    : $"the server responded to request {header.Xid} out of order");
                break;
            case ReplyOutcome.SessionExpired:
                SuspendRequests("the session has expired");
                SessionEnded("the server reported that it has expired", now);
                break;
            case ReplyOutcome.AuthenticationRequired:
                RejectCredentials();
                break;
            case ReplyOutcome.SessionClosed when _isClosing:
                _closeBy = TimeSpan.Zero;
                break;
            case ReplyOutcome.SessionClosed:
                SessionEnded("the client closed it", now);
                break;
        }
    }
}
