using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// The leader's record of the server to which each session is connected. It prevents a delayed request from a client's old connection from
/// being applied after the client's newer requests.
/// </summary>
/// <remarks>
/// Connections survive a leader change, but this record does not. So the leader logs a "session moved" transaction (a move) before it
/// admits a client at a new server. Each forwarded request carries the last zxid that the forwarding server has applied, and is rejected if
/// that zxid precedes the move. Once the old server has applied the move, it sends <see cref="Left"/> instead, which is always rejected.
/// This also works under a later leader, because a server applies all earlier moves before it serves again.
/// </remarks>
internal sealed class SessionOwners(ReplicaContext context, AppliedState applied, Proposer proposer, LocalSessionTracker local)
{
    /// <summary>The xid that marks a "session moved" transaction. No request uses it. To Apache servers, it is a failed request.</summary>
    public const int MoveXid = WellKnownXid.Notification;

    /// <summary>
    /// The value that a server forwards with a request, in place of its last applied zxid, if the session has moved to another server. It
    /// cannot be 0, because 0 is the last zxid of an empty log.
    /// </summary>
    public static readonly Zxid Left = new(long.MinValue);

    private Dictionary<long, (long Sid, Zxid MovedAt)> Openings => context.InFlight.Openings;

    /// <summary>Returns the zxid to forward with a connection's requests: the last applied zxid, or <see cref="Left"/>.</summary>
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

        // If the leader's disk is slow, a client can reconnect to a session that the followers have created but the leader has not yet.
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

    /// <summary>
    /// Returns <see cref="ErrorCode.SessionMoved"/> for a request from a session's old connection. Apache servers forward no zxid, so their
    /// request is rejected if the sending server is not the session's current server.
    /// </summary>
    private static ErrorCode CheckMove(Zxid asOf, long sid, in (long Sid, Zxid MovedAt) owner)
    {
        bool isLate = asOf == QuorumPacketWriter.NoZxid ? sid != owner.Sid : asOf == Left || asOf < owner.MovedAt;
        return isLate ? ErrorCode.SessionMoved : ErrorCode.Ok;
    }

    /// <summary>
    /// Proposes a "session moved" transaction, or reuses one for the same server that is still in flight and so has admitted no client. If
    /// each reconnect logged a new one, a client whose connect timeout is shorter than an fsync would never be admitted.
    /// </summary>
    private (long Sid, Zxid MovedAt) Move(long id, long sid, in (long Sid, Zxid MovedAt) owner)
    {
        if (owner.Sid == sid && owner.MovedAt > applied.LastProcessed)
            return owner;

        proposer.Begin();
        return (sid, proposer.Propose(new ErrorTransaction(ErrorCode.SessionMoved), id, MoveXid));
    }
}
