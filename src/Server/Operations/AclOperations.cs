using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Replaces the ACL of a znode.</summary>
internal sealed class SetAclOperation() : WriteOperation(OpCode.SetAcl)
{
    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller)
    {
        SetAclRequest set = request.Read<SetAclRequest>();
        if (ZnodePath.Violation(set.Path) is not null)
            return new ErrorTransaction(ErrorCode.BadArguments);
        if (AccessControl.Normalize(set.Acl, caller.Identities, pending.Budget) is not { } acl)
            return new ErrorTransaction(ErrorCode.InvalidAcl);

        ZnodeView znode = pending.Find(set.Path);
        if (!znode.Exists)
            return new ErrorTransaction(ErrorCode.NoNode);
        if (!pending.Allows(set.Path, znode, Permissions.Admin, caller))
            return new ErrorTransaction(ErrorCode.NoAuth);
        if (!RevocationList.AllowsChange(set.Path, caller.Identities))
            return new ErrorTransaction(ErrorCode.NoAuth);

        int current = znode.Stat.Aversion;
        if (set.Version != -1 && set.Version != current)
            return new ErrorTransaction(ErrorCode.BadVersion);
        if (pending.Budget.TakeChange(set.Path) is not ErrorCode.Ok and var tooLong)
            return new ErrorTransaction(tooLong);
        if (!pending.Growth.TrySetAcl(acl, isExempt: AdministrativeWrites.IsSuperuser(caller)))
            return new ErrorTransaction(GrowthGuard.RejectionCode);

        int next = unchecked(current + 1);
        pending.SetAcl(znode, acl, next);
        return new SetAclTransaction(set.Path, acl, next);
    }

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state)
    {
        var set = (SetAclTransaction)record;
        return state.Tree.SetAcl(set.Path, set.Acl, set.Version) is { } znode
            ? new OperationResult(ErrorCode.Ok, null, znode.ToWireStat())
            : new OperationResult(ErrorCode.NoNode);
    }

    /// <inheritdoc/>
    public override void WriteReply(in OperationResult result, CommittedState state, ref JuteWriter reply) => result.Stat.Write(ref reply);
}

/// <summary>Reads the stored ACL of a znode. Only callers with the ADMIN permission see password hashes.</summary>
internal sealed class GetAclOperation() : ReadOperation(OpCode.GetAcl)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        GetAclRequest get = request.Read<GetAclRequest>();
        if (state.Tree.Find(get.Path) is not { } znode)
            return ErrorCode.NoNode;

        Acl[] governing = state.GoverningAcl(znode);
        if (!AccessControl.Allows(governing, Permissions.Read | Permissions.Admin, caller.Identities))
            return ErrorCode.NoAuth;

        Acl[] stored = state.Tree.Acls.Get(znode.AclId);
        reply.WriteAcls(AccessControl.Allows(governing, Permissions.Admin, caller.Identities) ? stored : AccessControl.Mask(stored));
        znode.ToWireStat().Write(ref reply);
        return ErrorCode.Ok;
    }
}
