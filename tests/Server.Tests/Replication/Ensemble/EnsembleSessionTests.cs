using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Replication.Ensemble;

public sealed class EnsembleSessionTests
{
    private const int Timeout = 1000;

    [Fact]
    public void Old_connection_of_a_session_that_moved_to_another_server_can_read_but_not_write()
    {
        ScriptedEnsemble cluster = new();
        TestClient old = cluster.Followers[0].Connect();
        old.CreateOrFail("/a");
        cluster.Settle();
        TestClient moved = cluster.Followers[1].Reattach(old);
        Assert.Equal(old.SessionId, moved.SessionId);
        Assert.Equal(ErrorCode.Ok, old.Exists("/a").Error);
        Assert.Equal("/b", moved.CreateOrFail("/b"));

        old.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        cluster.Pass(100);
        Assert.Equal(0, old.Waiting);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(0, moved.Stat("/a").Version);
        cluster.Settle();
    }

    [Fact]
    public void Session_can_move_from_the_leader_to_a_follower_and_back()
    {
        ScriptedEnsemble cluster = new();
        TestClient atLeader = cluster.Leader.Connect();
        atLeader.CreateOrFail("/a");
        cluster.Settle();
        TestClient atFollower = cluster.Followers[0].Reattach(atLeader);
        atLeader.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        cluster.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, atLeader.Closed);

