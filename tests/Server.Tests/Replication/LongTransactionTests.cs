using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication;

/// <summary>
/// No request may produce an oversized transaction, which would disconnect followers and keep an Apache server from starting.
/// </summary>
public sealed class LongTransactionTests
{
    private const int LongestEntry = QuorumPacket.DefaultMaxData;

    private static readonly Acl[] Own = [new(Permissions.All, "auth", "")];

    private readonly ReplicaDriver _driver = new();

    [Theory]
    [InlineData(OpCode.Create)]
    [InlineData(OpCode.SetAcl)]
    [InlineData(OpCode.Multi)]
    public void ACL_id_with_invalid_UTF8_is_refused_if_it_exceeds_the_size_limit_once_reencoded(OpCode code)
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/there");
        Acl[] list = [new(Permissions.All, "digest", new string('x', 700_000) + ":p")];
        byte[] frame = code switch
        {
            OpCode.Create => Frame(code, new CreateRequest("/new", [], list, CreateMode.Persistent)),
            OpCode.SetAcl => Frame(code, new SetAclRequest("/there", list, -1)),
            _ => Frame(code, new MultiRequest([new(OpCode.Create, "/new", [], list)])),
        };
        frame.AsSpan().Replace((byte)'x', (byte)0x80);
        client.SendFrame(frame);

        Reply reply = client.Next();
        Assert.Equal(ErrorCode.InvalidAcl, code == OpCode.Multi ? reply.Read<MultiResponse>().Results.Single().Error : reply.Error);
        AssertLogIsReadable();
        Assert.Equal(ErrorCode.NoNode, client.Exists("/new").Error);
    }

    [Fact]
    public void Multi_is_refused_as_a_whole_if_expanding_its_auth_ACLs_exceeds_the_transaction_size_limit()
    {
        TestClient client = LongNamed(60_000);
        IReadOnlyList<MultiResult> results = client.MultiResults([.. Enumerable.Range(0, 40).Select(static i => Create($"/n{i}", Own))]);

        int refused = results.Index().First(static result => result.Item.Error != ErrorCode.Ok).Index;
        Assert.InRange(refused, 30, 35);
        Assert.Equal(ErrorCode.InvalidAcl, results[refused].Error);
        Assert.All(results.Skip(refused + 1), static result => Assert.Equal(ErrorCode.RuntimeInconsistency, result.Error));
        AssertLogIsReadable();
        Assert.Equal(ErrorCode.NoNode, client.Exists("/n0").Error);
        Assert.Equal(ErrorCode.Ok, client.Create("/n0", acl: Own).Error);
        Assert.Equal(0, _driver.Recover().DigestMismatches);
    }

    [Fact]
    public void Data_and_ACL_count_together_toward_the_transaction_size_limit()
    {
        TestClient client = LongNamed(60_000);
        Acl[] list = [.. Enumerable.Range(1, 23).Select(static bits => new Acl((Permissions)bits, "auth", ""))];
        Assert.Equal(ErrorCode.InvalidAcl, client.Create("/n", new byte[1_000_000], acl: list).Error);
        Assert.Equal(ErrorCode.Ok, client.Create("/n", acl: list).Error);

        // The error is also InvalidAcl if the ACLs leave too little space for another operation.
        IReadOnlyList<MultiResult> results = client.MultiResults(Create("/m", list), new MultiOperation(OpCode.SetData, "/n", new byte[1_000_000]));
        Assert.Equal([ErrorCode.Ok, ErrorCode.InvalidAcl], results.Select(static result => result.Error));
        AssertLogIsReadable();
    }

    [Fact]
    public void Multi_of_many_small_creates_is_refused_only_if_long_ACL_ids_make_its_transaction_too_large()
    {
        TestClient client = LongNamed(1000);
        Assert.Contains(
            client.MultiResults([.. Enumerable.Range(0, 20_000).Select(static i => Create($"/{i}", Own))]),
            static result => result.Error == ErrorCode.InvalidAcl);
        Assert.All(
            client.MultiResults([.. Enumerable.Range(0, 20_000).Select(static i => Create($"/{i}", Acl.Open))]),
            static result => Assert.Equal(ErrorCode.Ok, result.Error));
        AssertLogIsReadable();
    }

    [Fact]
    public void Multi_of_check_operations_with_the_maximum_request_size_fits_in_one_transaction()
    {
        TestClient client = _driver.Connect();
        MultiRequest checks = new([.. Enumerable.Repeat(new MultiOperation(OpCode.Check, "/", Version: -1), 58_000)]);
        Assert.InRange(Frame(OpCode.Multi, checks).Length, 1_000_000, JuteReader.DefaultMaxBuffer);
        Assert.All(client.Call(OpCode.Multi, checks).Read<MultiResponse>().Results, static result => Assert.Equal(ErrorCode.Ok, result.Error));
        AssertLogIsReadable();
    }

    [Fact]
    public void Large_multi_that_fails_near_its_end_fits_in_one_transaction_with_all_its_errors()
    {
        TestClient client = LongNamed(60_000);
        for (int count = 31; count < 35; count++)
        {
            client.MultiResults(
            [
                .. Enumerable.Range(0, count).Select(static i => Create($"/{i}", Own)),
                .. Enumerable.Repeat(new MultiOperation(OpCode.Delete, "/absent"), 20_000),
            ]);
        }

        AssertLogIsReadable();
    }

    [Fact]
    public void Create_is_accepted_until_its_transaction_is_within_a_few_bytes_of_the_size_limit()
    {
        const int Longest = 4096;
        ReplicaDriver driver = new(_driver.Options with { MaxBufferBytes = Longest });
        TestClient client = driver.Connect();
        client.AddDigest("n\u00e4me:p");
        int length = 0;
        ErrorCode last = ErrorCode.Ok;
        for (int size = 3000; last == ErrorCode.Ok; size++)
        {
            last = client.Create($"/{size}", new byte[size], acl: Own).Error;
            if (last == ErrorCode.Ok)
                length = driver.Log[^1].Length;
        }

        Assert.Equal(ErrorCode.InvalidAcl, last);
        Assert.InRange(length, Longest - 32, Longest);
    }

    private void AssertLogIsReadable() => Assert.All(_driver.Log, static entry => Assert.InRange(entry.Length, 0, LongestEntry));

    private TestClient LongNamed(int length)
    {
        TestClient client = _driver.Connect();
        Assert.Equal(ErrorCode.Ok, client.AddDigest(new string('u', length) + ":p").Error);
        return client;
    }

    private static MultiOperation Create(string path, IReadOnlyList<Acl> list) => new(OpCode.Create, path, [], list);

    private static byte[] Frame<T>(OpCode code, T record)
        where T : IJuteRecord<T>
    {
        using FrameBuffer buffer = new();
        JuteWriter writer = new(buffer);
        new RequestHeader(1, code).Write(ref writer);
        record.Write(ref writer);
        writer.Flush();
        return buffer.WrittenSpan.ToArray();
    }
}
