using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Members without a leader serve reads, as with Apache's <c>readonlymode.enabled</c>.</summary>
public sealed class ReadOnlyModeTests
{
    [Fact]
    public void A_member_without_a_leader_serves_reads_and_refuses_everything_else()
    {
        ScriptedEnsemble world = World();
        world.Leader.Connect().Made("/a", data: [7]);
        world.Settle();
        ScriptedMember alone = Isolated(world);
        TestClient client = ReadOnly(alone);
        Assert.Equal((true, true), (client.Handshake.ReadOnly, alone.Replica!.IsReadOnly));
        Assert.True(alone.Replica.ServesClients);
        Assert.Equal([7], client.GetData("/a", watch: true).Read<GetDataResponse>().Data);
        Assert.Equal(["a", "zookeeper"], client.Children("/").Order(StringComparer.Ordinal));

        long zxid = alone.Replica.LastProcessed.Value;
        Reply[] refused =
        [
            client.Create("/b"), client.Create2("/b"), client.Delete("/a"), client.SetData("/a", []),
            client.Call(OpCode.SetAcl, new SetAclRequest("/a", Acl.Open, -1)),
            client.Call(OpCode.Sync, new SyncRequest("/")), client.Multi(),
            client.Call(OpCode.DeleteContainer, new DeleteRequest("/a", -1)),
        ];
        Assert.All(refused, reply => Assert.Equal((ErrorCode.NotReadOnly, zxid), (reply.Error, reply.Zxid)));
        client.Send(OpCode.Ping, default(EmptyRecord));
        Assert.Equal(ErrorCode.Ok, client.Next().Error);
        Assert.Equal(ErrorCode.Ok, client.AddDigest("me:secret").Error);
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        Assert.Equal(CloseReason.SessionClosed, client.Closed);
    }

