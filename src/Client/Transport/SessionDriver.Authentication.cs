using Coordination.Protocol;

namespace Coordination.Client;

/// <content>
/// Credentials and SASL. The first SASL token is computed before the session handshake, so that an unreachable KDC neither creates nor
/// prolongs a session. The exchange follows the handshake, and the connection carries nothing else until it is complete.
/// </content>
internal sealed partial class SessionDriver
{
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
        AuthenticationFailure = Refusal.CredentialsRejected;
        session.Close();
    }

    private void OnSaslStep(SaslStep step)
    {
        if (_isClosing || session.State == SessionState.Closed)
            return;

        ServerConnection connection = _connection!;
        TimeSpan now = _clock.Now;
        switch (step.Action)
        {
            case SaslAction.Send when connection.Stage == ConnectionStage.AcquiringTicket:
                BeginHandshake(connection, now);
                break;
            case SaslAction.Send:
                sasl!.SendToken(connection);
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

    // The session's deadline can pass during the exchange.
    private void EndAuthentication(ServerConnection connection, TimeSpan now)
    {
        sasl!.Stop();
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

    /// <summary>
    /// Updates the session after a failed attempt. A server may require SASL before it closes a lost session, but every handshake prolongs
    /// that session. So failing attempts must not keep naming it, or its locks would never be released.
    /// </summary>
    private void AbandonAuthentication(ConnectionStage stage, TimeSpan now)
    {
        bool wasClosing = session.ClosesOldSession && now >= session.MayCloseOldAt;
        if (stage == ConnectionStage.Handshaking && wasClosing)
            session.SetAside();
        else if (stage == ConnectionStage.Authenticating && wasClosing)
            session.LetExpire(now);
        else if (stage == ConnectionStage.Authenticating && _isNewSession)
            session.Ended();
        else
            session.Disconnected();
    }
}
