using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// The leader's record of the server to which each session is connected. A late request from a client's old connection must not be applied
/// after the client's newer requests.
/// </summary>
/// <remarks>
/// Connections outlive their leader, and the next leader starts without this record. So a move is logged before the client is admitted at
/// its new server. Each forwarded request carries the last zxid that its server had applied, or <see cref="Left"/> once that server has
/// applied the move. A server that serves under a later leader has applied all earlier moves.
/// </remarks>
internal sealed class SessionOwners(ReplicaContext context, AppliedState applied, Proposer proposer, LocalSessionTracker local)
{
    /// <summary>The xid of a move transaction, which no request uses. Apache servers see the transaction as a failed request.</summary>
    public const int MoveXid = WellKnownXid.Notification;

    /// <summary>Sent instead of the last applied zxid once the session has moved. Not 0, which means an empty log.</summary>
    public static readonly Zxid Left = new(long.MinValue);

    private Dictionary<long, (long Sid, Zxid MovedAt)> Openings => context.InFlight.Openings;

    /// <summary>Returns the zxid that accompanies a connection's requests.</summary>
    public static Zxid AsOf(ClientLink link, AppliedState state) => link.HasMoved ? Left : state.LastProcessed;

    public bool IsGlobal(long id) => applied.State.Sessions.TryGet(id, out _) || Openings.ContainsKey(id);

    public void OpeningProposed(long id, long sid) => Openings[id] = (sid, Zxid.Zero);

    public void OpeningApplied(long id)
    {
        if (Openings.Remove(id, out (long Sid, Zxid MovedAt) owner) && applied.State.Sessions.TryGet(id, out Session? session))
            (session.Owner, session.MovedAt) = owner;
    }

    /// <summary>Records that a session's client has reconnected to server <paramref name="sid"/>.</summary>
    /// <returns>The transaction that must be applied before the client is admitted.</returns>
    public Zxid Move(long id, long sid)
    {
        if (applied.TryGetLiveSession(id, out Session? session))
        {
            (session.Owner, session.MovedAt) = Move(id, sid, (session.Owner, session.MovedAt));
            return session.MovedAt;
        }

        // The followers have committed the opening, but the leader's own disk is behind.
        if (Openings.TryGetValue(id, out (long Sid, Zxid MovedAt) owner))
            return (Openings[id] = Move(id, sid, owner)).MovedAt;
        return context.Peer.LastProposed;
    }

    /// <summary>Checks that a session may write through a server.</summary>
    /// <param name="sid">The server that received the write.</param>
    /// <param name="asOf">The zxid that accompanied the write; see <see cref="AsOf"/>.</param>
    /// <returns>The error for the write; <see cref="ErrorCode.Ok"/> if it may proceed.</returns>
    public ErrorCode Check(long id, long sid, Zxid asOf, WriteOperation operation)
    {
        if (operation is CreateSessionOperation or CloseSessionOperation)
            return ErrorCode.Ok;
        if (!applied.State.Sessions.TryGet(id, out Session? session))
        {
            if (Openings.TryGetValue(id, out (long Sid, Zxid MovedAt) owner))
                return CheckMove(asOf, sid, owner);
            return local.MayBeLocalTo(id, sid) ? ErrorCode.Ok : ErrorCode.SessionExpired;
        }

        if (session.IsClosing)
            return ErrorCode.SessionExpired;

        // A new leader learns the owner from the session's first write.
        if (session.Owner == Session.NoOwner)
            session.Owner = sid;
        return CheckMove(asOf, sid, (session.Owner, session.MovedAt));
    }

    /// <summary>Apache servers send no zxid with a request, so only the sender can be checked for them.</summary>
    private static ErrorCode CheckMove(Zxid asOf, long sid, in (long Sid, Zxid MovedAt) owner)
    {
        bool isLate = asOf == QuorumPacketWriter.NoZxid ? sid != owner.Sid : asOf == Left || asOf < owner.MovedAt;
        return isLate ? ErrorCode.SessionMoved : ErrorCode.Ok;
    }

    /// <summary>
    /// Reuses a move to the same server that is still in flight. It has admitted no connection yet, so no request can be late. With one
    /// entry per attempt, a client whose connect timeout is shorter than an fsync would never be admitted.
    /// </summary>
    private (long Sid, Zxid MovedAt) Move(long id, long sid, in (long Sid, Zxid MovedAt) owner)
    {
        if (owner.Sid == sid && owner.MovedAt > applied.LastProcessed)
            return owner;

        proposer.Begin();
        return (sid, proposer.Propose(new ErrorTransaction(ErrorCode.SessionMoved), id, MoveXid));
    }
}
