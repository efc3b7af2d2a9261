using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>Handles <c>auth</c> and SASL requests. They are answered on arrival, ahead of queued requests.</summary>
internal sealed class Authenticator(ReplicaContext context, ConnectionTable connections, ReplyWriter replies)
{
    public void AddCredentials(ClientLink link, int xid, ref JuteReader reader)
    {
        bool accepted;
        try
        {
            accepted = AuthOperation.Authenticate(ref reader, link.Identities);
        }
        catch (JuteFormatException)
        {
            accepted = false;
        }

        replies.SendOutOfBand(link, new ReplyHeader(xid, 0, accepted ? ErrorCode.Ok : ErrorCode.AuthFailed));
        if (!accepted)
            Fail(link, "the credentials were rejected");
    }

    public void ContinueSasl(ClientLink link, int xid, ref JuteReader reader)
    {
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

    private void Fail(ClientLink link, string detail)
    {
        context.Statistics.AuthenticationFailures++;
        Close(link, detail);
    }

    private void Close(ClientLink link, string detail) =>
        connections.Close(link, CloseReason.AuthenticationFailed, TraceKind.AuthenticationFailed, detail);
}
