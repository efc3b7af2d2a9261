using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Statistics;

namespace Coordination.Server.Tests.Replication;

public sealed class StatisticsTests
{
    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void New_server_reports_the_same_statistics_as_Apache()
    {
        ReplicaStatistics statistics = _driver.Replica.Statistics;
        Assert.Equal((5, 44L, 0, 0, 0), (statistics.NodeCount, statistics.ApproximateDataSize, statistics.WatchCount, statistics.EphemeralCount, statistics.SessionCount));
        Assert.Equal((0L, 0L, 0d), (statistics.Latency.Min, statistics.Latency.Max, statistics.Latency.Average));
    }

    [Fact]
    public void Packet_counters_include_handshakes_and_watch_events()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/a");
        client.GetData("/a", watch: true);
        client.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        ReplicaStatistics statistics = _driver.Replica.Statistics;
        Assert.Equal((4L, 5L), (statistics.PacketsReceived, statistics.PacketsSent));
        Assert.Equal((4L, 5L), (client.Link.Statistics.PacketsReceived, client.Link.Statistics.PacketsSent));
        Assert.Equal(1, statistics.Connections);
        statistics.Reset();
        client.Link.Statistics.Reset();
        Assert.Equal((0L, 0L), (statistics.PacketsReceived, client.Link.Statistics.PacketsSent));
    }

    [Fact]
    public void Latency_is_measured_from_arrival_to_reply()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        int xid = client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        client.Send(OpCode.Ping, default(EmptyRecord));
        _driver.Now += 30;
        _driver.Persist();
        client.Send(OpCode.Ping, default(EmptyRecord));
        // Creating the session counts as a request, as in Apache.
        Summary latency = _driver.Replica.Statistics.Latency;
        Assert.Equal((0L, 30L, 15d, 4L), (latency.Min, latency.Max, latency.Average, latency.Count));
        LinkStatistics link = client.Link.Statistics;
        Assert.Equal((OpCode.Ping, xid, 0L, _driver.Now), (link.LastOperation, link.LastXid, link.LastLatency, link.LastReplyAt));
        Assert.Equal(_driver.Replica.LastProcessed.Value, link.LastZxid);
    }

    [Fact]
    public void Auth_and_SASL_frames_count_as_packets_but_not_as_requests()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/a");
        ReplicaStatistics statistics = _driver.Replica.Statistics;
        LinkStatistics link = client.Link.Statistics;
        (long, long, OpCode?, int, long) before = (statistics.Latency.Count, statistics.ResponseBytes, link.LastOperation, link.LastXid, link.LastZxid);
        client.AddDigest("user:password");
        client.Call(OpCode.Sasl, new SaslToken([]));
        Assert.Equal(before, (statistics.Latency.Count, statistics.ResponseBytes, link.LastOperation, link.LastXid, link.LastZxid));
        Assert.Equal((4L, 4L), (link.PacketsReceived, link.PacketsSent));
    }

    [Fact]
    public void Client_link_exposes_its_session_id_and_timeout()
    {
        TestClient client = _driver.Accept("10.1.2.3");
        Assert.Equal((0L, 0), (client.Link.SessionId, client.Link.SessionTimeoutMilliseconds));
        client.SendConnect(new ConnectRequest(0, 0, 7000, 0, null, null));
        Assert.Equal((client.ReadConnectResponse().SessionId, 7000), (client.Link.SessionId, client.Link.SessionTimeoutMilliseconds));
        Assert.Equal([client.Link], _driver.Replica.Links);
    }

    [Fact]
    public void Outbox_lists_a_connection_once_even_if_it_has_several_pending_replies()
    {
        TestClient client = _driver.Connect();
        _driver.Replica.BeginIteration(new ReplicaTime(_driver.Now, _driver.Wall));
        byte[] ping = [0, 0, 0, 1, 0, 0, 0, 11];
        _driver.Replica.Receive(client.Link, ping);
        _driver.Replica.Receive(client.Link, ping);
        Assert.Equal([client.Link], _driver.Replica.Outbox.Dirty);
        _driver.Replica.Outbox.Clear();
        Assert.False(client.Link.IsDirty);
        Assert.Equal(2, client.Waiting);
    }
}
