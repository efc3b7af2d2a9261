using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>Predicts response sizes, so that the runtime can stop reading requests before their responses pile up.</summary>
internal static class ReplySize
{
    /// <summary>The assumed size of a child's name in a list.</summary>
    private const int NameBytes = 64;

    /// <summary>Estimates the size of the response to a request, or returns 0 if the request reads neither data nor children.</summary>
    /// <remarks>
    /// <c>growth</c> is the number of bytes that the session's earlier, unapplied writes may add to the znode. The estimate ignores other
    /// clients' writes, which cannot be predicted.
    /// </remarks>
    /// <returns>Null if the path cannot be decoded.</returns>
    public static long? Estimate(ClientLink link, JuteReader request, CommittedState state, long growth)
    {
        OpCode type = RequestHeader.Read(ref request).Type;

        // getAllChildrenNumber has a small response but may traverse the whole tree, so it is throttled like the largest responses.
        if (type is OpCode.MultiRead or OpCode.GetAllChildrenNumber)
            return MultiReadOperation.MaxReply;
        if (type is not (OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2))
            return 0;

        try
        {
            ErrorCode error = GetDataOperation.Find(request.ReadStringSpanNotNull(), state, link, out Znode znode);
            long present = error != ErrorCode.Ok ? 0 : type == OpCode.GetData ? znode.Data.Length : (long)znode.ChildCount * NameBytes;

            // A znode's data comes from one write, whereas each write can add a child.
            return present + (type == OpCode.GetData ? Math.Min(growth, link.Queue.LargestRequest) : growth);
        }
        catch (JuteFormatException)
        {
            return null;
        }
    }
}
