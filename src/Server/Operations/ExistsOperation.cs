using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Reads the stat of a znode. Optionally sets a one-shot watch, even if the znode does not exist.</summary>
internal sealed class ExistsOperation() : ReadOperation(OpCode.Exists)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        ReadOnlySpan<byte> path = request.ReadStringSpanNotNull();
        bool watch = request.ReadBoolean();
        if (path.Contains((byte)0))
            return ErrorCode.BadArguments;

        if (state.EmptyStart is { } start && ErasedSessions.TryParse(path, out long sessionId) && start.HasErased(sessionId))
        {
            default(ZnodeStat).Write(ref reply);
            return ErrorCode.Ok;
        }

        if (SiblingListing.IsOptIn(path))
            caller.Watcher.WantsSiblings = true;
        if (Ascii.Equals(path, RejectedWatches.OptInPath))
            caller.Watcher.RecoversWatches = true;
        if (Ascii.Equals(path, MemberHeartbeats.OptInPath))
            caller.Watcher.WantsHeartbeats = true;

        ErrorCode error = GetDataOperation.Find(path, state, caller, out Znode znode);
        if (error == ErrorCode.NoAuth && !watch && IsOpenIdentity(znode, state))
            error = ErrorCode.Ok;
        if (error == ErrorCode.NoAuth)
            return error;

        if (watch && !state.Watches!.AddData(caller.Watcher, PathText.Of(path)))
            return ErrorCode.BadArguments;

        if (error == ErrorCode.Ok)
            znode.ToWireStat().Write(ref reply);
        return error;
    }

    /// <summary>Clients detect a restore from the stat of <c>/zookeeper</c>, so an ACL that it inherits from the root must not hide it.</summary>
    private static bool IsOpenIdentity(Znode znode, CommittedState state) =>
        znode == state.Tree.Find(IdentityZnode.Path) && AclTable.CanInherit(state.Tree.Acls.Get(znode.AclId));
}
