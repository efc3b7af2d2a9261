using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Lists child names in creation order, and optionally sets a one-shot watch. getChildren2 also returns the stat.</summary>
internal sealed class GetChildrenOperation(OpCode code) : ReadOperation(code)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        ReadOnlySpan<byte> path = request.ReadStringSpanNotNull();
        bool watch = request.ReadBoolean();
        ErrorCode error = GetDataOperation.Find(path, state, caller, out Znode znode);
        if (error != ErrorCode.Ok)
            return error;

        // Write the names first, so that a request rejected for its size does not set a watch.
        long space = SpaceFor(znode, state, caller, ref reply);
        if (WriteNames(znode, space, ref reply) > space)
            return ErrorCode.BadArguments;
        if (watch && !state.Watches!.AddChild(caller.Watcher, PathText.Of(path)))
            return ErrorCode.BadArguments;

        if (Code == OpCode.GetChildren2)
            znode.ToWireStat().Write(ref reply);
        return ErrorCode.Ok;
    }

    /// <summary>Writes the child names directly from the tree, without allocating strings.</summary>
    /// <returns>The approximate size in bytes. If it exceeds <c>space</c>, the reply is incomplete and must be discarded.</returns>
    public static long WriteNames(Znode znode, long space, ref JuteWriter reply)
    {
        long size = sizeof(int);
        reply.WriteInt32(znode.ChildCount);
        for (Znode? child = znode.FirstChild; child is not null; child = child.Value.NextSibling)
        {
            ReadOnlySpan<byte> name = child.Value.Name;
            size += sizeof(int) + name.Length;
            if (size > space)
                break;
            reply.WriteBuffer(name);
        }

        return size;
    }

    /// <summary>Returns the most bytes that the names may take, or 0 if they are known not to fit.</summary>
    private static long SpaceFor(Znode znode, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        // A list is smaller than its tree, so most servers never have to measure one.
        long space = caller.MaxReplyBytes;
        if (state.Tree.MemoryBytes <= space / 2)
            return space;

        long size = sizeof(int);
        for (Znode? child = znode.FirstChild; child is not null; child = child.Value.NextSibling)
            size += sizeof(int) + child.Value.Name.Length;
        reply.Flush();
        bool isReserved = size > space / 2 && caller.TryReserveListing(size);
        return isReserved || size <= space ? size : 0;
    }
}

/// <summary>Counts all descendants of a znode.</summary>
internal sealed class GetAllChildrenNumberOperation() : ReadOperation(OpCode.GetAllChildrenNumber)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        GetAllChildrenNumberRequest get = request.Read<GetAllChildrenNumberRequest>();
        ErrorCode error = GetDataOperation.Find(get.Path, state, caller, out Znode znode);
        if (error != ErrorCode.Ok)
            return error;

        // Match Apache, which returns one more for the empty path than for "/". Its map stores the root under both keys, and it counts the
        // key "/" as a descendant of the empty path.
        int descendants = state.Tree.CountDescendants(znode);
        reply.WriteInt32(get.Path.Length == 0 ? descendants + 1 : descendants);
        return ErrorCode.Ok;
    }
}
