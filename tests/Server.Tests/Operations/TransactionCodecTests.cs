using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Tests.Operations;

public sealed class TransactionCodecTests
{
    private static readonly Acl[] List = [new(Permissions.Read, "world", "anyone"), new(Permissions.All, "digest", "a:b")];

    public static TheoryData<string> Kinds =>
    [
        "create", "create2", "container", "ttl", "delete", "reap", "set", "reconfig", "acl", "check", "error", "open", "close", "multi", "failed",
    ];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Transaction_round_trips(string kind)
    {
        var transaction = new Transaction(new TransactionHeader(0x100000000000001, 7, new Zxid(0x100000009), 1_700_000_000_123), Make(kind), 0xFFEEDDCC12345678);
        byte[] bytes = Bytes(transaction);
        Transaction back = TransactionCodec.Read(bytes);
        Assert.Equal(transaction.Header, back.Header);
        Assert.Equal(transaction.Digest, back.Digest);
        Assert.Equal(transaction.Record.Type, back.Record.Type);
        Assert.Equal(bytes, Bytes(back));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Transaction_without_a_digest_round_trips(string kind)
    {
        byte[] bytes = Bytes(new Transaction(new TransactionHeader(1, 2, new Zxid(3), 4), Make(kind), null));
        Transaction back = TransactionCodec.Read(bytes);
        Assert.Null(back.Digest);
        Assert.Equal(bytes, Bytes(back));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Truncated_transaction_is_refused_or_read_as_an_older_format(string kind)
    {
        byte[] bytes = Bytes(new Transaction(new TransactionHeader(1, 2, new Zxid(3), 4), Make(kind), 5));
        for (int length = 0; length < 32; length++)
            Assert.Throws<JuteFormatException>(() => TransactionCodec.Read(bytes.AsSpan(0, length)));
        for (int length = 32; length < bytes.Length; length++)
        {
            try
            {
                Assert.NotNull(TransactionCodec.Read(bytes.AsSpan(0, length)).Record);
            }
            catch (JuteFormatException)
            {
            }
        }
    }

    [Fact]
    public void First_record_of_an_Apache_log_round_trips_byte_for_byte()
    {
        const string Entry = "0100001143960000" + "00000000" + "0000000000000001" + "000001A1F7E11606" + "FFFFFFF6" + "00002710" + "00000002" + "0000000051C6D660";
        Transaction read = TransactionCodec.Read(Convert.FromHexString(Entry));
        Assert.Equal(10_000, Assert.IsType<CreateSessionTransaction>(read.Record).TimeoutMilliseconds);
        Assert.Equal(1371985504ul, read.Digest);
        Assert.Equal(Entry, Convert.ToHexString(Bytes(read)));
    }

    [Fact]
    public void Create_transaction_without_a_parent_cversion_is_decoded_with_minus_one_in_that_field()
    {
        byte[] bytes = Bytes(new Transaction(new TransactionHeader(1, 2, new Zxid(3), 4), Make("create"), null));
        var create = Assert.IsType<CreateTransaction>(TransactionCodec.Read(bytes.AsSpan(0, bytes.Length - sizeof(int))).Record);
        Assert.Equal(-1, create.ParentCversion);
        Assert.Equal("/a", create.Path);
    }

    [Fact]
    public void CloseSession_in_the_old_format_has_no_path_list()
    {
        var close = new Transaction(new TransactionHeader(1, 2, new Zxid(3), 4), new CloseSessionTransaction(null), null);
        Assert.Null(Assert.IsType<CloseSessionTransaction>(TransactionCodec.Read(Bytes(close)).Record).Paths);
    }

    [Fact]
    public void CloseSession_transaction_without_a_path_list_can_still_carry_a_digest()
    {
        // An Apache server writes this with closeSessionTxn.enabled=false.
        const string Entry = "0100001143960000" + "00000000" + "0000000100000007" + "000001A1F7E11606" + "FFFFFFF5" + "00000002" + "1234567851C6D660";
        Transaction read = TransactionCodec.Read(Convert.FromHexString(Entry));
        Assert.Null(Assert.IsType<CloseSessionTransaction>(read.Record).Paths);
        Assert.Equal(0x1234567851C6D660ul, read.Digest);
        Assert.Equal(Entry, Convert.ToHexString(Bytes(read)));

        // With that setting, Apache misreads the first 12 bytes of a path list as a digest. The 12 bytes below are the start of a list with
        // one 9-byte path, and must not be decoded as a digest.
        string cut = Entry[..^24] + "00000001" + "00000009" + "2F652D30";
        read = TransactionCodec.Read(Convert.FromHexString(cut));
        Assert.Null(Assert.IsType<CloseSessionTransaction>(read.Record).Paths);
        Assert.Null(read.Digest);

        // A path list can have the same length as a digest.
        var one = new Transaction(new TransactionHeader(1, 2, new Zxid(3), 4), new CloseSessionTransaction(["/abc"]), null);
        Assert.Equal(["/abc"], Assert.IsType<CloseSessionTransaction>(TransactionCodec.Read(Bytes(one)).Record).Paths!);
    }

    [Fact]
    public void Unknown_transaction_type_is_refused()
    {
        byte[] bytes = Bytes(new Transaction(new TransactionHeader(1, 2, new Zxid(3), 4), Make("error"), null));
        bytes[31] = 99;
        Assert.Throws<JuteFormatException>(() => TransactionCodec.Read(bytes));
    }

    internal static byte[] Bytes(in Transaction transaction)
    {
        using var buffer = new FrameBuffer();
        var writer = new JuteWriter(buffer);
        TransactionCodec.Write(transaction, ref writer);
        writer.Flush();
        return buffer.WrittenSpan.ToArray();
    }

    private static TransactionRecord Make(string kind) => kind switch
    {
        "create" => new CreateTransaction(OpCode.Create, "/a", [1, 2], List, true, 3),
        "create2" => new CreateTransaction(OpCode.Create2, "/ä", null, List, false, -1),
        "container" => new CreateTransaction(OpCode.CreateContainer, "/c", [], List, false, 4),
        "ttl" => new CreateTransaction(OpCode.CreateTtl, "/t", [1], List, false, 5, 99_000),
        "delete" => new DeleteTransaction(OpCode.Delete, "/d"),
        "reap" => new DeleteTransaction(OpCode.DeleteContainer, "/d"),
        "set" => new SetDataTransaction(OpCode.SetData, "/s", [9], 8),
        "reconfig" => new SetDataTransaction(OpCode.Reconfig, "/zookeeper/config", [9], -1),
        "acl" => new SetAclTransaction("/l", List, 2),
        "check" => new CheckTransaction("/k", 6),
        "error" => new ErrorTransaction(ErrorCode.NoNode),
        "open" => new CreateSessionTransaction(4000),
        "close" => new CloseSessionTransaction(["/e1", "/e2"]),
        "multi" => new MultiTransaction([Make("create"), Make("delete"), Make("set"), Make("check")]),
        _ => new MultiTransaction([Make("create"), Make("error"), new ErrorTransaction(ErrorCode.RuntimeInconsistency)]),
    };
}
