using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// Holds reconnecting clients until the leader has validated their session and their earlier writes are applied. Sends the response to
/// every handshake.
/// </summary>
internal sealed class PendingHandshakes(
    ReplicaContext context, AppliedState applied, ServingState serving, ConnectionTable connections, ReplyWriter replies,
    SessionTracker sessions, LearnerWritePath learnerWrites, SyncTracker syncs)
{
    private static readonly byte[] NoPassword = new byte[SessionPassword.Size];

    private WaitingReconnects Waiting => context.InFlight.Reconnects;

    public void Admit(ClientLink link, Session session)
    {
        connections.Bind(link, session);
        link.Admit(serving.IsReadOnly);
        if (!serving.IsReadOnly && !serving.CanAcceptWrites)
            link.Hold();
        if (link.IsOfferedEntries is not null)
            link.IsOfferedEntries = serving.OffersEntries;
        Respond(link, session.NegotiatedMilliseconds, session.Id, context.Options.Passwords.For(session.Id));
        if (serving.HasAnnouncedStop && link.WantsStopNotice)
            link.SendStopNotice();
    }

    /// <summary>Responds to the handshake that the session has expired, and closes the connection.</summary>
    public void Reject(ClientLink link, long id)
    {
        Respond(link, 0, 0, NoPassword);
        connections.Close(link, CloseReason.HandshakeRefused, TraceKind.SessionRefused,
            $"session 0x{id:x} is unknown, has ended, or belongs to another client");
    }

    public void AdmitAfter(ClientLink link, Session session, Zxid until)
    {
        connections.Bind(link, session);
        link.AwaitSession();
        Waiting.Returning.Enqueue(link, until);
    }

    public void AdmitAfterForwarded(ClientLink link, Session session)
    {
        connections.Bind(link, session);
        link.AwaitSession();
        Waiting.ReturningLocal.Enqueue((context.InFlight.Forwarded.Sent, link));
    }

    /// <summary>Leader: delays rejecting an unknown session until a quorum has confirmed that this server still leads.</summary>
    public void ConfirmBeforeRejecting(ClientLink link, long id, byte[]? password, int timeout)
    {
        link.AwaitSession();
        syncs.ConfirmLeader(new SessionQuery(new RevalidateRequest(id, timeout), link, password, Learner: null));
    }

    /// <summary>Learner: asks the leader whether a session is alive. The leader also records that the session has moved here.</summary>
    public void Revalidate(ClientLink link, long id, int timeout)
    {
        if (Waiting.Validating.TryGetValue(id, out (Reconnect Client, int Queries) earlier) && earlier.Client.Link.AwaitsSession)
            connections.Close(earlier.Client.Link, CloseReason.SessionMovedHere);

        link.AwaitSession();
        Waiting.Validating[id] = (new Reconnect(id, link, timeout), earlier.Queries + 1);
        learnerWrites.NoteMove(id, context.OwnSid);
        bool isSent = context.Ensemble.TryAskRevalidation(new RevalidateRequest(id, timeout));
        InvariantException.Require(isSent, "Clients are being served, but there is no leader to validate their sessions.");
    }

    public void Revalidated(RevalidateResponse response)
    {
        if (!Waiting.Validating.TryGetValue(response.SessionId, out (Reconnect Client, int Queries) asked))
            return;

        // If the client reconnected several times, wait for the answer to the last query. The leader may log a "session moved" transaction
        // for each query, and applying one after the client is admitted would disconnect it. Do not wait under an Apache leader: it logs no
        // such transactions, and an Apache observer master may lose an answer.
        if (asked.Queries > 1 && serving.Status.LeaderIsCoordination)
        {
            Waiting.Validating[response.SessionId] = (asked.Client, asked.Queries - 1);
            return;
        }

        Waiting.Validating.Remove(response.SessionId);
        if (!asked.Client.Link.AwaitsSession)
            return;

        // Admit the client only after all commits so far are applied here, because they may include the session's createSession.
        if (response.IsValid)
            Waiting.Validated.Enqueue((context.Peer.LastCommitted, asked.Client));
        else
            Reject(asked.Client.Link, response.SessionId);
    }

    /// <summary>Reports the sessions of waiting handshakes to the leader as active, because their clients cannot ping yet.</summary>
    public void KeepAlive()
    {
        if (Waiting.IsEmpty)
            return;

        foreach (Reconnect client in Waiting.LearnersClients().Where(static client => client.Link.AwaitsSession))
            sessions.ReportToLeader(new SessionTouch(client.Session, client.Timeout));
    }

    public void AdmitReady()
    {
        AdmitReturning();
        while (Waiting.ReturningLocal.TryPeek(out (long Until, ClientLink Link) next) && next.Until <= context.InFlight.Forwarded.Settled)
        {
            Waiting.ReturningLocal.Dequeue();
            if (next.Link.AwaitsSession)
                Admit(next.Link, next.Link.Session!);
        }

        while (Waiting.Validated.TryPeek(out (Zxid Until, Reconnect Client) next) && next.Until <= applied.LastProcessed)
        {
            Waiting.Validated.Dequeue();
            if (next.Client.Link.AwaitsSession)
                AdmitValidated(next.Client);
        }
    }

    /// <summary>Answers the handshakes that waited in <see cref="AdmitAfter"/>.</summary>
    public void AdmitReturning()
    {
        while (Waiting.Returning.TryPeek(out ClientLink? link, out Zxid until) && until <= applied.LastProcessed)
        {
            Waiting.Returning.Dequeue();
            if (!link.AwaitsSession)
                continue;

            if (link.Session!.IsClosing)
                Reject(link, link.SessionId);
            else
                Admit(link, link.Session);
        }
    }

    private void AdmitValidated(Reconnect client)
    {
        if (!applied.TryGetLiveSession(client.Session, out Session? session))
        {
            Reject(client.Link, client.Session);
            return;
        }

        // Close any other connection of this session. If this member was the leader before, the session may already use this connection.
        if (connections.TryGet(session.Id, out ClientLink? other) && !ReferenceEquals(other, client.Link))
            connections.Close(other, CloseReason.SessionMovedHere);
        context.Statistics.Reattached++;
        session.NegotiatedMilliseconds = client.Timeout;
        context.Trace(TraceKind.SessionReattached, session.Id, Invariant($"timeout {client.Timeout} ms"));
        Admit(client.Link, session);
    }

    private void Respond(ClientLink link, int timeout, long id, byte[] password) =>
        replies.SendConnectResponse(link, new ConnectResponse(0, timeout, id, password, link.KnowsReadOnly ? serving.IsReadOnly : null));
}
