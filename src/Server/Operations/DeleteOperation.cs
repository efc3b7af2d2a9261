using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Handles delete requests and the server's own deletion of empty containers and expired TTL znodes. A client's deleteContainer request is
/// rejected, whereas Apache executes it without checking permissions.
/// </summary>
internal sealed class DeleteOperation(OpCode code)
    : WriteOperation(code, code == OpCode.DeleteContainer ? SupportLevel.Refused : SupportLevel.Served)
{
    /// <inheritdoc/>
    public override TransactionRecord Prepare(ref JuteReader request, PendingChanges pending, ICaller caller)
    {
        DeleteRequest delete = request.Read<DeleteRequest>();
        return Prepare(delete.Path, delete.Version, pending, caller);
    }

    public static TransactionRecord Prepare(string path, int version, PendingChanges pending, ICaller caller)
    {
        if (!IsDeletable(path))
            return new ErrorTransaction(ErrorCode.BadArguments);

        ReadOnlySpan<char> parentPath = path.AsSpan(0, path.LastIndexOf('/'));
        ZnodeView parent = pending.Find(parentPath);
        if (!parent.Exists)
            return new ErrorTransaction(ErrorCode.NoNode);
        if (!pending.Allows(parentPath, parent, Permissions.Delete, caller))
            return new ErrorTransaction(ErrorCode.NoAuth);
        if (!RevocationList.AllowsChange(path, caller.Identities))
            return new ErrorTransaction(ErrorCode.NoAuth);

        ZnodeView znode = pending.Find(path);
        if (!znode.Exists)
            return new ErrorTransaction(ErrorCode.NoNode);
        if (version != -1 && version != znode.Stat.Version)
            return new ErrorTransaction(ErrorCode.BadVersion);
        if (znode.ChildCount > 0)
            return new ErrorTransaction(ErrorCode.NotEmpty);
        if (pending.Budget.TakeChange(path) is not ErrorCode.Ok and var tooLong)
            return new ErrorTransaction(tooLong);

        pending.Delete(path);
        return new DeleteTransaction(OpCode.Delete, path);
    }

    /// <summary>
    /// Whether a childless container or TTL znode should be deleted now. The periodic scan calls this to select a znode. It is called again
    /// when the deletion is proposed, because a client may have replaced the znode with a persistent one or a new container in between.
    /// </summary>
    /// <param name="now">The wall clock, in milliseconds.</param>
    /// <param name="maxNeverUsed">How long a container that never had a child is kept, in milliseconds; 0 for no limit.</param>
    public static bool IsDue(in PersistedStat stat, long now, long maxNeverUsed)
    {
        long age = now - stat.Mtime;
        if (ZnodeOwner.IsTimeToLive(stat.EphemeralOwner))
            return ZnodeOwner.TimeToLiveOf(stat.EphemeralOwner) is > 0 and var limit && age > limit;
        return stat.EphemeralOwner == ZnodeOwner.Container && (stat.Cversion > 0 || (maxNeverUsed > 0 && age > maxNeverUsed));
    }

    /// <summary>Validates the server's own deletion of a container or TTL znode, which a client may have changed in the meantime.</summary>
    public static TransactionRecord PrepareReaping(string path, PendingChanges pending, long maxNeverUsed)
    {
        if (!IsDeletable(path))
            return new ErrorTransaction(ErrorCode.BadArguments);

        ZnodeView znode = pending.Find(path);
        if (!znode.Exists)
            return new ErrorTransaction(ErrorCode.NoNode);
        if (znode.ChildCount > 0)
            return new ErrorTransaction(ErrorCode.NotEmpty);
        if (!IsDue(znode.Stat, pending.Time, maxNeverUsed))
            return new ErrorTransaction(ErrorCode.BadVersion);

        pending.Delete(path);
        return new DeleteTransaction(OpCode.DeleteContainer, path);
    }

    /// <summary>Deletes a committed znode and notifies its watchers.</summary>
    public static bool Remove(string path, Zxid zxid, CommittedState state)
    {
        // Read the ACL before the delete, because the ACL table drops an ACL when its last znode is deleted.
        Acl[] acl = AclTable.OpenList;
        int length = 0;
        if (state.Tree.Find(path) is { } znode)
        {
            acl = state.GoverningAcl(znode);
            length = znode.Data.Length;
        }

        if (!state.Tree.Delete(path, zxid, out Znode parent))
            return false;

        state.Quotas.Deleted(path, length, parent);
        if (state.Watches is { Count: > 0 } watches)
        {
            watches.Deleted(path, acl, parent.ClientPath, state.GoverningAcl(parent), zxid.Value);
        }

        return true;
    }

    /// <inheritdoc/>
    public override OperationResult Apply(in TransactionHeader header, TransactionRecord record, CommittedState state) =>
        new(Remove(((DeleteTransaction)record).Path, header.Zxid, state) ? ErrorCode.Ok : ErrorCode.NoNode);

    private static bool IsDeletable(string path) =>
        path.Contains('/', StringComparison.Ordinal)
        && !path.Contains('\0', StringComparison.Ordinal)
        && path is not ("/" or "/zookeeper" or "/zookeeper/quota" or "/zookeeper/config");
}
