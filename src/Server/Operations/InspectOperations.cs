using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Lists the ephemeral znodes of the calling session.</summary>
internal sealed class GetEphemeralsOperation() : ReadOperation(OpCode.GetEphemerals)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        string? prefix = request.Read<GetEphemeralsRequest>().Prefix;
        byte[] start = IsEverything(prefix) ? [] : Encoding.UTF8.GetBytes(prefix!);
        ZnodeSet ephemerals = state.Tree.Indexes.EphemeralsOf(caller.SessionId);

        // The reply needs the count before the paths, so iterate twice. That is cheaper than building a list.
        int count = start.Length == 0 ? ephemerals.Count : 0;
        if (start.Length > 0)
        {
            foreach (Znode znode in ephemerals)
                count += znode.PathStartsWith(start) ? 1 : 0;
        }

        reply.WriteInt32(count);
        if (count == 0)
            return ErrorCode.Ok;

        byte[] path = new byte[256];
        foreach (Znode znode in ephemerals)
        {
            if (start.Length > 0 && !znode.PathStartsWith(start))
                continue;

            int size = znode.PathSize;
            if (size > path.Length)
                path = new byte[size * 2];
            znode.WritePath(path.AsSpan(0, size));
            reply.WriteBuffer(path.AsSpan(0, size));
        }

        return ErrorCode.Ok;
    }

    /// <summary>Whether the prefix matches every path. Like Java's <c>trim</c>, strips all characters up to U+0020.</summary>
    private static bool IsEverything(string? prefix)
    {
        ReadOnlySpan<char> rest = prefix;
        while (rest is [<= ' ', ..])
            rest = rest[1..];
        while (rest is [.., <= ' '])
            rest = rest[..^1];
        return rest is "" or "/";
    }
}

/// <summary>Lists the identities of the connection.</summary>
internal sealed class WhoAmIOperation() : ReadOperation(OpCode.WhoAmI)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        reply.WriteInt32(caller.Identities.Count);
        for (int i = 0; i < caller.Identities.Count; i++)
            new ClientInfo(caller.Identities[i].Scheme, AccessControl.UserOf(caller.Identities[i])).Write(ref reply);
        return ErrorCode.Ok;
    }
}

/// <summary>Handles <c>sync</c> on a standalone server, where it only has to wait for the session's earlier requests.</summary>
internal sealed class SyncOperation() : ReadOperation(OpCode.Sync)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply)
    {
        new SyncResponse(request.Read<SyncRequest>().Path).Write(ref reply);
        return ErrorCode.Ok;
    }
}

/// <summary>Handles a ping. It has no work of its own, because every request keeps the session alive.</summary>
internal sealed class PingOperation() : ReadOperation(OpCode.Ping)
{
    /// <inheritdoc/>
    public override ErrorCode Execute(ref JuteReader request, CommittedState state, ICaller caller, ref JuteWriter reply) => ErrorCode.Ok;
}
