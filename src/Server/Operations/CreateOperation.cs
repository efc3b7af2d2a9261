using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Handles the four create requests: create, create2 (returns the stat), createContainer and createTTL.</summary>
internal class CreateOperation(OpCode code) : WriteOperation(code)
{
    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller)
    {
        if (Code != OpCode.CreateTtl)
        {
            CreateRequest create = request.Read<CreateRequest>();
            return Prepare(Code, new(Code, create.Path, create.Data, create.Acl, create.Mode), pending, caller);
        }

        CreateTtlRequest ttl = request.Read<CreateTtlRequest>();
        return Prepare(Code, new(Code, ttl.Path, ttl.Data, ttl.Acl, ttl.Mode, TimeToLive: ttl.TimeToLive), pending, caller);
    }

    /// <summary>Validates a create, alone or in a multi. Checks run in Apache's order, so both servers return the same error.</summary>
    public static TransactionRecord Prepare(OpCode type, in MultiOperation request, PendingChanges pending, ICaller caller)
    {
        CreateMode mode = request.Mode;
        if (!IsKnown(mode))
            return new ErrorTransaction(ErrorCode.BadArguments);
        if (HasTimeToLive(mode) && !pending.Rules.ExtendedTypes)
            return new ErrorTransaction(ErrorCode.Unimplemented);
        if (!IsTimeToLiveValid(type, request))
            return new ErrorTransaction(ErrorCode.BadArguments);
        if (IsEphemeral(type, mode) && caller.OwnershipError is not ErrorCode.Ok and var rejection)
            return new ErrorTransaction(rejection);

        string path = request.Path;
        int slash = path.LastIndexOf('/');
        if (slash < 0 || path.Contains('\0', StringComparison.Ordinal))
            return new ErrorTransaction(ErrorCode.BadArguments);
        if (AccessControl.Normalize(request.Acl, caller.Identities, pending.Budget) is not { } acl)
            return new ErrorTransaction(ErrorCode.InvalidAcl);

        ZnodeView parent = pending.Find(path.AsSpan(0, slash));
        if (!parent.Exists)
            return new ErrorTransaction(ErrorCode.NoNode);
        if (!pending.Allows(path.AsSpan(0, slash), parent, Permissions.Create, caller))
            return new ErrorTransaction(ErrorCode.NoAuth);
        if (!RevocationList.AllowsChange(path, caller.Identities))
            return new ErrorTransaction(ErrorCode.NoAuth);

        int cversion = parent.Stat.Cversion;
        if (IsSequential(mode))
        {
            if (!pending.Sequences.HasNumber(parent))
                return new ErrorTransaction(ErrorCode.NodeExists);
            path += cversion.ToString("D10", CultureInfo.InvariantCulture);
        }

        if (ZnodePath.Violation(path) is not null)
            return new ErrorTransaction(ErrorCode.BadArguments);

        if (RevocationList.Covers(path) && !RevocationList.IsValid(path, type, mode))
            return new ErrorTransaction(ErrorCode.BadArguments);
        if (pending.Find(path).Exists)
            return new ErrorTransaction(ErrorCode.NodeExists);
        if (ZnodeOwner.IsSession(parent.Stat.EphemeralOwner))
            return new ErrorTransaction(ErrorCode.NoChildrenForEphemerals);
        if (IsEphemeral(type, mode) && !pending.CanOwnEphemeral(caller.SessionId, path))
            return new ErrorTransaction(ErrorCode.BadArguments);

        // A client must not be able to prevent its own revocation by setting a quota or by filling the tree.
        bool isExempt = AdministrativeWrites.IsExempt(path, caller);
        int length = request.Data?.Length ?? 0;
        bool isTemporary = (type == OpCode.CreateContainer && length == 0) || IsEphemeral(type, mode);
        if (!isExempt && !pending.Quotas.AllowsCreate(path, length, isTemporary ? (type == OpCode.CreateContainer, acl) : null, caller))
            return new ErrorTransaction(ErrorCode.QuotaExceeded);
        if (pending.Budget.TakeChange(path, request.Data) is not ErrorCode.Ok and var tooLong)
            return new ErrorTransaction(tooLong);

        bool mayUseReserve = isTemporary || AdministrativeWrites.IsQuota(path, length);
        if (!pending.Growth.TryCreate(path, length, acl, mayUseReserve ? caller.SessionId : null, isExempt))
            return new ErrorTransaction(GrowthGuard.RejectionCode);

        return Plan(type, path, acl, unchecked(cversion + 1), request, pending, caller);
    }

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state)
    {
        var create = (CreateTransaction)record;
        long owner = OwnerOf(create.Type, create.TimeToLive, create.Ephemeral ? header.SessionId : ZnodeOwner.None);
        ErrorCode error = state.Tree.Create(
            create.Path, create.Data, create.Acl, owner, create.ParentCversion, header.Zxid, header.Time, out Znode znode);
        if (error == ErrorCode.NodeExists && create.Type == OpCode.Create)
            state.Tree.RaiseParent(create.Path, create.ParentCversion, header.Zxid);
        if (error != ErrorCode.Ok)
            return new OperationResult(error);

        state.Quotas.Created(create.Path, create.Data?.Length ?? 0);
        if (state.Watches is { Count: > 0 } watches)
        {
            Znode parent = znode.Parent!.Value;
            watches.Created(create.Path, state.GoverningAcl(znode), parent.ClientPath, state.GoverningAcl(parent), header.Zxid.Value);
        }

        return new OperationResult(ErrorCode.Ok, create.Path, znode.ToWireStat());
    }

    /// <inheritdoc/>
    public override void WriteReply(in OperationResult result, CommittedState state, ref JuteWriter reply)
    {
        reply.WriteString(result.Path);
        if (Code != OpCode.Create)
            result.Stat.Write(ref reply);
    }

    public static bool IsKnown(CreateMode mode) => mode is >= CreateMode.Persistent and <= CreateMode.PersistentSequentialWithTtl;

    public static bool HasTimeToLive(CreateMode mode) => mode is CreateMode.PersistentWithTtl or CreateMode.PersistentSequentialWithTtl;

    /// <summary>Whether a request creates an ephemeral znode. False if it is malformed: that error is reported elsewhere.</summary>
    public static bool IsEphemeralRequest(OpCode type, JuteReader request)
    {
        try
        {
            return type switch
            {
                OpCode.Create or OpCode.Create2 => IsEphemeral(type, request.Read<CreateRequest>().Mode),
                OpCode.Multi => request.Read<MultiRequest>().Operations.Any(static part =>
                    part.Type is OpCode.Create or OpCode.Create2 && IsEphemeral(part.Type, part.Mode)),
                _ => false,
            };
        }
        catch (JuteFormatException)
        {
            return false;
        }
    }

    private static bool IsSequential(CreateMode mode) =>
        mode is CreateMode.PersistentSequential or CreateMode.EphemeralSequential or CreateMode.PersistentSequentialWithTtl;

    /// <summary>
    /// Whether the request has a TTL if and only if its mode needs one. A mismatch must never reach the log: Apache accepts a createTTL
    /// request with a non-TTL mode and no TTL, and then fails to replay it at every start.
    /// </summary>
    private static bool IsTimeToLiveValid(OpCode type, in MultiOperation request) => type == OpCode.CreateTtl
        ? HasTimeToLive(request.Mode) && request.TimeToLive is > 0 and <= ZnodeOwner.MaxTimeToLive
        : !HasTimeToLive(request.Mode);

    private static bool IsEphemeral(OpCode type, CreateMode mode) =>
        type != OpCode.CreateContainer && mode is (CreateMode.Ephemeral or CreateMode.EphemeralSequential);

    private static CreateTransaction Plan(
        OpCode type, string path, Acl[] acl, int parentCversion, in MultiOperation request, PendingChanges pending, ICaller caller)
    {
        bool ephemeral = IsEphemeral(type, request.Mode);
        long time = type == OpCode.CreateTtl ? request.TimeToLive : 0;
        pending.Create(path, request.Data, acl, OwnerOf(type, time, ephemeral ? caller.SessionId : ZnodeOwner.None), parentCversion);
        return new CreateTransaction(type, path, request.Data, acl, ephemeral, parentCversion, time);
    }

    private static long OwnerOf(OpCode type, long timeToLive, long session) => type switch
    {
        OpCode.CreateContainer => ZnodeOwner.Container,
        OpCode.CreateTtl => ZnodeOwner.WithTimeToLive(timeToLive),
        _ => session,
    };
}
