using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Applies writes and checks atomically under one zxid. Each operation is validated against the effects of earlier ones.</summary>
internal sealed class MultiWriteOperation() : WriteOperation(OpCode.Multi)
{
    /// <inheritdoc/>
    public override bool ConsumesZxidWhenMalformed => true;

    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller) =>
        Prepare(Decode(ref request), pending, caller);

    public static MultiTransaction Prepare(IReadOnlyList<MultiOperation> operations, PendingChanges pending, ICaller caller)
    {
        var records = new TransactionRecord[operations.Count];
        bool failed = false;
        int firstGrowing = -1;
        pending.Budget.TakeParts(records.Length);
        pending.BeginMulti();
        for (int i = 0; i < records.Length; i++)
        {
            pending.Quotas.Balance.Operation = i;
            records[i] = failed ? new ErrorTransaction(ErrorCode.RuntimeInconsistency) : PrepareOne(operations[i], pending, caller);
            if (!failed && records[i] is ErrorTransaction)
            {
                failed = true;
                pending.RollBackMulti();
            }

            if (firstGrowing < 0 && pending.Growth.RequestBytes > 0)
                firstGrowing = i;
        }

        int aboveQuota = pending.Quotas.Balance.End(failed);
        if (!failed && aboveQuota < 0 && pending.Growth.TryKeepMulti())
        {
            pending.KeepMulti();
            return new MultiTransaction(records);
        }

        if (!failed)
            pending.RollBackMulti();
        if (aboveQuota >= 0)
            Reject(records, aboveQuota, ErrorCode.QuotaExceeded);
        else if (!failed)
            Reject(records, firstGrowing, GrowthGuard.RejectionCode);
        return new MultiTransaction(records);
    }

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state)
    {
        var multi = (MultiTransaction)record;
        state.MultiResults.Clear();
        bool failureSeen = false;
        state.Quotas.BeginMulti();
        foreach (TransactionRecord part in multi.Records)
        {
            if (multi.Failed)
            {
                state.MultiResults.Add(FailedResult(part, ref failureSeen));
                continue;
            }

            OperationResult result = OperationTable.ForTransaction(part.Type).Apply(header, part, state);
            OpCode type = part.Type is OpCode.CreateContainer or OpCode.CreateTtl ? OpCode.Create2 : part.Type;
            state.MultiResults.Add(new MultiResult(type, ErrorCode.Ok, result.Path, result.Stat));
        }

        state.Quotas.EndMulti();
        return new OperationResult(ErrorCode.Ok);
    }

    /// <inheritdoc/>
    public override void WriteReply(in OperationResult result, CommittedState state, ref JuteWriter reply) =>
        new MultiResponse(state.MultiResults).Write(ref reply);

    private static void Reject(TransactionRecord[] records, int index, ErrorCode code)
    {
        for (int i = index; i < records.Length; i++)
            records[i] = new ErrorTransaction(i == index ? code : ErrorCode.RuntimeInconsistency);
    }

    private static IReadOnlyList<MultiOperation> Decode(ref JuteReader request)
    {
        IReadOnlyList<MultiOperation> operations = request.Read<MultiRequest>().Operations;
        for (int i = 0; i < operations.Count; i++)
        {
            if (!IsPossible(operations[i]))
                throw new JuteFormatException(JuteError.InvalidValue, 0, Invariant($"Operation {i} cannot be part of a multi."));
        }

        return operations;
    }

    /// <summary>Whether Apache would decode the operation without an error. A decoding error fails the whole multi request.</summary>
    private static bool IsPossible(in MultiOperation operation) => operation.Type switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer => CreateOperation.IsKnown(operation.Mode)
            && !CreateOperation.HasTimeToLive(operation.Mode)
            && operation.Acl is not null,
        _ => !MultiRequest.IsRead(operation.Type),
    };

    private static TransactionRecord PrepareOne(in MultiOperation operation, PendingChanges pending, ICaller caller) => operation.Type switch
    {
        OpCode.Delete => DeleteOperation.Prepare(operation.Path, operation.Version, pending, caller),
        OpCode.SetData => SetDataOperation.Prepare(operation.Path, operation.Data, operation.Version, pending, caller),
        OpCode.Check => CheckOperation.Prepare(operation.Path, operation.Version, pending, caller),
        _ => CreateOperation.Prepare(EffectiveType(operation), operation, pending, caller),
    };

    /// <summary>
    /// Returns the opcode to use for a create in a multi. A TTL or container mode overrides the opcode that the client sent, and a
    /// createTTL with any other mode becomes a plain create.
    /// </summary>
    private static OpCode EffectiveType(in MultiOperation create) => create.Mode switch
    {
        CreateMode.PersistentWithTtl or CreateMode.PersistentSequentialWithTtl => OpCode.CreateTtl,
        CreateMode.Container => OpCode.CreateContainer,
        _ when create.Type == OpCode.CreateTtl => OpCode.Create,
        _ => create.Type,
    };

    private static MultiResult FailedResult(TransactionRecord part, ref bool failureSeen)
    {
        ErrorCode code = part is ErrorTransaction error ? error.Code : ErrorCode.Ok;
        if (failureSeen)
            code = ErrorCode.RuntimeInconsistency;
        failureSeen |= code != ErrorCode.Ok;
        return new MultiResult(OpCode.Error, code);
    }
}

