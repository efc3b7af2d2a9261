using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>Handles <c>auth</c> and SASL requests. They are answered on arrival, ahead of queued requests.</summary>
internal sealed class Authenticator(ReplicaContext context, ConnectionTable connections, ReplyWriter replies)
{
    public void AddCredentials(ClientLink link, int xid, ref JuteReader reader)
    {
        int before = link.Identities.ExcessBytes;
        bool accepted;
        try
        {
            accepted = AuthOperation.Authenticate(ref reader, link.Identities);
        }
        catch (JuteFormatException)
        {
            accepted = false;
        }

        if (!TryKeepIdentities(link, before))
            return;

        replies.SendOutOfBand(link, new ReplyHeader(xid, 0, accepted ? ErrorCode.Ok : ErrorCode.AuthFailed));
        if (!accepted)
            Fail(link, "the credentials were rejected");
    }

    public void ContinueSasl(ClientLink link, int xid, ref JuteReader reader)
    {
        int before = link.Identities.ExcessBytes;
        SaslStep step;
        try
        {
            step = SaslOperation.Take(ref reader, link.Identities, link.Sasl);
        }
        catch (JuteFormatException malformed)
        {
            connections.CloseMalformed(link, malformed.Message);
            return;
        }

        if (!TryKeepIdentities(link, before))
            return;

        // As in Apache, a failure is reported as SessionClosedRequireAuth if SASL is required, and as AuthFailed otherwise.
        ErrorCode error = step.Accepted ? ErrorCode.Ok
            : link.Identities.Rules.RequiredSchemes.Contains(AccessControl.SaslScheme) ? ErrorCode.SessionClosedRequireAuth
            : ErrorCode.AuthFailed;
        replies.SendOutOfBand(link, new ReplyHeader(xid, 0, error), new SaslToken(step.Reply));
        if (!step.Accepted)
            Fail(link, step.Failure ?? "SASL authentication failed");
    }

    public void RejectUnauthenticated(ClientLink link, int xid)
    {
        replies.SendOutOfBand(link, new ReplyHeader(xid, 0, ErrorCode.SessionClosedRequireAuth));
        Close(link, "a request arrived before the required authentication");
    }

    /// <summary>Closes the connection if its new identity does not fit. It sends no AuthFailed, because clients would never retry.</summary>
    private bool TryKeepIdentities(ClientLink link, int bytesBefore)
    {
        int growth = link.Identities.ExcessBytes - bytesBefore;
        connections.IdentityBytes += growth;
        if (growth == 0 || connections.IdentityBytes <= context.Options.MaxIdentityBytes)
            return true;

        Close(link, $"{link.RemoteAddress} has too many or too long credentials: the identities of all connections exceed their memory limit");
        return false;
    }

    private void Fail(ClientLink link, string detail)
    {
        context.Statistics.AuthenticationFailures++;
        Close(link, detail);
    }

    private void Close(ClientLink link, string detail) =>
        connections.Close(link, CloseReason.AuthenticationFailed, TraceKind.AuthenticationFailed, detail);
}
