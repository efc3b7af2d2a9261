using Coordination.Protocol;

namespace Coordination.Server.Tests.Histories;

internal enum StepKind
{
    Create,
    Set,
    Delete,
}

/// <summary>A change to one register (a znode). Several steps form a multi.</summary>
/// <param name="Value">Unique in the history, so that a read identifies the write that it saw. Unused for a delete.</param>
/// <param name="Expected">The expected version, or -1 for any version.</param>
internal readonly record struct Step(StepKind Kind, int Register, long Value, int Expected = -1);

/// <summary>A client's request and its result. All clients share one clock.</summary>
/// <param name="Client">The client's number. A client has one operation in flight at a time.</param>
/// <param name="Steps">The changes of a write; null for a read.</param>
internal sealed record HistoryOperation(int Client, IReadOnlyList<Step>? Steps)
{
    /// <summary>The index of the znode that a read accesses.</summary>
    public int Register { get; init; }

    /// <summary>Whether the client sent a sync before this read.</summary>
    public bool IsSynced { get; init; }

    public long Session { get; init; }

    public int Xid { get; init; }

    /// <summary>The time just before the request was sent. For a synced read, the time just before the sync was sent.</summary>
    public long Called { get; init; }

    /// <summary>The time just after the reply arrived, or <see cref="long.MaxValue"/> if there was no reply (unknown outcome).</summary>
    public long Returned { get; init; } = long.MaxValue;

    public long Zxid { get; init; }

    /// <summary>The largest zxid that the client had seen before this operation.</summary>
    public long SeenBefore { get; init; }

    public ErrorCode Error { get; init; }

    /// <summary>The version after each step of a write (0 for a create, -1 for a delete), or the version that was read.</summary>
    public IReadOnlyList<int> Versions { get; init; } = [];

    public long Value { get; init; }

    public bool IsKnown => Returned != long.MaxValue;

    public bool IsWrite => Steps is not null;

    /// <summary>Whether the operation must be linearizable. Reads without a sync need not be.</summary>
    public bool IsLinearizable => IsWrite || IsSynced;

    public IEnumerable<int> Registers => Steps?.Select(static step => step.Register) ?? [Register];

    /// <inheritdoc/>
    public override string ToString() => string.Concat(
        $"client {Client} {(IsWrite ? string.Join('+', Steps!) : $"read {Register}{(IsSynced ? " after sync" : "")}")} ",
        $"[{Called}, {(IsKnown ? Returned : "?")}] -> {Error} {Value} v{string.Join(',', Versions)} 0x{Zxid:x}");
}