    [Fact]
    public void Only_clients_that_allow_read_only_mode_are_accepted()
    {
        ScriptedEnsemble world = World();
        ScriptedMember alone = Isolated(world);
        TestClient writer = alone.Accept();
        writer.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        TestClient old = alone.Accept();
        old.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], null));
        Assert.Equal((CloseReason.NotServing, CloseReason.NotServing), (writer.Closed, old.Closed));
        Assert.Equal(0, writer.Waiting + old.Waiting);

        TestClient ahead = alone.Accept();
        ahead.SendConnect(new ConnectRequest(0, long.MaxValue, 10_000, 0, new byte[16], true));
        Assert.Equal((CloseReason.ClientAhead, 0), (ahead.Closed, ahead.Waiting));
    }

    [Fact]
    public void Connection_is_closed_without_a_response_if_local_sessions_are_disabled()
    {
        ScriptedEnsemble world = World(local: false);
        ScriptedMember alone = Isolated(world);
        TestClient client = alone.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        Assert.Equal((CloseReason.NotServing, 0), (client.Closed, client.Waiting));
    }

    [Fact]
    public void Global_session_is_not_resumed_and_not_reported_as_expired_while_it_may_exist()
    {
        ScriptedEnsemble world = World();
        TestClient global = world.Leader.Connect();
        global.Made("/e", CreateMode.Ephemeral);
        world.Settle();
        ScriptedMember alone = Isolated(world);

        // This session is now global, but the isolated member cannot know that, because the client reports no later zxid.
        TestClient unheard = world.Leader.Connect();
        unheard.Made("/f", CreateMode.Ephemeral);
        foreach (TestClient client in new[] { global, unheard })
        {
            TestClient refused = alone.Accept();
            refused.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, client.Handshake.Password, true));
            Assert.Equal((CloseReason.NotServing, 0), (refused.Closed, refused.Waiting));
        }

        // The server reports an expiry for a wrong password, and for an unknown session whose client's last zxid it has applied.
        ConnectRequest[] hopeless =
        [
            new(0, 0, 10_000, unheard.SessionId, new byte[16], true),
            new(0, 1, 10_000, unheard.SessionId, unheard.Handshake.Password, true),
        ];
        foreach (ConnectRequest request in hopeless)
        {
            TestClient stranger = alone.Accept();
            stranger.SendConnect(request);
            ConnectResponse answer = stranger.ReadConnectResponse();
            Assert.Equal((0, 0L, true), (answer.TimeoutMilliseconds, answer.SessionId, answer.ReadOnly));
            Assert.Equal(CloseReason.HandshakeRefused, stranger.Closed);
        }
    }

    [Fact]
    public void Local_session_with_an_upgrade_in_flight_is_not_reported_as_expired()
    {
        ScriptedEnsemble world = World();
        ScriptedMember alone = world.Followers[0];
        TestClient client = alone.Connect();
        long seen = client.Exists("/").Zxid;
        Assert.True(seen > 0);
        world.Isolate(alone);
        client.Send(OpCode.Create, new CreateRequest("/e", [], Acl.Open, CreateMode.Ephemeral));
        world.Until(() => alone.Replica!.IsReadOnly, "it is read-only");
        TestClient early = alone.Accept();
        early.SendConnect(new ConnectRequest(0, seen, 10_000, client.SessionId, client.Handshake.Password, true));
        Assert.Equal((CloseReason.NotServing, 0), (early.Closed, early.Waiting));

        world.Heal();
        world.Settle();
        TestClient back = alone.Reattach(client, seen);
        Assert.Equal(client.SessionId, back.SessionId);
        Assert.Equal("/e", back.Made("/e", CreateMode.Ephemeral));
    }

    [Fact]
    public void Read_only_session_can_be_resumed_and_expires_normally()
    {
        ScriptedEnsemble world = World();
        ScriptedMember alone = Isolated(world);
        TestClient client = ReadOnly(alone, timeout: 1000);
        TestClient again = ReadOnly(alone, client, timeout: 1000);
        Assert.Equal((client.SessionId, CloseReason.SessionMovedHere), (again.SessionId, client.Closed));
        Assert.Equal(ErrorCode.Ok, again.Exists("/").Error);
        world.Pass(2500);
        Assert.Equal(CloseReason.SessionExpired, again.Closed);
        Assert.Empty(alone.Replica!.LocalSessions);
    }

    [Fact]
    public void Read_only_mode_starts_two_seconds_after_the_leader_is_lost()
    {
        ScriptedEnsemble world = World();
        ScriptedMember alone = world.Followers[0];
        world.Isolate(alone);
        world.Until(() => !alone.Replica!.IsServing, "its leader is lost");
        long since = world.Now;
        TestClient client = alone.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        TestClient writer = alone.Accept();
        writer.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        world.Pass(700);
        Assert.Equal(0, client.Waiting);
        Assert.False(alone.Replica!.IsReadOnly || alone.Replica.ServesClients);
        world.Until(() => alone.Replica.IsReadOnly, "it is read-only");
        Assert.InRange(world.Now - since, 2000, 2100);
        TestClient late = ReadOnly(alone);
        Assert.True(late.Handshake.ReadOnly);
        Assert.Equal(CloseReason.NotServing, writer.Closed);
    }

    [Fact]
    public void Member_suspended_for_a_full_disk_does_not_enter_read_only_mode()
    {
        ScriptedEnsemble world = World();
        ScriptedMember full = world.Followers[0];
        full.Turn(static replica => replica.SetDiskReserve(true));
        world.Until(() => full.Replica!.Status.IsResting, "it rests");
        world.Pass(5_000);
        Assert.Equal((true, false), (full.Replica!.Status.IsResting, full.Replica.IsReadOnly));
    }

    [Fact]
    public void Election_ends_read_only_mode_and_closes_its_connections_and_sessions()
    {
        ScriptedEnsemble world = World();
        ScriptedMember alone = Isolated(world);
        TestClient client = ReadOnly(alone);
        client.GetData("/zookeeper", watch: true);
        Assert.Equal(1, alone.Replica!.State.Watches!.Count);
        world.Heal();
        world.Settle();
        Assert.False(alone.Replica.IsReadOnly);
        Assert.Equal((CloseReason.NotServing, 0), (client.Closed, client.Waiting));
        Assert.Equal((0, 0), (alone.Replica.LocalSessions.Count, alone.Replica.State.Watches!.Count));

        TestClient back = alone.Accept();
        back.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, client.Handshake.Password, true));
        ConnectResponse answer = back.ReadConnectResponse();
        Assert.Equal((0L, false), (answer.SessionId, answer.ReadOnly));
        TestClient fresh = alone.Accept();
        fresh.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        Assert.False(fresh.ReadConnectResponse().ReadOnly);
        Assert.Equal("/a", fresh.Made("/a"));
    }

    [Fact]
    public void Existing_clients_wait_for_the_next_leader_while_read_only_clients_are_served()
    {
        ScriptedEnsemble world = World(syncLimit: 30);
        ScriptedMember alone = world.Followers[0];
        TestClient held = alone.Connect();
        Assert.Equal("/a", held.Made("/a"));
        world.Isolate(alone);
        world.Until(() => alone.Replica!.IsReadOnly, "it is read-only");
        int ping = held.Send(OpCode.Exists, new ExistsRequest("/a", false));
        TestClient reader = ReadOnly(alone);
        world.Pass(300);
        Assert.Equal((CloseReason.None, 0), (held.Closed, held.Waiting));
        world.Heal();
        world.Settle();
        Assert.Equal(CloseReason.NotServing, reader.Closed);
        Assert.Equal(CloseReason.None, held.Closed);
        Assert.Equal(ping, held.Next().Header.Xid);
        Assert.Equal("/b", held.Made("/b"));
    }

    [Fact]
    public void Member_started_without_a_quorum_serves_its_recovered_data()
    {
        ScriptedEnsemble world = World();
        world.Leader.Connect().Made("/a");
        world.Settle();
        ScriptedMember[] all = [.. world.Members];
        foreach (ScriptedMember member in all)
            world.Crash(member);
        all[1].Start();
        world.Until(() => all[1].Replica!.IsReadOnly, "it is read-only");
        TestClient client = ReadOnly(all[1]);
        Assert.Equal(ErrorCode.Ok, client.Exists("/a").Error);
        Zxid at = all[1].Replica!.LastProcessed;
        all[0].Start();
        all[2].Start();
        world.Settle();
        Assert.True(all[1].Replica!.LastProcessed >= at);
        Assert.Equal(CloseReason.NotServing, client.Closed);
    }

    [Fact]
    public void Leader_with_LeaderServes_off_rejects_clients_until_it_becomes_a_follower()
    {
        ScriptedEnsemble world = new(options: static options => options with { LeaderServes = false });
        ScriptedMember leader = world.Leader;
        TestClient refused = leader.Accept();
        refused.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        Assert.Equal((CloseReason.NotServing, 0), (refused.Closed, refused.Waiting));
        Assert.False(leader.Replica!.ServesClients);
        TestClient client = world.Followers[0].Connect();
        Assert.Equal("/a", client.Made("/a"));

        world.Isolate(leader);
        world.Until(() => world.Members.Any(m => m != leader && m.IsLeading), "another one leads");
        world.Heal();
        world.Settle();
        Assert.True(leader.Replica.ServesClients);
        Assert.Equal("/b", leader.Connect().Made("/b"));
        Assert.False(world.Leader.Replica!.ServesClients);
        if (client.Closed == CloseReason.None)
            client.Exists("/a");
    }

    private static ScriptedEnsemble World(bool local = true, int syncLimit = 5) => new(
        options: options => options with { LocalSessions = local, UpgradesLocalSessions = local, ReadOnlyMode = true },
        syncLimit: syncLimit);

    /// <summary>Isolates a follower and waits until it is read-only.</summary>
    private static ScriptedMember Isolated(ScriptedEnsemble world)
    {
        ScriptedMember alone = world.Followers[0];
        world.Isolate(alone);
        world.Until(() => alone.Replica!.IsReadOnly, "it is read-only");
        return alone;
    }

    private static TestClient ReadOnly(ScriptedMember member, TestClient? earlier = null, int timeout = 10_000)
    {
        TestClient client = member.Accept();
        client.SendConnect(new ConnectRequest(0, 0, timeout, earlier?.SessionId ?? 0, earlier?.Handshake.Password ?? new byte[16], true));
        client.Handshake = client.ReadConnectResponse();
        Assert.NotEqual(0, client.SessionId);
        return client;
    }
}