/// <summary>Checks the version of a znode. It is valid only inside a multi.</summary>
internal sealed class CheckOperation() : WriteOperation(OpCode.Check, SupportLevel.Unknown)
{
    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller)
    {
        CheckVersionRequest check = request.Read<CheckVersionRequest>();
        return Prepare(check.Path, check.Version, pending, caller);
    }

    public static TransactionRecord Prepare(string path, int version, PendingChanges pending, ICaller caller)
    {
        if (ZnodePath.Violation(path) is not null)
            return new ErrorTransaction(ErrorCode.BadArguments);

        ZnodeView znode = pending.Find(path);
        if (!znode.Exists)
            return new ErrorTransaction(ErrorCode.NoNode);
        if (!pending.Allows(path, znode, Permissions.Read, caller))
            return new ErrorTransaction(ErrorCode.NoAuth);

        int current = znode.Stat.Version;
        if (version != -1 && version != current)
            return new ErrorTransaction(ErrorCode.BadVersion);
        if (pending.Budget.TakeChange(path) is not ErrorCode.Ok and var tooLong)
            return new ErrorTransaction(tooLong);
        return new CheckTransaction(path, unchecked(current + 1));
    }

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state) => new(ErrorCode.Ok);
}

/// <summary>Runs several reads against the same state. Each succeeds or fails independently, and none sets a watch.</summary>
internal sealed class MultiReadOperation() : ReadOperation(OpCode.MultiRead)
{
    /// <summary>The size limit for one reply, in bytes. Without it, a small request could read a large znode thousands of times.</summary>
    public const int MaxReply = 64 << 20;

    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        IReadOnlyList<MultiOperation> operations = request.Read<MultiRequest>().Operations;
        if (operations.Count > 0 && !MultiRequest.IsRead(operations[0].Type))
            return ErrorCode.MarshallingError;

        long space = Math.Min(MaxReply, caller.MaxReplyBytes);
        bool omitsValues = operations is [{ Type: OpCode.GetData, Path: StatOnlyReads.OptInPath }, ..];
        if (omitsValues)
        {
            new MultiHeader(OpCode.GetData, Done: false, Error: 0).Write(ref reply);
            new GetDataResponse([], default).Write(ref reply);
        }

        for (int i = omitsValues ? 1 : 0; i < operations.Count; i++)
        {
            space -= ExecuteOne(operations[i], state, caller, space, omitsValues, ref reply);
            if (space < 0)
                return ErrorCode.BadArguments;
        }

        MultiHeader.End.Write(ref reply);
        return ErrorCode.Ok;
    }

    /// <summary>Runs one read, and returns the approximate size of its result, which exceeds <c>space</c> if it does not fit.</summary>
    private static long ExecuteOne(in MultiOperation operation, CommittedState state, ICaller caller, long space, bool omitsValue, ref JuteWriter reply)
    {
        ErrorCode error = GetDataOperation.Find(operation.Path, state, caller, out Znode znode);
        if (error != ErrorCode.Ok)
        {
            new MultiHeader(OpCode.Error, Done: false, (int)error).Write(ref reply);
            new ErrorResponse(error).Write(ref reply);
            return MultiHeader.Size;
        }

        new MultiHeader(operation.Type, Done: false, Error: 0).Write(ref reply);
        if (operation.Type == OpCode.GetChildren)
            return GetChildrenOperation.WriteNames(znode, space, ref reply);

        ZnodeData data = omitsValue ? default : znode.Data;
        if (data.Length > space)
            return data.Length;

        data.Write(ref reply);
        znode.ToWireStat().Write(ref reply);
        return ZnodeStat.Size + data.Length;
    }
}
