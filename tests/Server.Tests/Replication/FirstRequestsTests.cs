using Coordination.Protocol;

namespace Coordination.Server.Tests.Replication;

public sealed class FirstRequestsTests
{
    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void Client_can_create_read_set_list_and_delete_znodes()
    {
        TestClient client = _driver.Connect();
        Assert.Equal("/a", client.CreateOrFail("/a", data: "one"u8.ToArray()));
        Assert.Equal("/a/b", client.CreateOrFail("/a/b"));
        GetDataResponse read = client.GetData("/a").Read<GetDataResponse>();
        Assert.Equal("one"u8.ToArray(), read.Data);
        Assert.Equal(1, read.Stat.NumChildren);
        Assert.Equal(1, client.SetData("/a", "two"u8.ToArray()).Read<SetDataResponse>().Stat.Version);
        Assert.Equal(["b"], client.Children("/a"));
        Assert.Equal(ErrorCode.NotEmpty, client.Delete("/a").Error);
        Assert.Equal(ErrorCode.Ok, client.Delete("/a/b").Error);
        Assert.Equal(ErrorCode.Ok, client.Delete("/a").Error);
        Assert.Equal(ErrorCode.NoNode, client.Exists("/a").Error);
    }

    [Fact]
    public void Ping_reply_carries_the_reserved_ping_xid_and_the_last_zxid()
    {
        TestClient client = _driver.Connect();
        client.Send(OpCode.Ping, default(EmptyRecord), xid: 77);
        Reply reply = client.Next();
        Assert.Equal(new ReplyHeader(WellKnownXid.Ping, _driver.Replica.LastProcessed.Value, ErrorCode.Ok), reply.Header);
        Assert.Empty(reply.Body);
    }

    [Fact]
    public void Replaying_the_log_recovers_the_same_tree_and_sessions()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/a");
        client.CreateOrFail("/a/e", CreateMode.Ephemeral);
        client.CreateOrFail("/a/s", CreateMode.PersistentSequential);
        client.SetData("/a", [1, 2, 3]);
        var recovered = _driver.Recover();
        Assert.Equal(_driver.Replica.LastProcessed, recovered.LastZxid);
        Assert.Equal(_driver.Replica.State.Tree.Digest, recovered.Tree.Digest);
        Assert.Equal(0, recovered.DigestMismatches);
        Assert.True(recovered.Sessions.TryGet(client.SessionId, out _));
    }
}
