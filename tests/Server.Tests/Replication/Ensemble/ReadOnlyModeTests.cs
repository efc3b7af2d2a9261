using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Members without a leader serve reads, as with Apache's <c>readonlymode.enabled</c>.</summary>
public sealed class ReadOnlyModeTests
{
    [Fact]
    public void Read_only_member_without_a_leader_serves_reads_and_refuses_writes()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        cluster.Leader.Connect().CreateOrFail("/a", data: [7]);
        cluster.Settle();
        ScriptedMember alone = Isolated(cluster);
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
    public void Read_only_member_accepts_only_clients_that_allow_read_only_mode()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember alone = Isolated(cluster);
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
    public void Read_only_member_closes_new_connections_without_a_response_if_local_sessions_are_disabled()
    {
        ScriptedEnsemble cluster = NewEnsemble(local: false);
        ScriptedMember alone = Isolated(cluster);
        TestClient client = alone.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        Assert.Equal((CloseReason.NotServing, 0), (client.Closed, client.Waiting));
    }

    [Fact]
    public void Read_only_member_neither_resumes_nor_expires_a_global_session_that_may_still_exist()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        TestClient global = cluster.Leader.Connect();
        global.CreateOrFail("/e", CreateMode.Ephemeral);
        cluster.Settle();
        ScriptedMember alone = Isolated(cluster);

