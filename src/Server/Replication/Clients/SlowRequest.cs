using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>A request that took a long time to answer.</summary>
/// <param name="Path">The path that the client sent; null if the request has none or was a failed write.</param>
/// <param name="Milliseconds">The time from the request's arrival to its response.</param>
internal readonly record struct SlowRequest(ClientLink Link, long SessionId, OpCode Operation, string? Path, long Milliseconds)
{
    /// <summary>Returns the path of a write, or the first path of a multi.</summary>
    public static string? PathOf(TransactionRecord record) => record switch
    {
        CreateTransaction create => create.Path,
        DeleteTransaction delete => delete.Path,
        SetDataTransaction set => set.Path,
        SetAclTransaction acl => acl.Path,
        CheckTransaction check => check.Path,
        MultiTransaction { Records: [var first, ..] } => PathOf(first),
        _ => null,
    };

    public static string? PathOfRead(OpCode type, JuteReader record)
    {
        try
        {
            return type is OpCode.GetData or OpCode.Exists or OpCode.GetChildren or OpCode.GetChildren2 or OpCode.GetAcl or OpCode.Sync
                or OpCode.GetAllChildrenNumber or OpCode.GetEphemerals or OpCode.AddWatch or OpCode.CheckWatches or OpCode.RemoveWatches
                ? record.ReadString()
                : null;
        }
        catch (JuteFormatException)
        {
            return null;
        }
    }
}
