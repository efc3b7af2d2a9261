using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Replication;

public sealed class SessionEndTests
{
    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void Each_ended_session_is_reported_once_as_closed_or_as_expired()
    {
        TestClient closing = _driver.Connect();
        TestClient silent = _driver.Connect();
        closing.Call(OpCode.CloseSession, default(EmptyRecord));
        _driver.Advance(60_000);

        Assert.Equal([new ClosedSession(closing.SessionId, "requested by its client", closing.Link.RemoteAddress)], _driver.ClosedSessions);
        Assert.Equal(silent.SessionId, Assert.Single(_driver.Trace, static trace => trace.Kind == TraceKind.SessionExpired).Id);
    }

    [Theory]
    [InlineData(null, false, "bob at ")]
    [InlineData(null, true, "bob at ")]
    [InlineData("CN=orders", true, "CN=orders at ")]
    public void An_expiry_names_the_user_and_the_address_also_after_the_connection_has_ended(string? subject, bool disconnects, string user)
    {
        TestClient client = _driver.Connect(address: "192.0.2.7", certificateSubject: subject);
        client.Call(OpCode.Auth, new AuthPacket(0, "digest", "bob:secret"u8.ToArray()));
        if (disconnects)
            client.Disconnect();

        _driver.Advance(60_000);

        TraceEvent expiry = Assert.Single(_driver.Trace, static trace => trace.Kind == TraceKind.SessionExpired);
        Assert.Equal($"no heartbeat for 10000 ms; last seen on this server: {user}{client.Link.RemoteAddress}", expiry.Detail);
    }

    [Fact]
    public void Restore_ends_all_sessions_and_new_zxids_continue_from_the_restored_zxid()
    {
        TestClient before = _driver.Connect();
        before.CreateOrFail("/old");
        _driver.AutoPersist = false;
        _driver.RunIteration(() => _driver.Replica.Restore(new RecoveredState(new DataTree(), [], Zxid.Create(9, 0))));

        Assert.Equal(CloseReason.StateReplaced, before.Closed);
        Assert.Equal(before.SessionId, Assert.Single(_driver.ClosedSessions).Id);
        _driver.Advance(60_000);
        TestClient after = _driver.Accept();
        _driver.AutoPersist = true;
        after.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        Assert.True(after.ReadConnectResponse().SessionId > before.SessionId);
        Assert.Equal(Zxid.Create(9, 2).Value, after.Create("/old").Zxid);
        Assert.DoesNotContain(_driver.Trace, static trace => trace.Kind == TraceKind.SessionExpired);
    }
}