        // The ephemeral makes this session global. The isolated member cannot tell that it has missed that change, because the handshake
        // below reports a last seen zxid of 0.
        TestClient unheard = cluster.Leader.Connect();
        unheard.CreateOrFail("/f", CreateMode.Ephemeral);
        foreach (TestClient client in new[] { global, unheard })
        {
            TestClient refused = alone.Accept();
            refused.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, client.Handshake.Password, true));
            Assert.Equal((CloseReason.NotServing, 0), (refused.Closed, refused.Waiting));
        }

        // The member does report a session as expired in two cases: the password is wrong, or the session is unknown even though the member
        // has applied the client's last seen zxid.
        ConnectRequest[] hopeless =
        [
            new(0, 0, 10_000, unheard.SessionId, new byte[16], true),
            new(0, 1, 10_000, unheard.SessionId, unheard.Handshake.Password, true),
        ];
        foreach (ConnectRequest request in hopeless)
        {
            TestClient outsider = alone.Accept();
            outsider.SendConnect(request);
            ConnectResponse response = outsider.ReadConnectResponse();
            Assert.Equal((0, 0L, true), (response.TimeoutMilliseconds, response.SessionId, response.ReadOnly));
            Assert.Equal(CloseReason.HandshakeRefused, outsider.Closed);
        }
    }

    [Fact]
    public void Read_only_member_does_not_report_a_local_session_as_expired_while_it_is_being_made_global()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember alone = cluster.Followers[0];
        TestClient client = alone.Connect();
        long seen = client.Exists("/").Zxid;
        Assert.True(seen > 0);
        cluster.Isolate(alone);
        client.Send(OpCode.Create, new CreateRequest("/e", [], Acl.Open, CreateMode.Ephemeral));
        cluster.Until(() => alone.Replica!.IsReadOnly, "the member is read-only");
        TestClient early = alone.Accept();
        early.SendConnect(new ConnectRequest(0, seen, 10_000, client.SessionId, client.Handshake.Password, true));
        Assert.Equal((CloseReason.NotServing, 0), (early.Closed, early.Waiting));

        cluster.Heal();
        cluster.Settle();
        TestClient back = alone.Reattach(client, seen);
        Assert.Equal(client.SessionId, back.SessionId);
        Assert.Equal("/e", back.CreateOrFail("/e", CreateMode.Ephemeral));
    }

    [Fact]
    public void Read_only_session_can_be_resumed_and_expires_normally()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember alone = Isolated(cluster);
        TestClient client = ReadOnly(alone, timeout: 1000);
        TestClient again = ReadOnly(alone, client, timeout: 1000);
        Assert.Equal((client.SessionId, CloseReason.SessionMovedHere), (again.SessionId, client.Closed));
        Assert.Equal(ErrorCode.Ok, again.Exists("/").Error);
        cluster.Pass(2500);
        Assert.Equal(CloseReason.SessionExpired, again.Closed);
        Assert.Empty(alone.Replica!.LocalSessions);
    }

    [Fact]
    public void Read_only_mode_starts_two_seconds_after_the_leader_is_lost()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember alone = cluster.Followers[0];
        cluster.Isolate(alone);
        cluster.Until(() => !alone.Replica!.IsServing, "its leader is lost");
        long since = cluster.Now;
        TestClient client = alone.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        TestClient writer = alone.Accept();
        writer.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        cluster.Pass(700);
        Assert.Equal(0, client.Waiting);
        Assert.False(alone.Replica!.IsReadOnly || alone.Replica.ServesClients);
        cluster.Until(() => alone.Replica.IsReadOnly, "the member is read-only");
        Assert.InRange(cluster.Now - since, 2000, 2100);
        TestClient late = ReadOnly(alone);
        Assert.True(late.Handshake.ReadOnly);
        Assert.Equal(CloseReason.NotServing, writer.Closed);
    }

    [Fact]
    public void Member_suspended_for_a_full_disk_does_not_enter_read_only_mode()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember full = cluster.Followers[0];
        full.RunIteration(static replica => replica.SetDiskReserve(true));
        cluster.Until(() => full.Replica!.Status.IsSuspendedForDisk, "the member is suspended");
        cluster.Pass(5_000);
        Assert.Equal((true, false), (full.Replica!.Status.IsSuspendedForDisk, full.Replica.IsReadOnly));
    }

    [Fact]
    public void Member_leaves_read_only_mode_and_closes_its_read_only_sessions_when_it_finds_a_leader()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        ScriptedMember alone = Isolated(cluster);
        TestClient client = ReadOnly(alone);
        client.GetData("/zookeeper", watch: true);
        Assert.Equal(1, alone.Replica!.State.Watches!.Count);
        cluster.Heal();
        cluster.Settle();
        Assert.False(alone.Replica.IsReadOnly);
        Assert.Equal((CloseReason.NotServing, 0), (client.Closed, client.Waiting));
        Assert.Equal((0, 0), (alone.Replica.LocalSessions.Count, alone.Replica.State.Watches!.Count));

        TestClient back = alone.Accept();
        back.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, client.Handshake.Password, true));
        ConnectResponse response = back.ReadConnectResponse();
        Assert.Equal((0L, false), (response.SessionId, response.ReadOnly));
        TestClient fresh = alone.Accept();
        fresh.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        Assert.False(fresh.ReadConnectResponse().ReadOnly);
        Assert.Equal("/a", fresh.CreateOrFail("/a"));
    }

    [Fact]
    public void Member_without_a_leader_serves_read_only_clients_while_its_read_write_clients_wait_for_a_leader()
    {
        ScriptedEnsemble cluster = NewEnsemble(syncLimit: 30);
        ScriptedMember alone = cluster.Followers[0];
        TestClient held = alone.Connect();
        Assert.Equal("/a", held.CreateOrFail("/a"));
        cluster.Isolate(alone);
        cluster.Until(() => alone.Replica!.IsReadOnly, "the member is read-only");
        int ping = held.Send(OpCode.Exists, new ExistsRequest("/a", false));
        TestClient reader = ReadOnly(alone);
        cluster.Pass(300);
        Assert.Equal((CloseReason.None, 0), (held.Closed, held.Waiting));
        cluster.Heal();
        cluster.Settle();
        Assert.Equal(CloseReason.NotServing, reader.Closed);
        Assert.Equal(CloseReason.None, held.Closed);
        Assert.Equal(ping, held.Next().Header.Xid);
        Assert.Equal("/b", held.CreateOrFail("/b"));
    }

    [Fact]
    public void Member_started_without_a_quorum_serves_its_recovered_data()
    {
        ScriptedEnsemble cluster = NewEnsemble();
        cluster.Leader.Connect().CreateOrFail("/a");
        cluster.Settle();
        ScriptedMember[] all = [.. cluster.Members];
        foreach (ScriptedMember member in all)
            cluster.Crash(member);
        all[1].Start();
        cluster.Until(() => all[1].Replica!.IsReadOnly, "the member is read-only");
        TestClient client = ReadOnly(all[1]);
        Assert.Equal(ErrorCode.Ok, client.Exists("/a").Error);
        Zxid at = all[1].Replica!.LastProcessed;
        all[0].Start();
        all[2].Start();
        cluster.Settle();
        Assert.True(all[1].Replica!.LastProcessed >= at);
        Assert.Equal(CloseReason.NotServing, client.Closed);
    }

    [Fact]
    public void Leader_with_LeaderServes_off_rejects_clients_until_it_becomes_a_follower()
    {
        ScriptedEnsemble cluster = new(options: static options => options with { LeaderServes = false });
        ScriptedMember leader = cluster.Leader;
        TestClient refused = leader.Accept();
        refused.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        Assert.Equal((CloseReason.NotServing, 0), (refused.Closed, refused.Waiting));
        Assert.False(leader.Replica!.ServesClients);
        TestClient client = cluster.Followers[0].Connect();
        Assert.Equal("/a", client.CreateOrFail("/a"));

        cluster.Isolate(leader);
        cluster.Until(() => cluster.Members.Any(m => m != leader && m.IsLeading), "another member leads");
        cluster.Heal();
        cluster.Settle();
        Assert.True(leader.Replica.ServesClients);
        Assert.Equal("/b", leader.Connect().CreateOrFail("/b"));
        Assert.False(cluster.Leader.Replica!.ServesClients);
        if (client.Closed == CloseReason.None)
            client.Exists("/a");
    }

    private static ScriptedEnsemble NewEnsemble(bool local = true, int syncLimit = 5) => new(
        options: options => options with { LocalSessions = local, UpgradesLocalSessions = local, ReadOnlyMode = true },
        syncLimit: syncLimit);

    /// <summary>Isolates a follower and waits until it is read-only.</summary>
    private static ScriptedMember Isolated(ScriptedEnsemble cluster)
    {
        ScriptedMember alone = cluster.Followers[0];
        cluster.Isolate(alone);
        cluster.Until(() => alone.Replica!.IsReadOnly, "the member is read-only");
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
