using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

public sealed class EnsembleServiceTests
{
    public static TheoryData<int> Seeds => [1, 2, 3, 4, 5, 6, 7, 8];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Write_on_any_member_is_immediately_readable_on_the_same_connection(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        foreach (ScriptedMember member in cluster.Members)
        {
            TestClient client = member.Connect();
            Assert.Equal(member.Sid, client.SessionId >> 56);
            string path = client.CreateOrFail($"/of-{member.Sid}");
            Assert.Empty(client.GetData(path).Read<GetDataResponse>().Data!);
        }

        cluster.Settle();
        foreach (ScriptedMember member in cluster.Members)
            Assert.Equal(["of-1", "of-2", "of-3", "zookeeper"], member.Connect().Children("/").Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Replies_arrive_in_request_order(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        TestClient[] clients = [.. cluster.Members.Select(static member => member.Connect())];
        foreach (TestClient client in clients)
            client.CreateOrFail($"/n{client.SessionId >> 56}");

        Random random = new(seed);
        Dictionary<TestClient, List<(int Xid, int Version)>> sent = [];
        foreach (TestClient client in clients)
            sent[client] = [];
        for (int i = 0; i < 120; i++)
        {
            TestClient client = clients[random.Next(clients.Length)];
            string path = $"/n{client.SessionId >> 56}";
            int version = sent[client].Count == 0 ? 0 : sent[client][^1].Version;
            switch (random.Next(4))
            {
                case 0:
                    sent[client].Add((client.Send(OpCode.SetData, new SetDataRequest(path, [1], -1)), version + 1));
                    break;
                case 1:
                    sent[client].Add((client.Send(OpCode.Exists, new ExistsRequest(path, false)), version));
                    break;
                case 2:
                    sent[client].Add((client.Send(OpCode.Sync, new SyncRequest(path)), version));
                    break;
                default:
                    sent[client].Add((client.Send(OpCode.SetData, new SetDataRequest(path, [1], 1_000_000)), version));
                    break;
            }

            for (int steps = random.Next(12); steps > 0; steps--)
                cluster.Step();
        }

        foreach (TestClient client in clients)
        {
            long seen = 0;
            foreach ((int xid, int version) in sent[client])
            {
                Reply reply = client.Next();
                Assert.Equal(xid, reply.Header.Xid);
                Assert.True(reply.Zxid >= seen, "The zxid in replies must never decrease.");
                seen = reply.Zxid;
                if (reply is { Error: ErrorCode.Ok, Body.Length: ZnodeStat.Size })
                    Assert.Equal(version, reply.Read<SetDataResponse>().Stat.Version);
            }
        }

        cluster.Settle();
    }

    [Fact]
    public void Errors_from_the_leader_reach_the_client_of_a_follower()
    {
        ScriptedEnsemble cluster = new();
        TestClient client = cluster.Followers[0].Connect();
        client.CreateOrFail("/a");
        Assert.Equal(ErrorCode.NodeExists, client.Create("/a").Error);
        Assert.Equal(ErrorCode.NoNode, client.Delete("/absent").Error);
        Assert.Equal(ErrorCode.BadVersion, client.SetData("/a", [], 7).Error);
        Reply multi = client.Multi(new MultiOperation(OpCode.Delete, "/a"), new MultiOperation(OpCode.Delete, "/absent"));
        Assert.Equal([ErrorCode.Ok, ErrorCode.NoNode], multi.Read<MultiResponse>().Results.Select(static result => result.Error));
        Assert.Equal(ErrorCode.Ok, client.Exists("/a").Error);
    }

    [Fact]
    public void Undecodable_request_on_a_follower_fails_without_blocking_the_next_one()
    {
        ScriptedEnsemble cluster = new();
        TestClient client = cluster.Followers[0].Connect();
        Assert.Equal(ErrorCode.MarshallingError, client.Error(OpCode.SetData, default(EmptyRecord)));
        Assert.Equal("/next", client.CreateOrFail("/next"));
    }

    [Fact]
    public void Follower_forwards_the_clients_auth_info_with_each_request()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember follower = cluster.Followers[0];
        TestClient owner = follower.Connect();
        Assert.Equal(ErrorCode.Ok, owner.AddDigest("alice:secret").Error);
        Acl[] own = [new Acl(Permissions.All, "auth", "")];
        Assert.Equal(ErrorCode.Ok, owner.Create("/private", acl: own).Error);
        Assert.Equal(ErrorCode.Ok, owner.SetData("/private", [1]).Error);

        TestClient outsider = cluster.Followers[1].Connect();
        cluster.Settle();
        Assert.Equal(ErrorCode.NoAuth, outsider.SetData("/private", [2]).Error);
        Assert.Equal(ErrorCode.Ok, outsider.AddDigest("alice:secret").Error);
        Assert.Equal(ErrorCode.Ok, outsider.SetData("/private", [2]).Error);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Watch_event_arrives_before_any_reply_that_shows_the_change(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        TestClient watching = cluster.Followers[0].Connect();
        TestClient writing = cluster.Followers[1].Connect();
        writing.CreateOrFail("/a");
        watching.Call(OpCode.Sync, new SyncRequest("/"));
        Assert.Equal(ErrorCode.Ok, watching.GetData("/a", watch: true).Error);
        writing.Send(OpCode.SetData, new SetDataRequest("/a", [7], -1));
        bool isReported = false;
        while (true)
        {
            watching.Send(OpCode.GetData, new GetDataRequest("/a", false));
            Reply next = watching.Next();
            if (next.IsEvent)
            {
                Assert.Equal(WatchEventType.NodeDataChanged, next.Event().Type);
                isReported = true;
                next = watching.Next();
            }

            if (next.Read<GetDataResponse>().Data!.Length == 1)
                break;
            cluster.Step();
        }

        Assert.True(isReported);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Read_after_a_sync_on_a_follower_sees_writes_acknowledged_by_other_members(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        TestClient writing = cluster.Leader.Connect();
        writing.CreateOrFail("/a");
        TestClient[] reading = [.. cluster.Followers.Select(static member => member.Connect())];
        for (int i = 1; i <= 10; i++)
        {
            Assert.Equal(ErrorCode.Ok, writing.SetData("/a", [1]).Error);
            foreach (TestClient client in reading)
            {
                client.Send(OpCode.Sync, new SyncRequest("/a"));
                client.Send(OpCode.Exists, new ExistsRequest("/a", false));
                Assert.Equal("/a", client.Next().Read<SyncResponse>().Path);
                Assert.Equal(i, client.Next().Read<ExistsResponse>().Stat.Version);
            }
        }
    }

    [Fact]
    public void An_observer_serves_clients_like_a_follower()
    {
        ScriptedEnsemble cluster = new(seed: 3, observers: 1);
        TestClient client = cluster[4].Connect();
        Assert.Equal("/a", client.CreateOrFail("/a", CreateMode.Ephemeral));
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Sync, new SyncRequest("/")).Error);
        Assert.Equal(client.SessionId, client.Stat("/a").EphemeralOwner);
        cluster.Settle();
    }
}
