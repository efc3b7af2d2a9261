using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// The audit data of a write in flight. The data is taken from the request, because a transaction lacks the create mode, and a failed one
/// lacks the path. This object does not depend on the connection, so a client cannot avoid the audit log by disconnecting.
/// </summary>
internal sealed class AuditedWrite
{
    private readonly AuditRecord _request;
    private readonly CreateMode[] _partModes;

    private AuditedWrite(AuditRecord request, CreateMode[] partModes) => (_request, _partModes) = (request, partModes);

    /// <summary>Captures a request's audit data, or returns null if its type is not audited.</summary>
    public static AuditedWrite? Describe(ClientLink link, OpCode type, JuteReader record)
    {
        if (OperationOf(type) is not { } operation)
            return null;

        var request = new AuditRecord(operation, AuditResult.Invoked) { Session = link.SessionId, Identities = link.AuthIds };
        try
        {
            return type == OpCode.Multi
                ? new AuditedWrite(request, [.. record.Read<MultiRequest>().Operations.Select(static part => part.Mode)])
                : new AuditedWrite(WithArguments(request, type, record), []);
        }
        catch (JuteFormatException)
        {
            // A malformed request is audited without its arguments.
            return new AuditedWrite(request, []);
        }
    }

    /// <summary>Audits a write from its request alone, such as a write that was rejected or failed.</summary>
    public void Report(AuditResult result, ReplicaOutbox outbox) => outbox.Audit.Add(_request with { Result = result });

    /// <summary>Audits a write whose transaction was applied.</summary>
    public void Report(TransactionRecord transaction, ErrorCode error, ReplicaOutbox outbox)
    {
        if (error != ErrorCode.Ok || transaction is MultiTransaction { Failed: true })
        {
            Report(AuditResult.Failure, outbox);
        }
        else if (transaction is MultiTransaction multi)
        {
            for (int i = 0; i < multi.Records.Count; i++)
                ReportPart(multi.Records[i], i < _partModes.Length ? _partModes[i] : _request.Mode, outbox);
        }
        else
        {
            // The transaction has the final name of a sequential znode.
            string? path = transaction is CreateTransaction create ? create.Path : _request.Path;
            outbox.Audit.Add(_request with { Result = AuditResult.Success, Path = path });
        }
    }

    private static AuditOperation? OperationOf(OpCode type) => type switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => AuditOperation.Create,
        OpCode.Delete or OpCode.DeleteContainer => AuditOperation.Delete,
        OpCode.SetData => AuditOperation.SetData,
        OpCode.SetAcl => AuditOperation.SetAcl,
        OpCode.Reconfig => AuditOperation.Reconfig,
        OpCode.Multi => AuditOperation.Multi,
        _ => null,
    };

    private static AuditRecord WithArguments(AuditRecord request, OpCode type, JuteReader record)
    {
        switch (request.Operation)
        {
            case AuditOperation.Create:
                // A createTTL request starts with the same fields as a create. A createContainer request ignores the mode.
                CreateRequest create = CreateRequest.Read(ref record);
                return request with { Path = create.Path, Mode = type == OpCode.CreateContainer ? CreateMode.Container : create.Mode };
            case AuditOperation.SetAcl:
                SetAclRequest setAcl = SetAclRequest.Read(ref record);
                return request with { Path = setAcl.Path, Acl = setAcl.Acl };
            case AuditOperation.Reconfig:
                return request with { Path = ReconfigOperation.ConfigPath };
            default:
                return request with { Path = record.ReadString() };
        }
    }

    private void ReportPart(TransactionRecord part, CreateMode? mode, ReplicaOutbox outbox)
    {
        if (OperationOf(part.Type) is not { } operation)
            return;

        outbox.Audit.Add(_request with
        {
            Operation = operation,
            Result = AuditResult.Success,
            Path = SlowRequest.PathOf(part),
            Mode = operation != AuditOperation.Create ? null : part.Type == OpCode.CreateContainer ? CreateMode.Container : mode,
        });
    }
}
