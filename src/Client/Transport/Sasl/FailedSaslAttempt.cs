namespace Coordination.Client;

internal static class FailedSaslAttempt
{
    /// <summary>
    /// Updates the session after a failed SASL attempt. To close a lost session, the client must resume it and, on some servers,
    /// authenticate first. Each resume extends the session, so if SASL keeps failing, the session would never expire and its locks would
    /// never be released. The client therefore stops resuming it.
    /// </summary>
    public static void UpdateSession(ClientSession session, ConnectionStage stage, bool isNewSession, TimeSpan now)
    {
        bool wasClosing = session.ClosesOldSession && now >= session.MayCloseOldAt;
        if (stage == ConnectionStage.Handshaking && wasClosing)
            session.SetAside();
        else if (stage == ConnectionStage.Authenticating && wasClosing)
            session.WaitForExpiry(now);
        else if (stage == ConnectionStage.Authenticating && isNewSession)
            session.Ended();
        else
            session.Disconnected();
    }
}