        TestClient again = cluster.Leader.Reattach(atFollower);
        Assert.Equal(ErrorCode.Ok, again.SetData("/a", [1]).Error);
        atFollower.Send(OpCode.SetData, new SetDataRequest("/a", [2], -1), xid: 1000);
        cluster.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, atFollower.Closed);
        Assert.Equal(1, again.Stat("/a").Version);
    }

    /// <summary>
    /// The session's previous server keeps the old connection open, and a new leader does not know which server owns a session.
    /// </summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void After_a_leader_change_a_write_on_the_old_connection_of_a_moved_session_is_rejected(bool isGraceful, bool hasWritten)
    {
        ScriptedEnsemble cluster = new(historyBytes: 1 << 20);
        ScriptedMember leader = cluster.Leader;
        ScriptedMember[] followers = cluster.Followers;
        TestClient old = followers[0].Connect();
        TestClient staying = followers[0].Connect();
        old.CreateOrFail("/a");
        cluster.Settle();
        TestClient moved = followers[1].Reattach(old);
        if (hasWritten)
            Assert.Equal(ErrorCode.Ok, moved.SetData("/a", [2]).Error);
        if (isGraceful)
            leader.RunIteration(replica => replica.Ensemble!.TransferLeadershipTo(followers[1].Sid));
        else
            cluster.Crash(leader);
        cluster.Until(() => followers.Any(static member => member.IsLeading), "another member leads");
        cluster.Settle();

        old.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        cluster.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(hasWritten ? 1 : 0, moved.Stat("/a").Version);
        Assert.Equal(ErrorCode.Ok, moved.SetData("/a", [3]).Error);
        Assert.Equal("/b", staying.CreateOrFail("/b"));
    }

    [Fact]
    public void Former_leader_rejects_a_write_on_the_old_connection_of_a_session_that_moved_to_another_server()
    {
        ScriptedEnsemble cluster = new(historyBytes: 1 << 20);
        ScriptedMember former = cluster.Leader;
        ScriptedMember[] followers = cluster.Followers;
        TestClient old = former.Connect();
        old.CreateOrFail("/a");
        cluster.Settle();
        TestClient moved = followers[0].Reattach(old);
        former.RunIteration(replica => replica.Ensemble!.TransferLeadershipTo(followers[1].Sid));
        cluster.Until(() => followers[1].IsLeading, "the successor leads");
        cluster.Settle();
        old.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        cluster.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(0, moved.Stat("/a").Version);
    }

    /// <summary>
    /// The session's creation is committed but not yet applied on the leader, which must not report the session as missing.
    /// </summary>
    [Fact]
    public void Leader_resumes_a_session_that_only_the_followers_have_applied_so_far()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        leader.HoldApplying();
        TestClient atFollower = cluster.Followers[0].Connect();
        TestClient atLeader = BeginResume(atFollower, leader);
        cluster.Drain();
        Assert.Equal(0, atLeader.Waiting);
        Assert.Equal(CloseReason.None, atLeader.Closed);

        leader.ResumeApplying();
        Assert.Equal(atFollower.SessionId, atLeader.ReadConnectResponse().SessionId);
        Assert.Equal("/a", atLeader.CreateOrFail("/a"));
    }

    /// <summary>The client moves to another server before the session's creation is applied on the leader.</summary>
    [Fact]
    public void Old_connection_of_a_moved_session_is_rejected_even_before_the_leader_has_applied_the_session()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        ScriptedMember[] followers = cluster.Followers;
        leader.HoldApplying();
        TestClient old = followers[0].Connect();
        TestClient back = BeginResume(old, followers[1]);
        cluster.Drain();
        Assert.Equal(0, back.Waiting);
        old.Send(OpCode.Create, new CreateRequest("/late", [], Acl.Open, CreateMode.Persistent));
        cluster.Drain();
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);

        leader.ResumeApplying();
        Assert.Equal(old.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/a", back.CreateOrFail("/a"));
        Assert.Equal(["a", "zookeeper"], back.Children("/").Order(StringComparer.Ordinal));
    }

    /// <summary>
    /// The followers could commit without the leader's disk, but its backlog would fill up.
    /// </summary>
    [Fact]
    public void Leader_with_a_hanging_disk_is_replaced()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember hung = cluster.Leader;
        ScriptedMember[] followers = cluster.Followers;
        TestClient client = followers[0].Connect();
        cluster.Settle();
        hung.IsDiskHeld = true;
        client.CreateOrFail("/a");
        TestClient back = BeginResume(client, followers[1]);
        cluster.Pass(3 * cluster.SyncMilliseconds);
        Assert.Contains(cluster.Leader, followers);
        Assert.Equal(client.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/b", back.CreateOrFail("/b"));

        hung.IsDiskHeld = false;
        cluster.Settle();
    }

    /// <summary>
    /// No other member could become the leader, so stepping down would only disconnect clients. In the case with three voters, one follower
    /// is down.
    /// </summary>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void Leader_with_a_hanging_disk_keeps_leading_if_the_other_members_cannot_form_a_quorum(int voters)
    {
        ScriptedEnsemble cluster = new(voters: voters);
        ScriptedMember hung = cluster.Leader;
        ScriptedMember[] followers = cluster.Followers;
        TestClient client = followers[0].Connect();
        cluster.Settle();
        foreach (ScriptedMember down in followers[1..])
        {
            cluster.Crash(down);
            hung.RunIteration(replica => replica.Ensemble!.SetReachable(down.Sid, false));
        }

        hung.IsDiskHeld = true;
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        cluster.Pass(5 * cluster.SyncMilliseconds);
        Assert.Equal((hung, 0, CloseReason.None), (cluster.Leader, client.Waiting, client.Closed));

        hung.IsDiskHeld = false;
        Assert.Equal("/a", client.Next().Read<CreateResponse>().Path);
    }

    /// <summary>Transactions that the leader originates have xid 0, and so does the first request of some clients.</summary>
    [Fact]
    public void Session_expiry_is_not_mistaken_for_the_reply_to_a_write_with_xid_zero()
    {
        ScriptedEnsemble cluster = new();
        TestClient client = cluster.Followers[0].Connect();
        cluster.Settle();
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent), xid: 0);
        cluster.Leader.RunIteration(replica => Assert.True(replica.ExpireSession(client.SessionId)));
        cluster.Drain();
        Assert.Equal((0, CloseReason.SessionExpired), (client.Waiting, client.Closed));
        cluster.Settle();
        Assert.All(cluster.Members, static member => Assert.Null(member.Replica!.State.Tree.Find("/a")));
    }

    /// <summary>
    /// The leader has confirmed that the session is valid, but the follower delays its handshake response until it has applied everything
    /// that was committed by then.
    /// </summary>
    [Fact]
    public void A_session_does_not_expire_while_its_client_waits_for_a_lagging_follower()
    {
        ScriptedEnsemble cluster = new(syncLimit: 100);
        ScriptedMember slow = cluster.Followers[1];
        TestClient old = cluster.Followers[0].Connect(timeout: Timeout);
        cluster.Settle();
        slow.HoldApplying();
        old.CreateOrFail("/a");
        old.Disconnect();
        TestClient back = slow.Accept();
        back.SendConnect(new ConnectRequest(0, 0, Timeout, old.SessionId, old.Handshake.Password, false));
        cluster.Pass(3 * Timeout);
        Assert.Equal(0, back.Waiting);
        Assert.Equal(0, cluster.Leader.Replica!.Statistics.SessionsExpired);

        slow.ResumeApplying();
        Assert.Equal(old.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/b", back.CreateOrFail("/b"));
    }

    /// <summary>
    /// A leader does not read from its clients during a transfer. If the transfer fails, that time must not count against their sessions.
    /// </summary>
    [Fact]
    public void Session_survives_a_failed_leadership_transfer()
    {
        ScriptedEnsemble cluster = new(options: static options => options with { MinSessionTimeoutMilliseconds = 50 });
        ScriptedMember leader = cluster.Leader;
        TestClient client = leader.Connect(timeout: 50);
        cluster.StallTransfer(cluster.Followers[0], client);
        cluster.Pass(3 * 50);
        Assert.False(leader.Replica!.Ensemble!.MayPropose);

        cluster.Until(() => leader.Replica!.Ensemble!.MayPropose, "the transfer has failed");
        Assert.Equal(0, leader.Replica!.Statistics.SessionsExpired);
        Assert.Equal(ErrorCode.Ok, client.Next().Error);
        Assert.Equal("/b", client.CreateOrFail("/b"));
    }

    /// <summary>The session's previous server sends the leader one more session update, which still has the shorter timeout.</summary>
    [Fact]
    public void Session_that_is_resumed_on_another_server_with_a_longer_timeout_keeps_that_timeout()
    {
        ScriptedEnsemble cluster = new();
        TestClient old = cluster.Followers[0].Connect(timeout: Timeout);
        cluster.Settle();
        Assert.Equal(ErrorCode.Ok, old.Exists("/").Error);
        TestClient moved = cluster.Followers[1].Reattach(old);
        Assert.True(moved.Handshake.TimeoutMilliseconds > 10 * Timeout);
        cluster.Pass(5 * Timeout);
        Assert.Equal((0L, CloseReason.None), (cluster.Leader.Replica!.Statistics.SessionsExpired, moved.Closed));
    }

    /// <summary>
    /// The session's previous server still has unread bytes from the client, so it reports the session as active, with the old timeout. The
    /// new leader does not know the current timeout yet, and must not adopt the first timeout reported.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void New_leader_ignores_the_outdated_session_timeout_that_the_sessions_previous_server_reports(bool isPartitioned)
    {
        ScriptedEnsemble cluster = new(syncLimit: 100, historyBytes: 1 << 20);
        ScriptedMember leader = cluster.Leader;
        ScriptedMember left = cluster.Followers[0];
        ScriptedMember next = cluster.Followers[1];
        TestClient old = left.Connect(timeout: Timeout);
        cluster.Settle();
        if (isPartitioned)
        {
            cluster.Isolate(left);
            cluster.Until(() => !left.Replica!.IsServing, "the previous server stops serving");
        }

        TestClient moved = next.Reattach(old);
        if (!isPartitioned)
            cluster.Settle();
        leader.RunIteration(replica => Assert.True(replica.Ensemble!.TransferLeadershipTo(next.Sid)));
        if (isPartitioned)
        {
            cluster.Until(() => next.IsLeading, "the successor leads");
            cluster.Heal();
        }

        cluster.Until(() => left.Replica is { IsServing: false, Status.State: PeerState.Following }, "the old server finds the leader");
        Assert.Equal(CloseReason.None, old.Closed);
        left.RunIteration(replica => replica.KeepAlive(old.Link));
        cluster.Until(() => next.IsLeading, "the successor leads");
        cluster.Settle();
        cluster.Pass(5 * Timeout);
        Assert.Equal((0L, CloseReason.None), (next.Replica!.Statistics.SessionsExpired, moved.Closed));
    }

    [Fact]
    public void Closing_a_session_on_its_old_connection_closes_its_new_connection()
    {
        ScriptedEnsemble cluster = new();
        TestClient old = cluster.Followers[0].Connect();
        old.CreateOrFail("/mine", CreateMode.Ephemeral);
        TestClient moved = cluster.Followers[1].Reattach(old);
        Assert.Equal(ErrorCode.Ok, old.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        cluster.Settle();
        Assert.Equal(CloseReason.SessionClosed, old.Closed);
        Assert.Equal(CloseReason.SessionExpired, moved.Closed);
        Assert.Equal(ErrorCode.NoNode, cluster.Leader.Connect().Exists("/mine").Error);
    }

    [Fact]
    public void Unknown_sessions_and_wrong_passwords_are_refused_at_a_follower()
    {
        ScriptedEnsemble cluster = new();
        TestClient client = cluster.Followers[0].Connect();
        TestClient outsider = cluster.Followers[1].Accept();
        outsider.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, new byte[16], false));
        Assert.Equal(0, outsider.ReadConnectResponse().SessionId);

        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        TestClient late = cluster.Followers[1].Reattach(client);
        Assert.Equal(0, late.SessionId);
        Assert.Equal(0, late.Handshake.TimeoutMilliseconds);
        Assert.Equal(CloseReason.HandshakeRefused, late.Closed);
    }

    [Fact]
    public void Session_stays_alive_through_pings_to_a_follower_and_expires_on_all_members()
    {
        ScriptedEnsemble cluster = new();
        TestClient client = cluster.Followers[0].Connect(timeout: 1000);
        client.CreateOrFail("/mine", CreateMode.Ephemeral);
        for (int i = 0; i < 20; i++)
        {
            cluster.Pass(400);
            client.Send(OpCode.Ping, default(EmptyRecord));
            Assert.Equal(WellKnownXid.Ping, client.Next().Header.Xid);
        }

        cluster.Pass(2500);
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
        cluster.Settle();
        Assert.Single(cluster.Members, static member => member.TraceEvents.Exists(static trace => trace.Kind == TraceKind.SessionExpired));
        foreach (ScriptedMember member in cluster.Members)
        {
            Assert.Null(member.Replica!.State.Tree.Find("/mine"));
            Transaction end = member.Log.Select(static entry => TransactionCodec.Read(entry.Bytes)).Last();
            Assert.Equal(["/mine"], Assert.IsType<CloseSessionTransaction>(end.Record).Paths!);
        }
    }

    [Fact]
    public void Member_does_not_reuse_the_id_of_a_session_that_a_power_loss_removed_from_its_log()
    {
        // The constant seed stands for a clock that was set back.
        ScriptedEnsemble cluster = new(options: static options => options with { SessionIdSeedMilliseconds = 1 });
        ScriptedMember slow = cluster.Followers[0];
        cluster.Leader.Connect();
        cluster.Settle();
        slow.IsDiskHeld = true;
        long first = slow.Connect().SessionId;
        cluster.Crash(slow);
        slow.IsDiskHeld = false;
        slow.Start();
        cluster.Settle();
        Assert.NotEqual(first, slow.Connect().SessionId);
    }

    [Fact]
    public void Server_refuses_a_client_that_has_seen_a_later_zxid()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember slow = cluster.Followers[0];
        slow.HoldApplying();
        TestClient client = cluster.Leader.Connect();
        long seen = client.Create("/a").Zxid;
        TestClient refused = slow.Accept();
        refused.SendConnect(new ConnectRequest(0, seen, 10_000, client.SessionId, client.Handshake.Password, false));
        Assert.Equal(CloseReason.ClientAhead, refused.Closed);
        slow.ResumeApplying();
        cluster.Settle();
        Assert.Equal(client.SessionId, slow.Reattach(client, seen).SessionId);
    }

    [Fact]
    public void Client_whose_last_seen_zxid_is_the_start_of_the_current_epoch_is_accepted()
    {
        ScriptedEnsemble cluster = new();
        int epoch = cluster.Leader.Replica!.Status.Epoch;
        foreach (ScriptedMember member in cluster.Members)
            Assert.NotEqual(0, member.Connect(seen: Zxid.Create(epoch, 0).Value).SessionId);
    }

    [Fact]
    public void New_leader_deletes_orphaned_ephemerals_with_a_transaction()
    {
        var header = new TransactionHeader(0x77, 1, Zxid.Create(1, 1), 1);
        var create = new CreateTransaction(OpCode.Create, "/orphan", [], [.. Acl.Open], true, 1);
        using FrameBuffer bytes = new();
        var writer = new JuteWriter(bytes);
        TransactionCodec.Write(new Transaction(header, create, null), ref writer);
        writer.Flush();
        byte[] entry = bytes.WrittenSpan.ToArray();

        ScriptedEnsemble cluster = new(starts: false);
        foreach (ScriptedMember member in cluster.Members)
        {
            member.Preload(header.Zxid, entry);
            member.Start();
        }

        cluster.Settle();
        foreach (ScriptedMember member in cluster.Members)
        {
            Assert.Null(member.Replica!.State.Tree.Find("/orphan"));
            Assert.Single(member.Log, static logged => TransactionCodec.Read(logged.Bytes).Record is CloseSessionTransaction);
        }
    }

    /// <summary>Sends a handshake that resumes a session, without waiting for the response.</summary>
    private static TestClient BeginResume(TestClient earlier, ScriptedMember member)
    {
        TestClient client = member.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 30_000, earlier.SessionId, earlier.Handshake.Password, false));
        return client;
    }
}
