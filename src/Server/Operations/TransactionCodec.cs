using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>Reads and writes transactions in Apache's log and quorum format: a header, a record and an optional digest.</summary>
internal static class TransactionCodec
{
    private const int DigestSize = sizeof(int) + sizeof(long);

    public static void Write(in Transaction transaction, ref JuteWriter writer)
    {
        TransactionHeader header = transaction.Header;
        writer.WriteInt64(header.SessionId);
        writer.WriteInt32(header.Cxid);
        writer.WriteInt64(header.Zxid.Value);
        writer.WriteInt64(header.Time);
        writer.WriteInt32((int)transaction.Record.Type);
        transaction.Record.Write(ref writer);
        if (transaction.Digest is not { } digest)
            return;

        writer.WriteInt32(TreeDigest.Version);
        writer.WriteInt64((long)digest);
    }

    /// <summary>Reads a transaction from one log entry.</summary>
    /// <exception cref="JuteFormatException">The bytes are not a valid transaction.</exception>
    public static Transaction Read(ReadOnlySpan<byte> entry)
    {
        var reader = new JuteReader(entry);
        long session = reader.ReadInt64();
        int cxid = reader.ReadInt32();
        var zxid = new Zxid(reader.ReadInt64());
        long time = reader.ReadInt64();
        var type = (OpCode)reader.ReadInt32();
        TransactionRecord record = ReadRecord(type, ref reader);

        ulong? digest = null;
        if (reader.Remaining >= DigestSize && reader.ReadInt32() == TreeDigest.Version)
            digest = (ulong)reader.ReadInt64();
        return new Transaction(new TransactionHeader(session, cxid, zxid, time), record, digest);
    }

    private static TransactionRecord ReadRecord(OpCode type, ref JuteReader reader) => type switch
    {
        OpCode.Create or OpCode.Create2 => ReadCreate(type, ref reader),
        OpCode.CreateContainer => new CreateTransaction(type, Path(ref reader), reader.ReadBuffer(), AclOf(ref reader), false, reader.ReadInt32()),
        OpCode.CreateTtl => new CreateTransaction(
            type, Path(ref reader), reader.ReadBuffer(), AclOf(ref reader), false, reader.ReadInt32(), reader.ReadInt64()),
        OpCode.Delete or OpCode.DeleteContainer => new DeleteTransaction(type, Path(ref reader)),
        OpCode.SetData or OpCode.Reconfig => new SetDataTransaction(type, Path(ref reader), reader.ReadBuffer(), reader.ReadInt32()),
        OpCode.SetAcl => new SetAclTransaction(Path(ref reader), AclOf(ref reader), reader.ReadInt32()),
        OpCode.Check => new CheckTransaction(Path(ref reader), reader.ReadInt32()),
        OpCode.Error => new ErrorTransaction((ErrorCode)reader.ReadInt32()),
        OpCode.CreateSession => new CreateSessionTransaction(reader.ReadInt32()),
        OpCode.CloseSession => new CloseSessionTransaction(HasPaths(reader) ? reader.ReadStrings() : null),
        OpCode.Multi => ReadMulti(ref reader),
        _ => throw Invalid(reader.Position, Invariant($"{(int)type} is not a valid transaction type")),
    };

    /// <summary>
    /// Whether a closeSession record lists paths. Apache servers before 3.6 list none. Later servers with
    /// <c>closeSessionTxn.enabled=false</c> list none either, but append a 12-byte digest. That digest cannot be recognized by its version
    /// field, which is arbitrary if the server misread a path list as a digest. So exactly 12 remaining bytes are a digest, unless they
    /// encode a list of one 4-byte path.
    /// </summary>
    private static bool HasPaths(JuteReader reader) => reader.Remaining == DigestSize
        ? reader.ReadInt32() == 1 && reader.ReadInt32() == 4
        : reader.Remaining > 0;

    /// <summary>Reads a create record. Servers before 3.4 did not log the parent's cversion, so their records end early.</summary>
    private static CreateTransaction ReadCreate(OpCode type, ref JuteReader reader)
    {
        string path = Path(ref reader);
        byte[]? data = reader.ReadBuffer();
        Acl[] acl = AclOf(ref reader);
        bool ephemeral = reader.ReadBoolean();
        return new CreateTransaction(type, path, data, acl, ephemeral, reader.Remaining > 0 ? reader.ReadInt32() : -1);
    }

    private static MultiTransaction ReadMulti(ref JuteReader reader)
    {
        int count = Math.Max(0, reader.ReadCount(minimumElementSize: 8));
        var records = new TransactionRecord[count];
        for (int i = 0; i < count; i++)
        {
            var type = (OpCode)reader.ReadInt32();
            if (type is OpCode.Multi or OpCode.CreateSession or OpCode.CloseSession)
                throw Invalid(reader.Position, $"{type} is not allowed inside a multi");

            var part = new JuteReader(reader.ReadBufferSpan(out _));
            records[i] = ReadRecord(type, ref part);
        }

        return new MultiTransaction(records);
    }

    private static string Path(ref JuteReader reader) =>
        reader.ReadString() ?? throw Invalid(reader.Position, "a transaction has no path");

    // Logs of old servers can contain a null ACL, which is equivalent to the open ACL.
    private static Acl[] AclOf(ref JuteReader reader) => reader.ReadAcls() is { Length: > 0 } list ? list : AclTable.OpenList;

    private static JuteFormatException Invalid(int offset, string detail) =>
        new(JuteError.InvalidValue, offset, Invariant($"At byte {offset}: {detail}."));
}
