using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication;

/// <summary>Tests events that occur after a transaction is proposed but before a slow disk lets it commit.</summary>
public sealed class CommitRaceTests
{
    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void Resumed_session_sees_the_writes_of_its_previous_connection()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        client.Send(OpCode.Create, new CreateRequest("/mine", [], Acl.Open, CreateMode.Ephemeral));
        client.Disconnect();

        TestClient again = Reconnect(client);
        Assert.Equal(0, again.Waiting);
        Assert.True(again.Link.AwaitsSession);

        _driver.Persist();
        Assert.Equal(client.SessionId, again.ReadConnectResponse().SessionId);
        Assert.False(again.Link.AwaitsSession);
        Assert.Equal(ErrorCode.Ok, again.Exists("/mine").Error);
    }

    [Fact]
    public void Session_that_expires_while_it_is_being_resumed_is_refused()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        client.Send(OpCode.Create, new CreateRequest("/mine", [], Acl.Open, CreateMode.Ephemeral));
        client.Disconnect();
        TestClient again = Reconnect(client);
        _driver.RunIteration(() => _driver.Replica.ExpireSession(client.SessionId));

        _driver.Persist();
        Assert.NotEqual(CloseReason.None, again.Closed);
        Assert.True(again.Waiting == 0 || again.ReadConnectResponse().SessionId == 0);
        Assert.Equal(0, _driver.Replica.Statistics.EphemeralCount);
    }

    [Fact]
    public void Later_connection_wins_if_two_connections_resume_the_same_session()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        client.Send(OpCode.Create, new CreateRequest("/mine", [], Acl.Open, CreateMode.Ephemeral));
        TestClient first = Reconnect(client);
        TestClient second = Reconnect(client);
        Assert.Equal(CloseReason.SessionMovedHere, client.Closed);
        Assert.Equal(CloseReason.SessionMovedHere, first.Closed);

        _driver.Persist();
        Assert.Equal(0, first.Waiting);
        Assert.Equal(client.SessionId, second.ReadConnectResponse().SessionId);
    }

    [Fact]
    public void Session_expires_normally_if_its_client_disconnects_while_resuming()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        client.Send(OpCode.Create, new CreateRequest("/mine", [], Acl.Open, CreateMode.Ephemeral));
        TestClient again = Reconnect(client);
        again.Disconnect();
        _driver.AutoPersist = true;
        _driver.Persist();
        Assert.Equal(0, again.Waiting);

        _driver.Advance(60_000);
        Assert.Equal(0, _driver.Replica.Statistics.SessionCount);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Container_cleanup_does_not_delete_a_znode_that_replaced_an_empty_container(bool container)
    {
        TestClient client = _driver.Connect(timeout: 40_000);
        client.Call(OpCode.CreateContainer, new CreateRequest("/parent", [], Acl.Open, CreateMode.Container));
        client.CreateOrFail("/parent/child");
        client.Delete("/parent/child");

        // The container cleanup runs in the same iteration as the client's writes, before they are durable.
        _driver.Now += 61_000;
        _driver.RunIteration(() =>
        {
            Send(OpCode.Delete, new DeleteRequest("/parent", -1));
            if (container)
                Send(OpCode.CreateContainer, new CreateRequest("/parent", [], Acl.Open, CreateMode.Container));
            else
                Send(OpCode.Create, new CreateRequest("/parent", [], Acl.Open, CreateMode.Persistent));
            _driver.Replica.Tick();
        });
        Assert.NotNull(_driver.Replica.State.Tree.Find("/parent"));

        void Send<T>(OpCode type, T record)
            where T : IJuteRecord<T>
        {
            using var buffer = new FrameBuffer();
            var writer = new JuteWriter(buffer);
            new RequestHeader(99, type).Write(ref writer);
            record.Write(ref writer);
            writer.Flush();
            _driver.Replica.Receive(client.Link, buffer.WrittenSpan);
        }
    }

    private TestClient Reconnect(TestClient client)
    {
        TestClient again = _driver.Accept();
        again.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, client.Handshake.Password, false));
        return again;
    }
}
