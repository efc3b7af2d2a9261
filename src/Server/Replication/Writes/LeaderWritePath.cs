using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>Validates and proposes the writes of a leader's or standalone server's own clients.</summary>
internal sealed class LeaderWritePath(
    ReplicaContext context, AppliedState applied, Proposer proposer, SessionTracker sessions, SessionOwners owners)
{
    public void OpenSession(ClientLink? link, long id, int timeout)
    {
        owners.OpeningProposed(id, context.OwnSid);
        proposer.Begin();
        var write = new ClientWrite(id, 0, OperationTable.ForTransaction(OpCode.CreateSession), link, context.Now);
        proposer.Propose(new CreateSessionTransaction(timeout), write);
    }

    /// <summary>Proposes a write. A write that fails validation becomes an error transaction.</summary>
    /// <param name="reader">A reader that is positioned at the request body.</param>
    /// <param name="isInFlight">
    /// Whether the client's queue already counts the write as in flight, so that it must get a transaction.
    /// </param>
    /// <returns>False if the write is malformed and takes no zxid.</returns>
    public bool TryPropose(in ClientWrite write, ref JuteReader reader, bool isInFlight)
    {
        ClientLink link = write.Link!;
        PendingChanges pending = proposer.Begin();
        ErrorCode error = write.Rejection;
        if (error == ErrorCode.Ok)
            error = owners.Check(write.Session, context.OwnSid, SessionOwners.AsOf(link, applied), write.Operation);

        TransactionRecord record;
        try
        {
            record = error == ErrorCode.Ok ? write.Operation.Prepare(ref reader, pending, link) : new ErrorTransaction(error);
        }
        catch (JuteFormatException malformed)
        {
            // A malformed write normally takes no zxid. A null path does, because Apache detects it only after assigning the zxid.
            if (!isInFlight && !write.Operation.ConsumesZxidWhenMalformed && malformed.Error != JuteError.NullText)
                return false;
            record = new ErrorTransaction(ErrorCode.MarshallingError);
        }

        if (record is CloseSessionTransaction)
            sessions.MarkClosing(link.Session!);
        proposer.Propose(record, write);
        return true;
    }
}
