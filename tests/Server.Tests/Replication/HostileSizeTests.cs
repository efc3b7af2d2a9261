using System.Buffers.Binary;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication;

/// <summary>Small requests that would produce huge responses or transactions. At worst, they close their own connection.</summary>
public sealed class HostileSizeTests
{
    private const int Megabyte = 1 << 20;
    private const int LongestEntry = QuorumPacket.DefaultMaxData;

    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void MultiRead_is_refused_if_its_response_would_be_too_large()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/large", data: new byte[900_000]);
        var reads = new MultiRequest([.. Enumerable.Repeat(new MultiOperation(OpCode.GetData, "/large"), 5000)]);

        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.MultiRead, reads));
        Assert.Equal(ErrorCode.Ok, client.Exists("/large").Error);
    }

    [Fact]
    public void Child_names_count_toward_the_size_limit_of_a_MultiRead_response()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/parent");
        for (int i = 0; i < 10; i++)
            client.CreateOrFail($"/parent/{i}{new string('n', 90_000)}");
        var reads = new MultiRequest([.. Enumerable.Repeat(new MultiOperation(OpCode.GetChildren, "/parent"), 5000)]);

        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.MultiRead, reads));
    }

    [Fact]
    public void Reply_over_the_output_limit_is_refused_and_sets_no_watch()
    {
        var driver = new ReplicaDriver(_driver.Options with { MaxOutputBytes = 10_000 });
        TestClient client = driver.Connect();
        client.CreateOrFail("/parent");
        client.CreateOrFail("/data", data: new byte[10_001]);
        for (int i = 0; i < 9; i++)
            client.CreateOrFail($"/parent/{i}{new string('n', 1000)}");
        Assert.Equal(9, client.Children("/parent").Count);

        client.CreateOrFail($"/parent/9{new string('n', 1000)}");
        Assert.Equal(ErrorCode.BadArguments, client.GetChildren("/parent", watch: true).Error);
        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.GetChildren2, new GetChildren2Request("/parent", true)));
        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.MultiRead, new MultiRequest([new(OpCode.GetChildren, "/parent")])));
        Assert.Equal(ErrorCode.BadArguments, client.GetData("/data", watch: true).Error);
        Assert.Equal(0, driver.Replica.Statistics.WatchCount);
        Assert.Equal(10, client.Stat("/parent").NumChildren);
    }

    [Fact]
    public void Client_is_disconnected_if_the_replies_to_reads_queued_after_its_write_exceed_the_output_limit()
    {
        var driver = new ReplicaDriver(_driver.Options with { MaxQueuedOutputBytes = 4 * Megabyte });
        TestClient other = driver.Connect();
        TestClient client = driver.Connect();
        client.CreateOrFail("/large", data: new byte[10_000]);
        var reads = new MultiRequest([.. Enumerable.Repeat(new MultiOperation(OpCode.GetData, "/large"), 100)]);
        driver.AutoPersist = false;
        client.Send(OpCode.SetData, new SetDataRequest("/large", new byte[10_000], -1));
        for (int i = 0; i < 20; i++)
            client.Send(OpCode.MultiRead, reads);
        Assert.Equal(20, client.Link.WaitingReads);

        driver.Persist();
        Assert.Equal(CloseReason.RepliesPiledUp, client.Closed);
        Assert.InRange(client.Link.Output.Length, 0, 6 * Megabyte);
        Assert.Equal(0, client.Link.WaitingReads);

        driver.AutoPersist = true;
        Assert.Equal(ErrorCode.Ok, other.Exists("/large").Error);
    }

    [Fact]
    public void Single_large_reply_after_a_write_does_not_close_the_connection()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/large", data: new byte[900_000]);
        _driver.AutoPersist = false;
        client.Send(OpCode.SetData, new SetDataRequest("/large", new byte[900_000], -1));
        client.Send(OpCode.MultiRead, new MultiRequest([.. Enumerable.Repeat(new MultiOperation(OpCode.GetData, "/large"), 70)]));

        _driver.Persist();
        Assert.Equal(CloseReason.None, client.Closed);
        Assert.InRange(client.Link.Output.Length, 70 * 900_000, 64 * Megabyte);
        Assert.Equal(0, client.Link.Outstanding);
        client.Link.Output.Shrink(256);
    }

    [Fact]
    public void CloseSession_fits_in_one_log_entry_even_if_the_session_exceeds_the_default_ephemeral_limit()
    {
        var lenient = new ReplicaDriver(_driver.Options with { MaxEphemeralBytes = long.MaxValue });
        TestClient client = lenient.Connect();
        for (int i = 0; i < 12; i++)
            client.CreateOrFail($"/{i}{new string('n', 900_000)}", CreateMode.Ephemeral);
        client.Send(OpCode.CloseSession, default(EmptyRecord));

        Assert.InRange(lenient.Log[^1].Length, 0, LongestEntry);
        Assert.Equal(0, lenient.Replica.Statistics.EphemeralCount);
        RecoveredState recovered = lenient.Recover();
        Assert.Equal(lenient.Replica.State.Tree.Count, recovered.Tree.Count);
        Assert.Equal(lenient.Replica.State.Tree.Digest, recovered.Tree.Digest);
        Assert.Equal(lenient.Replica.State.Tree.Digest, lenient.Transactions.Last().Digest);
    }

    [Fact]
    public void ACL_with_the_auth_scheme_is_refused_if_it_would_expand_beyond_the_size_limit()
    {
        TestClient client = _driver.Connect();
        for (int i = 0; i < 50; i++)
            Assert.Equal(ErrorCode.Ok, client.AddDigest($"{new string('u', 1000)}{i}:p").Error);

        Acl[] hostile = [.. Enumerable.Range(32, 1000).Select(static bits => new Acl((Permissions)bits, "auth", ""))];
        Assert.Equal(ErrorCode.InvalidAcl, client.Create("/one", acl: hostile).Error);

        Acl[] own = [new(Permissions.All, "auth", "")];
        var creates = Enumerable.Range(0, 5000).Select(i => new MultiOperation(OpCode.Create, $"/many{i}", [], own));
        IReadOnlyList<MultiResult> results = client.MultiResults([.. creates]);
        Assert.Contains(results, static result => result.Error == ErrorCode.InvalidAcl);
        Assert.All(_driver.Log, static entry => Assert.InRange(entry.Length, 0, LongestEntry));
        Assert.Equal(ErrorCode.NoNode, client.Exists("/many0").Error);
        Assert.Equal(ErrorCode.Ok, client.Create("/own", acl: own).Error);
    }

    [Theory]
    [InlineData(OpCode.GetData)]
    [InlineData(OpCode.Exists)]
    [InlineData(OpCode.GetChildren)]
    [InlineData(OpCode.GetAcl)]
    [InlineData(OpCode.SetData)]
    [InlineData(OpCode.Create)]
    [InlineData(OpCode.Auth)]
    public void Invalid_UTF8_causes_only_bounded_allocations(OpCode code)
    {
        const int Size = 900_000;
        TestClient client = _driver.Connect();
        byte[] text = [0, 0, 0, 0, .. Enumerable.Repeat((byte)0x80, Size)];
        BinaryPrimitives.WriteInt32BigEndian(text, Size);
        byte[] body = code == OpCode.Auth ? [0, 0, 0, 0, 0, 0, 0, 6, .. "digest"u8, .. text] : [.. text, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        byte[] frame = [0, 0, 0, 9, 0, 0, 0, (byte)code, .. body];
        client.Exists("/");
        long before = GC.GetAllocatedBytesForCurrentThread();
        client.SendFrame(frame);

        // The allowance includes the test driver's copy of the request and the response.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 16L * Size);
    }

    [Fact]
    public void Client_that_adds_too_many_auth_credentials_is_disconnected()
    {
        TestClient client = _driver.Connect();
        int accepted = 0;
        while (client.Closed == CloseReason.None && accepted < 100)
        {
            client.Send(OpCode.Auth, new AuthPacket(0, "digest", Encoding.UTF8.GetBytes($"{accepted++}{new string('u', 10_000)}:p")), WellKnownXid.Auth);
        }

        Assert.Equal(CloseReason.AuthenticationFailed, client.Closed);
        Assert.InRange(accepted, 3, 20);
    }
}
