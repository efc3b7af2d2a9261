using Coordination.Protocol;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>Decides how a handshake is answered: with a new session, by resuming an existing one, or with a rejection.</summary>
internal sealed class HandshakeHandler(
    ReplicaContext context, AppliedState applied, ServingState serving, ConnectionTable connections, SessionTracker sessions,
    SessionOwners owners, WriteRouter writes, PendingHandshakes pending)
{
    public void Connect(ClientLink link, in ConnectRequest request)
    {
        if (serving.IsReadOnly && request.ReadOnly != true)
        {
            connections.Close(link, CloseReason.NotServing);
            return;
        }

        if (request.LastZxidSeen > applied.LastSeen.Value)
        {
            connections.Close(link, CloseReason.ClientAhead, TraceKind.SessionRefused,
                $"the client has seen {new Zxid(request.LastZxidSeen)}, but this server is only at {applied.LastSeen}");
            return;
        }

        // After a restore, new sessions are rejected until the old ones would have timed out, even if the handshake arrived earlier. The
        // wait is stored as a session without a client (see RestoreHold), so also reject any attempt to resume that session.
        if (request.SessionId is 0 or RestoreHold.SessionId && RestoreHold.Find(applied.State.Sessions) is not null)
        {
            connections.Close(link, CloseReason.NotServing, TraceKind.SessionRefused, "the sessions from before a restore have not timed out yet");
            return;
        }

        context.Statistics.ConnectionRequests++;
        ReplicaOptions options = context.Options;
        int timeout = Math.Clamp(request.TimeoutMilliseconds, options.EffectiveMinSessionTimeout, options.EffectiveMaxSessionTimeout);
        if (request.SessionId == 0 && sessions.Local.IsEnabled)
        {
            pending.Admit(link, sessions.Local.Open(sessions.NextId(), timeout, serving.IsReadOnly));
            context.Statistics.AddLatency(isUpdate: false, 0);
            link.Statistics.Answered(OpCode.CreateSession, 0, applied.LastSeen.Value, context.Now, 0);
        }
        else if (serving.IsReadOnly)
        {
            ReattachReadOnly(link, request, timeout);
        }
        else if (request.SessionId != 0)
        {
            Reattach(link, request.SessionId, request.Password, timeout);
        }
        else
        {
            link.AwaitSession();
            writes.OpenSession(link, sessions.NextId(), timeout);
        }
    }

    /// <summary>Completes the handshake whose createSession transaction was applied, and counts it as a request.</summary>
    public void SessionOpened(in Proposal proposal)
    {
        owners.OpeningApplied(proposal.Transaction.Header.SessionId);
        if (applied.State.Sessions.TryGet(proposal.Transaction.Header.SessionId, out Session? session))
        {
            sessions.Opened(session);
            context.Trace(TraceKind.SessionOpened, session.Id, Invariant($"timeout {session.NegotiatedMilliseconds} ms"));

            // If the client has disconnected, the session stays until it expires.
            if (proposal.Link is { AwaitsSession: true } link)
                pending.Admit(link, session);
        }

        long latency = context.Now - proposal.ReceivedAt;
        context.Statistics.AddLatency(isUpdate: true, latency);
        proposal.Link?.Statistics.Answered(OpCode.CreateSession, 0, applied.LastProcessed.Value, context.Now, latency);
        if (proposal.Link is not null && context.IsSlow(proposal.ReceivedAt))
            context.ReportSlow(proposal.Link, OpCode.CreateSession, null, proposal.ReceivedAt);
    }

    /// <summary>Processes a reconnect to an unknown session again, now that a quorum has confirmed that this server still leads.</summary>
    public void LeaderConfirmed(ClientLink link, SessionQuery query)
    {
        if (!serving.IsLeading || !link.AwaitsSession)
            return;

        // A leader that is stepping down can no longer log that the session has moved here.
        if (serving.MayPropose)
            Reattach(link, query.Request.SessionId, query.Password, query.Request.TimeoutMilliseconds);
        else
            connections.Close(link, CloseReason.NotServing);
    }

    /// <summary>Retries a reconnect that had to wait for a leadership transfer. Its password has already been checked.</summary>
    public void Retry(ClientLink link, long id, int timeout)
    {
        if (!serving.IsLeading)
            pending.Revalidate(link, id, timeout);
        else if (applied.TryGetLiveSession(id, out Session? session))
            Resume(link, session, timeout);
        else
            pending.ConfirmBeforeRejecting(link, id, context.Options.Passwords.For(id), timeout);
    }

    private void Reattach(ClientLink link, long id, byte[]? password, int timeout)
    {
        if (!CheckPassword(id, password))
        {
            RejectPassword(link, id, password);
            return;
        }

        if (TryReattachLocal(link, id, timeout))
            return;

        if (!serving.IsLeading)
        {
            pending.Revalidate(link, id, timeout);
        }
        else if (applied.TryGetLiveSession(id, out Session? session))
        {
            context.Statistics.Reattached++;
            context.Trace(TraceKind.SessionReattached, id, Invariant($"timeout {timeout} ms"));
            Resume(link, session, timeout);
        }
        else if (!context.IsStandalone && !link.AwaitsSession)
        {
            pending.ConfirmBeforeRejecting(link, id, password, timeout);
        }
        else
        {
            pending.Reject(link, id);
        }
    }

    /// <summary>
    /// Checks the password and closes the session's previous connection. Apache closes that connection even if the password is wrong. If
    /// passwords are derived from a session secret, a wrong password closes nothing, because anyone could otherwise disconnect any client.
    /// </summary>
    private bool CheckPassword(long id, byte[]? password)
    {
        bool matches = context.Options.Passwords.Matches(id, password);
        if ((matches || !context.Options.Passwords.AreKeyed) && connections.TryGet(id, out ClientLink? previous))
            connections.Close(previous, CloseReason.SessionMovedHere);
        return matches;
    }

    /// <summary>
    /// Rejects a wrong password. Sessions opened before the session secret was configured still use Apache's password, but a member that
    /// joined later cannot tell which sessions those are. So if the password is Apache's and the session is alive, close without a reply,
    /// and the client tries another member.
    /// </summary>
    private void RejectPassword(ClientLink link, long id, byte[]? password)
    {
        if (!context.IsStandalone && SessionPassword.Matches(id, password) && applied.TryGetLiveSession(id, out _))
        {
            connections.Close(link, CloseReason.HandshakeRefused, TraceKind.SessionRefused,
                $"this member does not accept a password without the secret for session 0x{id:x}");
        }
        else
        {
            pending.Reject(link, id);
        }
    }

    /// <summary>Leader or standalone server: resumes a live global session.</summary>
    private void Resume(ClientLink link, Session session, int timeout)
    {
        session.NegotiatedMilliseconds = timeout;
        session.IsTimed = true;
        sessions.Touch(session);
        Zxid until = context.IsStandalone ? context.Peer.LastProposed : owners.Move(session.Id, context.OwnSid);

        // Writes from the previous connection may be in flight. Answer the handshake only after they are applied. Otherwise the client
        // could conclude that they failed and repeat them.
        if (context.InFlight.Proposals.Count == 0)
            pending.Admit(link, session);
        else
            pending.AdmitAfter(link, session, until);
    }

    /// <summary>
    /// Resumes a local session. Returns false if this member has no such local session, or if the session is being upgraded to a global one
    /// and this member has to ask the leader for the outcome.
    /// </summary>
    private bool TryReattachLocal(ClientLink link, long id, int timeout)
    {
        if (!sessions.Local.TryGet(id, out Session? session) || session.IsClosing)
            return false;

        if (session.IsUpgrading)
        {
            if (serving.IsLeading)
                pending.AdmitAfter(link, session, context.Peer.LastProposed);
            return serving.IsLeading;
        }

        context.Statistics.Reattached++;
        session.NegotiatedMilliseconds = timeout;
        sessions.Touch(session);
        context.Trace(TraceKind.SessionReattached, id, Invariant($"local, timeout {timeout} ms"));
        if (serving.IsReadOnly || !context.InFlight.HasWrites)
            pending.Admit(link, session);
        else if (serving.IsLeading)
            pending.AdmitAfter(link, session, context.Peer.LastProposed);
        else
            pending.AdmitAfterForwarded(link, session);
        return true;
    }

    /// <summary>
    /// Handles a handshake in read-only mode, where only local sessions can resume. Answering "expired" makes the client give up its
    /// session. So that answer requires a wrong password, or proof that the session has ended: the tree lacks the session although it
    /// includes a zxid that the client has seen. Otherwise the connection is closed without a reply, because the session may have become
    /// global, or been created, without this member's knowledge.
    /// </summary>
    private void ReattachReadOnly(ClientLink link, in ConnectRequest request, int timeout)
    {
        long id = request.SessionId;
        if (id != 0 && !applied.State.Sessions.TryGet(id, out _))
        {
            bool matches = CheckPassword(id, request.Password);
            if (matches && TryReattachLocal(link, id, timeout))
                return;
            if (!matches || (request.LastZxidSeen > 0 && !sessions.Local.MayBeAlive(id)))
            {
                pending.Reject(link, id);
                return;
            }
        }

        connections.Close(link, CloseReason.NotServing, TraceKind.SessionRefused, "there is no leader to open or validate a session");
    }
}
