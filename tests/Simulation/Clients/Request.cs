using Coordination.Protocol;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

internal enum OperationKind
{
    Create,
    CreateSequential,
    CreateEphemeral,
    CreateContainer,
    CreateTtl,
    SetData,
    Delete,
    SetAcl,
    Multi,
    Exists,
    GetData,
    GetChildren,
    GetAcl,
    MultiRead,
    Sync,
    WatchPersistently,
    WatchRecursively,
    RemoveWatches,
    ChangeMembers,
    ReadMembers,
    CloseSession,
    Move,
    ChangeQuota,
}

internal static class OperationKinds
{
    public const int Count = (int)OperationKind.ChangeQuota + 1;

    public static readonly string[] Names = Enum.GetNames<OperationKind>();
}

/// <summary>A client request and its expected outcome.</summary>
internal sealed class Request
{
    public required long Session { get; init; }

    public required int Xid { get; init; }

    public required OpCode Code { get; init; }

    public string Path { get; init; } = "/";

    public byte[]? Data { get; init; }

    public CreateMode Mode { get; init; }

    /// <summary>The expected version; -1 for any.</summary>
    public int Version { get; init; } = -1;

    /// <summary>The znode's TTL in milliseconds.</summary>
    public long TimeToLive { get; init; }

    /// <summary>Whether a read sets a watch.</summary>
    public bool Watch { get; init; }

    /// <summary>Whether the ACL to set denies reads to all clients.</summary>
    public bool Hides { get; init; }

    /// <summary>The operations of a multi.</summary>
    public MultiOperation[]? Parts { get; init; }

    /// <summary>The record that follows a create, if any.</summary>
    public QueueEntry? Entry { get; set; }

    public MemberChange? Change { get; init; }

    public long SentAt { get; init; }

    /// <summary>The highest zxid that any client had seen when this request was sent.</summary>
    public long After { get; init; }

    /// <summary>
    /// The minimum zxid that the response must have, because a <c>sync</c> request preceded this request on the connection.
    /// </summary>
    public long MustSee { get; set; }

    public bool IsWrite => Code is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.SetData or OpCode.Delete
        or OpCode.SetAcl or OpCode.Multi or OpCode.CloseSession or OpCode.Reconfig;

    /// <summary>The zxid of the request's committed transaction; 0 if there is none.</summary>
    public long Zxid { get; set; }

    /// <summary>Whether the client has received a rejection for the request.</summary>
    public bool IsRefused { get; set; }

    /// <summary>The result that the model expects.</summary>
    public Outcome Outcome { get; set; }

    /// <summary>The expected results of a multi's operations, or of the creates of an entry that creates parents.</summary>
    public Outcome[]? PartOutcomes { get; set; }

    public override string ToString() => $"{Code} {Path} {Mode} v{Version}{(Change is null ? "" : $" {Change}")} of 0x{Session:x} number {Xid}";
}

internal readonly record struct Outcome(ErrorCode Error, string? Path = null, ZnodeStat Stat = default);
