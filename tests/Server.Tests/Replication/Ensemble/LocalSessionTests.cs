using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Sessions local to one member, as with Apache's <c>localSessionsEnabled</c> and <c>localSessionsUpgradingEnabled</c>.</summary>
public sealed class LocalSessionTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Local_session_opens_and_closes_without_a_transaction(long sid)
    {
        ScriptedEnsemble world = World();
        ScriptedMember member = world[sid];
        Zxid before = member.Replica!.LastProcessed;
        TestClient client = member.Connect();
        Assert.Equal(before, member.Replica.LastProcessed);
        Assert.Equal(sid, client.SessionId >> 56);
        Assert.Single(member.Replica.LocalSessions);

        Assert.Equal("/a", client.Made("/a"));
        Assert.Equal(ErrorCode.Ok, client.SetData("/a", [1]).Error);
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Sync, new SyncRequest("/")).Error);
        Reply end = client.Call(OpCode.CloseSession, default(EmptyRecord));
        Assert.Equal(ErrorCode.Ok, end.Error);
        Assert.Equal(member.Replica.LastSeen.Value, end.Zxid);
        Assert.Equal(2, (int)(member.Replica.LastProcessed.Value & int.MaxValue));
        Assert.Equal(CloseReason.SessionClosed, client.Closed);
        world.Settle();
        Assert.All(world.Members, static m => Assert.Equal((0, 0), (m.Replica!.State.Sessions.Count, m.Replica.LocalSessions.Count)));
        Assert.DoesNotContain(Log(world), static t => t.Record is CreateSessionTransaction or CloseSessionTransaction);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void First_ephemeral_upgrades_a_local_session_to_a_global_one(long sid)
    {
        ScriptedEnsemble world = World();
        TestClient client = world[sid].Connect();
        Assert.Equal("/e", client.Made("/e", CreateMode.Ephemeral));
        Assert.Equal(client.SessionId, client.Stat("/e").EphemeralOwner);
        Assert.Equal("/f0000000001", client.Made("/f", CreateMode.EphemeralSequential));
        world.Settle();
        Assert.Single(Log(world), t => t.Record is CreateSessionTransaction && t.Header.SessionId == client.SessionId);
        Assert.All(world.Members, static m => Assert.Equal((1, 0), (m.Replica!.State.Sessions.Count, m.Replica.LocalSessions.Count)));

        // The session can now move, and closing it takes effect on all members.
        TestClient moved = world[sid % 4 + 1].Reattach(client);
        Assert.Equal(client.SessionId, moved.SessionId);
        Assert.Equal(ErrorCode.Ok, moved.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        world.Settle();
        Assert.All(world.Members, static m => Assert.Null(m.Replica!.State.Tree.Find("/e")));
    }

    [Fact]
    public void Ephemeral_in_a_multi_upgrades_the_session_and_later_requests_keep_their_order()
    {
        ScriptedEnsemble world = World();
        TestClient client = world.Followers[0].Connect();
        int multi = client.Send(OpCode.Multi, new MultiRequest([Create("/p", CreateMode.Persistent), Create("/p/x", CreateMode.Persistent), Create("/e", CreateMode.Ephemeral)]));
        int read = client.Send(OpCode.Exists, new ExistsRequest("/e", false));
        int close = client.Send(OpCode.CloseSession, default(EmptyRecord));
        Assert.Equal(multi, client.Next().Header.Xid);
        Reply seen = client.Next();
        Assert.Equal((read, client.SessionId), (seen.Header.Xid, seen.Read<ExistsResponse>().Stat.EphemeralOwner));
        Assert.Equal(close, client.Next().Header.Xid);
        world.Settle();
        Assert.Single(Log(world), static t => t.Record is CreateSessionTransaction);
        Assert.Single(Log(world), static t => t.Record is CloseSessionTransaction);
        Assert.All(world.Members, static m => Assert.Null(m.Replica!.State.Tree.Find("/e")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Local_session_cannot_create_ephemerals_if_upgrades_are_disabled(bool atLeader)
    {
        ScriptedEnsemble world = World(upgrades: false);
        TestClient client = (atLeader ? world.Leader : world.Followers[0]).Connect();
        Assert.Equal(ErrorCode.EphemeralOnLocalSession, client.Create("/e", mode: CreateMode.Ephemeral).Error);
        Assert.Equal(ErrorCode.EphemeralOnLocalSession, client.Create2("/e", mode: CreateMode.EphemeralSequential).Error);

        // An Apache leader cannot tell a learner's local session from an expired one. For a multi, the client gets the leader's error.
        IReadOnlyList<MultiResult> results = client.MultiResults(Create("/p", CreateMode.Persistent), Create("/e", CreateMode.Ephemeral));
        Assert.Equal(
            [ErrorCode.Ok, atLeader ? ErrorCode.EphemeralOnLocalSession : ErrorCode.SessionExpired], results.Select(static result => result.Error));
        Assert.Equal("/p", client.Made("/p"));
        Assert.DoesNotContain(Log(world), static t => t.Record is CreateSessionTransaction);
        world.Settle();
    }

    [Fact]
    public void Local_session_can_be_resumed_only_on_its_own_server()
    {
        ScriptedEnsemble world = World();
        TestClient client = world.Followers[0].Connect();
        client.Made("/a");
        world.Settle();
        foreach (ScriptedMember other in new[] { world.Leader, world.Followers[1], world[4] })
        {
            TestClient stranger = other.Reattach(client);
            Assert.Equal((0L, CloseReason.HandshakeRefused), (stranger.SessionId, stranger.Closed));
        }

        TestClient again = world.Followers[0].Reattach(client);
        Assert.Equal(client.SessionId, again.SessionId);
        Assert.Equal(CloseReason.SessionMovedHere, client.Closed);
        Assert.Equal("/b", again.Made("/b"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Resumed_local_session_sees_the_writes_of_its_previous_connection(bool atLeader)
    {
        ScriptedEnsemble world = World();
        ScriptedMember member = atLeader ? world.Leader : world.Followers[0];
        TestClient client = member.Connect();
        client.Send(OpCode.Create, new CreateRequest("/late", [], Acl.Open, CreateMode.Persistent));
        TestClient again = member.Reattach(client);
        Assert.Equal(client.SessionId, again.SessionId);
        Assert.Equal(ErrorCode.Ok, again.Exists("/late").Error);

        again.Send(OpCode.Create, new CreateRequest("/mine", [], Acl.Open, CreateMode.Ephemeral));
        TestClient upgraded = member.Reattach(again);
        Assert.Equal(client.SessionId, upgraded.SessionId);
        Assert.Equal(client.SessionId, upgraded.Stat("/mine").EphemeralOwner);
        world.Settle();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Silent_local_session_expires_on_its_server_without_a_transaction(long sid)
    {
        ScriptedEnsemble world = World();
        Zxid before = world.Leader.Replica!.LastProcessed;
        TestClient silent = world[sid].Connect(timeout: 1000);
        TestClient lively = world[sid].Connect(timeout: 1000);
        for (int i = 0; i < 10; i++)
        {
            world.Pass(400);
            lively.Send(OpCode.Ping, default(EmptyRecord));
            Assert.Equal(WellKnownXid.Ping, lively.Next().Header.Xid);
        }

        Assert.Equal(CloseReason.SessionExpired, silent.Closed);
        Assert.Equal(0, world[sid].Reattach(silent).SessionId);
        Assert.Equal(ErrorCode.Ok, lively.Exists("/").Error);
        Assert.Single(world[sid].Replica!.LocalSessions);
        Assert.Equal(before, world.Leader.Replica.LastProcessed);
    }

    [Fact]
    public void Upgraded_session_is_expired_by_the_leader()
    {
        ScriptedEnsemble world = World();
        TestClient client = world.Followers[0].Connect(timeout: 1000);
        client.Made("/e", CreateMode.Ephemeral);
        for (int i = 0; i < 10; i++)
        {
            world.Pass(400);
            client.Send(OpCode.Ping, default(EmptyRecord));
            Assert.Equal(WellKnownXid.Ping, client.Next().Header.Xid);
        }

        world.Pass(2500);
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
        Assert.Single(Log(world), static t => t.Record is CloseSessionTransaction);
        Assert.All(world.Members, static m => Assert.Null(m.Replica!.State.Tree.Find("/e")));
    }

    [Fact]
    public void Local_session_and_its_connection_survive_a_failover()
    {
        ScriptedEnsemble world = World();
        ScriptedMember follower = world.Followers[0];
        TestClient client = follower.Connect();
        client.Made("/a");
        world.Settle();
        world.Crash(world.Leader);
        world.Until(() => world.Members.Any(static m => m.IsLeading) && follower.Replica!.IsServing, "another one leads");
        Assert.Equal(CloseReason.None, client.Closed);
        Assert.Equal("/b", client.Made("/b"));
        Assert.Equal("/e", client.Made("/e", CreateMode.Ephemeral));
        Assert.Equal(client.SessionId, client.Stat("/e").EphemeralOwner);
    }

    [Fact]
    public void Failed_upgrade_leaves_the_session_local()
    {
        ScriptedEnsemble world = World();
        ScriptedMember follower = world.Followers[0];
        TestClient client = follower.Connect();
        ScriptedMember leader = world.Leader;
        world.Cut(leader, follower);
        world.Crash(leader);
        client.Send(OpCode.Create, new CreateRequest("/e", [], Acl.Open, CreateMode.Ephemeral));
        world.Heal();
        world.Until(() => world.Members.Any(static m => m.IsLeading) && follower.Replica!.IsServing, "another one leads");
        Assert.Equal(CloseReason.OutcomeUnknown, client.Closed);
        Assert.Single(follower.Replica!.LocalSessions);

        TestClient again = follower.Reattach(client);
        Assert.Equal(client.SessionId, again.SessionId);
        Assert.Equal(ErrorCode.NoNode, again.Exists("/e").Error);
        Assert.Equal("/e", again.Made("/e", CreateMode.Ephemeral));
        Assert.Empty(follower.Replica.LocalSessions);
        Assert.Equal(client.SessionId, again.Stat("/e").EphemeralOwner);
    }

    [Fact]
    public void Leader_keeps_no_state_for_local_sessions_of_followers()
    {
        ScriptedEnsemble world = World(upgrades: false);
        for (int i = 0; i < 20; i++)
        {
            TestClient client = world.Followers[0].Connect();
            client.Made($"/{i}");
            Assert.Equal(ErrorCode.Ok, client.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        }

        world.Settle();
        Assert.Equal(0, world.Leader.Replica!.KnownCallers);
    }

    private static ScriptedEnsemble World(bool upgrades = true) =>
        new(observers: 1, options: options => options with { LocalSessions = true, UpgradesLocalSessions = upgrades });

    private static List<Transaction> Log(ScriptedEnsemble world) => [.. world.Leader.Log.Select(static entry => TransactionCodec.Read(entry.Bytes))];

    private static MultiOperation Create(string path, CreateMode mode) => new(OpCode.Create, path, [], [.. Acl.Open], mode);
}
