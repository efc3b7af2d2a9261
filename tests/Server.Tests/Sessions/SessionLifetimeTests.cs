using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Sessions;

public sealed class SessionLifetimeTests
{
    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void Silent_session_expires_within_one_tick_after_its_timeout()
    {
        TestClient client = _driver.Connect(4000);
        client.CreateOrFail("/e", CreateMode.Ephemeral);
        _driver.Advance(3999);
        Assert.NotNull(_driver.Replica.State.Tree.Find("/e"));
        _driver.Advance(2001);
        Assert.Null(_driver.Replica.State.Tree.Find("/e"));
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
        Assert.Equal(0, client.Waiting);
    }

    [Fact]
    public void Any_request_keeps_a_session_alive()
    {
        TestClient client = _driver.Connect(4000);
        for (int i = 0; i < 5; i++)
        {
            _driver.Advance(3900);
            client.Send(OpCode.Ping, default(EmptyRecord));
            Assert.Equal(WellKnownXid.Ping, client.Next().Header.Xid);
        }
    }

    [Fact]
    public void NextTickAt_is_the_deadline_of_the_next_session_expiry()
    {
        TestClient client = _driver.Connect(4000);
        long deadline = _driver.Replica.NextTickAt;
        Assert.InRange(deadline, _driver.Now + 4000, _driver.Now + 6000);
        _driver.Now = deadline;
        _driver.RunIteration(_driver.Replica.Tick);
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
    }

    [Fact]
    public void CloseSession_deletes_the_ephemerals_under_one_zxid_before_it_responds_and_disconnects()
    {
        TestClient client = _driver.Connect();
        TestClient other = _driver.Connect();
        client.CreateOrFail("/p");
        client.CreateOrFail("/p/e1", CreateMode.Ephemeral);
        client.CreateOrFail("/p/e2", CreateMode.Ephemeral);
        other.GetChildren("/p", watch: true);
        other.Exists("/p/e1", watch: true);
        Reply reply = client.Call(OpCode.CloseSession, default(EmptyRecord));
        Assert.Equal(_driver.Replica.LastProcessed.Value, reply.Zxid);
        Assert.Equal(CloseReason.SessionClosed, client.Closed);
        Assert.Equal([(WatchEventType.NodeDeleted, "/p/e1"), (WatchEventType.NodeChildrenChanged, "/p")], other.Events());
        Assert.Equal(reply.Zxid, other.Stat("/p").Pzxid);
        Assert.Empty(other.Children("/p"));
    }

    [Fact]
    public void Closing_a_session_deletes_its_uncommitted_ephemerals()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/gone", CreateMode.Ephemeral);
        client.CreateOrFail("/deleted", CreateMode.Ephemeral);
        _driver.AutoPersist = false;
        client.Send(OpCode.Create, new CreateRequest("/coming", [], Acl.Open, CreateMode.Ephemeral));
        client.Send(OpCode.Delete, new DeleteRequest("/deleted", -1));
        client.Send(OpCode.CloseSession, default(EmptyRecord));
        _driver.Persist();
        Assert.Equal(["/gone", "/coming"], Assert.IsType<CloseSessionTransaction>(_driver.Transactions.Last().Record).Paths!);
        Assert.Equal(0, _driver.Replica.Statistics.EphemeralCount);
    }

    [Fact]
    public void Closing_a_session_keeps_a_path_that_another_session_has_recreated()
    {
        TestClient first = _driver.Connect();
        TestClient second = _driver.Connect();
        first.CreateOrFail("/e", CreateMode.Ephemeral);
        _driver.AutoPersist = false;
        first.Send(OpCode.Delete, new DeleteRequest("/e", -1));
        second.Send(OpCode.Create, new CreateRequest("/e", [], Acl.Open, CreateMode.Ephemeral));
        first.Send(OpCode.CloseSession, default(EmptyRecord));
        _driver.Persist();
        _driver.AutoPersist = true;
        second.Next();
        Assert.Equal(second.SessionId, second.Stat("/e").EphemeralOwner);
    }

    [Fact]
    public void Requests_after_CloseSession_are_ignored()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        client.Send(OpCode.CloseSession, default(EmptyRecord));
        client.Send(OpCode.Create, new CreateRequest("/late", [], Acl.Open, CreateMode.Persistent));
        client.Send(OpCode.Exists, new ExistsRequest("/", false));
        _driver.Persist();
        Assert.Equal(1, client.Waiting);
        Assert.Null(_driver.Replica.State.Tree.Find("/late"));
    }

    [Fact]
    public void Session_and_ephemerals_survive_a_lost_connection_until_the_timeout()
    {
        TestClient client = _driver.Connect(4000);
        client.CreateOrFail("/e", CreateMode.Ephemeral);
        client.Disconnect();
        Assert.NotNull(_driver.Replica.State.Tree.Find("/e"));
        Assert.Empty(_driver.Replica.Links);
        _driver.Advance(6001);
        Assert.Null(_driver.Replica.State.Tree.Find("/e"));
    }

    [Fact]
    public void ExpireSession_succeeds_only_once_per_session()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/e", CreateMode.Ephemeral);
        _driver.RunIteration(() => Assert.True(_driver.Replica.ExpireSession(client.SessionId)));
        Assert.Null(_driver.Replica.State.Tree.Find("/e"));
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
        _driver.RunIteration(() => Assert.False(_driver.Replica.ExpireSession(client.SessionId)));
        _driver.RunIteration(() => Assert.False(_driver.Replica.ExpireSession(4711)));
        Assert.Contains(_driver.Trace, trace => trace.Kind == TraceKind.SessionExpired && trace.Id == client.SessionId);
    }

    [Fact]
    public void Closed_session_is_not_expired_later()
    {
        TestClient client = _driver.Connect(4000);
        _driver.AutoPersist = false;
        client.Send(OpCode.CloseSession, default(EmptyRecord));
        _driver.Advance(60_000);
        _driver.Persist();
        Assert.Equal(1, _driver.Transactions.Count(transaction => transaction.Record is CloseSessionTransaction));
    }
}
