using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// Starts the writes of this server's clients: a leader proposes them, and a learner forwards them. A local session is first upgraded to a
/// global one if the write creates an ephemeral znode.
/// </summary>
internal sealed class WriteRouter(
    ReplicaContext context, ServingState serving, LocalSessionTracker local, LeaderWritePath leader, LearnerWritePath learner)
{
    /// <summary>Starts the transaction that opens a global session. The link is null when a local session is upgraded.</summary>
    public void OpenSession(ClientLink? link, long id, int timeout)
    {
        if (serving.IsLeading)
        {
            leader.OpenSession(link, id, timeout);
            return;
        }

        Span<byte> record = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(record, timeout);
        learner.Forward(new ClientWrite(id, 0, OperationTable.ForTransaction(OpCode.CreateSession), link, context.Now), record);
    }

    /// <summary>Proposes or forwards a write. Returns false if it takes no zxid, because it is malformed or too large to forward.</summary>
    public bool TryStart(ClientLink link, RequestHeader header, WriteOperation operation, ref JuteReader reader, ReadOnlySpan<byte> frame)
    {
        Session session = link.Session!;
        operation = QueueEntryOperation.Choose(operation, frame);
        var write = new ClientWrite(session.Id, header.Xid, operation, link, context.Now) { Audit = context.Audit(link, header.Type, frame) };
        if (serving.IsLeading)
            return leader.TryPropose(write, ref reader, isInFlight: false);

        if (IsTooLargeToForward(frame))
            return false;
        if (session.IsLocal)
            write = write with { Rejection = Upgrade(session, header.Type, reader) };
        learner.Forward(write, frame[RequestHeader.Size..]);
        return true;
    }

    /// <summary>Whether a request is so large that an Apache leader would disconnect this member on receiving it.</summary>
    public bool IsTooLargeToForward(ReadOnlySpan<byte> frame) =>
        !context.IsStandalone && !context.Ensemble.SizeLimit.MayForward(frame.Length);

    /// <summary>Retries a write that the previous leader never proposed. This member may be the new leader.</summary>
    public void Restart(in ClientWrite write, byte[] record)
    {
        JuteReader reader = context.ReaderOf(record);
        if (!serving.IsLeading)
            learner.Forward(write, record);
        else if (write.Operation is CreateSessionOperation)
            leader.OpenSession(write.Link, write.Session, reader.ReadInt32());
        else
            leader.TryPropose(write, ref reader, isInFlight: true);
    }

    /// <summary>Leader: upgrades a local session to a global one if the write creates an ephemeral znode.</summary>
    /// <returns>True if the upgrade took the last zxid of the epoch, so that the write has to wait for the next epoch.</returns>
    public bool UpgradeEndsEpoch(ClientLink link, OpCode type, in JuteReader request)
    {
        if (!serving.IsLeading || link.Session is not { IsLocal: true } session)
            return false;

        Upgrade(session, type, request);
        return !serving.CanAcceptWrites;
    }

    /// <summary>Upgrades a local session to a global one if the request creates an ephemeral znode and upgrades are enabled.</summary>
    /// <returns>The error for the client if the leader rejects the write, or Ok to pass on the leader's own error.</returns>
    private ErrorCode Upgrade(Session session, OpCode type, in JuteReader request)
    {
        if (session.IsUpgrading || !CreateOperation.IsEphemeralRequest(type, request))
            return ErrorCode.Ok;
        if (!context.Options.UpgradesLocalSessions)
            return type == OpCode.Multi ? ErrorCode.Ok : ErrorCode.EphemeralOnLocalSession;

        local.BeginUpgrade(session);
        OpenSession(null, session.Id, session.TimeoutMilliseconds);
        return ErrorCode.Ok;
    }
}
