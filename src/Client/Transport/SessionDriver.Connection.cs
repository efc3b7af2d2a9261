using System.Net;
using Coordination.Protocol;

namespace Coordination.Client;

/// <content>The start and the end of a connection.</content>
internal sealed partial class SessionDriver
{
    private const string LostWhileConnecting = "the session was presumed lost while connecting";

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

    private void Adopt(ServerConnection connection, TimeSpan now)
    {
        _connection = connection;
        if (sasl is null)
        {
            BeginHandshake(connection, now);
            return;
        }

        connection.Enter(ConnectionStage.AcquiringTicket, now + sasl.TicketTimeout);
        sasl.Start(connection, OnSaslStep);
    }

    private void BeginHandshake(ServerConnection connection, TimeSpan now)
    {
        if (now < session.MayCloseOldAt)
        {
            AttemptFailed(LostWhileConnecting, now);
            return;
        }

        connection.Enter(ConnectionStage.Handshaking, now + connector.HandshakeTimeout);
        connection.Write(session.BeginHandshake(now), default(EmptyRecord));

        // The close does not wait for the response. If only responses are being lost, each handshake alone would prolong the old session.
        if (session.ClosesOldSession && sasl is null)
            WriteCloseOldSession(connection, now);
    }

    private void WriteCloseOldSession(ServerConnection connection, TimeSpan now)
    {
        // A server with enforce.auth rejects even this request from a connection without credentials.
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
            case HandshakeResult.Created or HandshakeResult.Resumed or HandshakeResult.AttachedToClose when sasl is not null:
                connection.Enter(ConnectionStage.Authenticating, now + connector.HandshakeTimeout);
                sasl.SendToken(connection);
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
            case HandshakeResult.LeftOneFirst:
                RedialSameServer(now);
                break;
            case HandshakeResult.Refused when session.Id != 0:
                SessionEnded("the server reported that it has expired or does not exist", now);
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
        _history.Connected(connection, now);
        if (session.IsReadOnly)
            connector.ReadWriteSearch.Start(connector.Servers, LeaveReadOnlyServer);
        requests.Watches.Reconnected();
        connector.Succeeded();
    }

    private void LeaveReadOnlyServer(IPEndPoint writable, string host)
    {
        if (_isClosing || !IsEstablished)
            return;

        Disconnect($"switching from this read-only server to {writable}, which has a quorum");
        connector.Prefer(writable, host);
    }

    /// <summary>Abandons a connection that is not established, and tries the next address.</summary>
    private void AttemptFailed(string reason, TimeSpan now, bool wasCutOff = false)
    {
        ServerConnection connection = CloseConnection();
        if (wasCutOff && session.Seen.LastZxid != 0)
            reason = $"{reason.TrimEnd('.')} during the handshake; "
                + $"its data may be older than this client's last seen zxid (0x{session.Seen.LastZxid:x})";
        requests.FailInFlight(reason);
        if (sasl is not null)
            AbandonAuthentication(connection.Stage, now);
        if (wasCutOff)
            session.Seen.HandshakeCutOff(now);
        connector.Failed(connection, reason, now);
    }

    private void SessionEnded(string reason, TimeSpan now)
    {
        connector.ReadWriteSearch.Stop();
        if (!session.ClosesOldSession)
            DeclareLost(session.Id, reason);
        session.Ended();
        RedialSameServer(now);
    }

    /// <summary>The next handshake names a different session. The server is reachable, so it is tried again without a delay.</summary>
    private void RedialSameServer(TimeSpan now)
    {
        ServerConnection connection = CloseConnection();
        requests.DiscardInFlight();
        if (!_isClosing)
            connector.Redial(connection, now);
    }

    private void ClosedByServer(ServerConnection connection) =>
        Disconnect(IsEstablished ? requests.ExplainClose(connection, _clock.Now) : connection.Failure);

    /// <summary>Handles a lost connection: resolves the requests in flight, notifies listeners and starts reconnecting.</summary>
    private void Disconnect(string reason)
    {
        if (!IsEstablished)
        {
            AttemptFailed(reason, _clock.Now, wasCutOff: _connection!.Stage == ConnectionStage.Handshaking);
            return;
        }

        string server = CloseConnection().EndPoint.ToString();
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

        if (session.State != SessionState.Closed && !_isClosing)
            connector.Reconnect();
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
        sasl?.Stop();
        return connection;
    }
}
