using Coordination.Protocol;

namespace Coordination.Server.Operations;

/// <summary>The header that precedes every transaction record.</summary>
/// <param name="SessionId">The requesting session, or 0 for the server's own transactions.</param>
/// <param name="Cxid">The client's xid for the request.</param>
/// <param name="Time">The leader's clock, in milliseconds since the Unix epoch.</param>
internal readonly record struct TransactionHeader(long SessionId, int Cxid, Zxid Zxid, long Time);

/// <summary>A validated write with its zxid. It is identical on every replica.</summary>
/// <param name="Digest">The tree digest after the transaction, or null if the writer recorded none.</param>
internal readonly record struct Transaction(TransactionHeader Header, TransactionRecord Record, ulong? Digest);

/// <summary>
/// The change that a transaction makes, fully resolved: a path includes its sequence number, <c>auth</c> in an ACL is replaced with
/// identities, and a version is the znode's new version.
/// </summary>
internal abstract class TransactionRecord
{
    /// <summary>The type code in the log.</summary>
    public abstract OpCode Type { get; }

    public abstract void Write(ref JuteWriter writer);
}

/// <summary>A znode is created: types create, create2, createContainer and createTTL.</summary>
internal sealed class CreateTransaction(
    OpCode type, string path, byte[]? data, Acl[] acl, bool ephemeral, int parentCversion, long timeToLive = 0) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type { get; } = type;

    /// <summary>The final path, with its sequence number.</summary>
    public string Path { get; } = path;

    public byte[]? Data { get; } = data;

    public Acl[] Acl { get; } = acl;

    /// <summary>Whether the session in the header owns the znode.</summary>
    public bool Ephemeral { get; } = ephemeral;

    /// <summary>The parent's stored cversion after the create, or -1 to increment it.</summary>
    public int ParentCversion { get; } = parentCversion;

    /// <summary>The TTL in milliseconds, for createTTL.</summary>
    public long TimeToLive { get; } = timeToLive;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBuffer(Data);
        writer.WriteAcls(Acl);
        if (Type is OpCode.Create or OpCode.Create2)
            writer.WriteBoolean(Ephemeral);
        writer.WriteInt32(ParentCversion);
        if (Type is OpCode.CreateTtl)
            writer.WriteInt64(TimeToLive);
    }
}

/// <summary>A znode is deleted: types delete and deleteContainer.</summary>
internal sealed class DeleteTransaction(OpCode type, string path) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type { get; } = type;

    public string Path { get; } = path;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer) => writer.WriteString(Path);
}

/// <summary>Data is set: types setData and reconfig.</summary>
internal sealed class SetDataTransaction(OpCode type, string path, byte[]? data, int version) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type { get; } = type;

    public string Path { get; } = path;

    public byte[]? Data { get; } = data;

    /// <summary>The version after the change.</summary>
    public int Version { get; } = version;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteBuffer(Data);
        writer.WriteInt32(Version);
    }
}

internal sealed class SetAclTransaction(string path, Acl[] acl, int version) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type => OpCode.SetAcl;

    public string Path { get; } = path;

    public Acl[] Acl { get; } = acl;

    /// <summary>The ACL version after the change.</summary>
    public int Version { get; } = version;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteAcls(Acl);
        writer.WriteInt32(Version);
    }
}

/// <summary>A version check inside a multi. It changes nothing.</summary>
internal sealed class CheckTransaction(string path, int version) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type => OpCode.Check;

    public string Path { get; } = path;

    public int Version { get; } = version;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteInt32(Version);
    }
}

/// <summary>A failed request, which consumes a zxid and changes nothing.</summary>
internal sealed class ErrorTransaction(ErrorCode code) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type => OpCode.Error;

    public ErrorCode Code { get; } = code;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer) => writer.WriteInt32((int)Code);
}

internal sealed class CreateSessionTransaction(int timeoutMilliseconds) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type => OpCode.CreateSession;

    public int TimeoutMilliseconds { get; } = timeoutMilliseconds;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer) => writer.WriteInt32(TimeoutMilliseconds);
}

/// <summary>A session is closed, and its ephemerals are deleted.</summary>
internal sealed class CloseSessionTransaction(string[]? paths) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type => OpCode.CloseSession;

    /// <summary>The ephemerals to delete; null in logs of servers before 3.6, which recorded none.</summary>
    public string[]? Paths { get; } = paths;

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer)
    {
        if (Paths is not null)
            writer.WriteStrings(Paths);
    }
}

/// <summary>Several records under one zxid; if one of them is an error, none takes effect.</summary>
internal sealed class MultiTransaction(IReadOnlyList<TransactionRecord> records) : TransactionRecord
{
    /// <inheritdoc/>
    public override OpCode Type => OpCode.Multi;

    public IReadOnlyList<TransactionRecord> Records { get; } = records;

    public bool Failed { get; } = ContainsError(records);

    /// <inheritdoc/>
    public override void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(Records.Count);
        using var part = new FrameBuffer(256);
        foreach (TransactionRecord record in Records)
        {
            var inner = new JuteWriter(part);
            record.Write(ref inner);
            inner.Flush();
            writer.WriteInt32((int)record.Type);
            writer.WriteBuffer(part.WrittenSpan);
            part.Clear();
        }
    }
    private static bool ContainsError(IReadOnlyList<TransactionRecord> records)
    {
        for (int i = 0; i < records.Count; i++)
        {
            if (records[i] is ErrorTransaction)
                return true;
        }

        return false;
    }
}
