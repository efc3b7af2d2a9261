using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Sessions in an ensemble move between members, are kept alive through any member, and end at the same zxid everywhere.</summary>
public sealed class EnsembleSessionTests
{
    private const int Timeout = 1000;

    [Fact]
    public void Old_connection_of_a_moved_session_can_read_but_not_write()
    {
        ScriptedEnsemble world = new();
        TestClient old = world.Followers[0].Connect();
        old.Made("/a");
        world.Settle();
        TestClient moved = world.Followers[1].Reattach(old);
        Assert.Equal(old.SessionId, moved.SessionId);
        Assert.Equal(ErrorCode.Ok, old.Exists("/a").Error);
        Assert.Equal("/b", moved.Made("/b"));

        old.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        world.Pass(100);
        Assert.Equal(0, old.Waiting);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(0, moved.Stat("/a").Version);
        world.Settle();
    }

    [Fact]
    public void Session_can_move_from_the_leader_to_a_follower_and_back()
    {
        ScriptedEnsemble world = new();
        TestClient atLeader = world.Leader.Connect();
        atLeader.Made("/a");
        world.Settle();
        TestClient atFollower = world.Followers[0].Reattach(atLeader);
        atLeader.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        world.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, atLeader.Closed);

        TestClient again = world.Leader.Reattach(atFollower);
        Assert.Equal(ErrorCode.Ok, again.SetData("/a", [1]).Error);
        atFollower.Send(OpCode.SetData, new SetDataRequest("/a", [2], -1), xid: 1000);
        world.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, atFollower.Closed);
        Assert.Equal(1, again.Stat("/a").Version);
    }

    /// <summary>The old server has kept the connection open, and the next leader does not know which server owns each session.</summary>
    /// <param name="isOrderly">Whether leadership is transferred. Otherwise the leader crashes.</param>
    /// <param name="hasWritten">Whether the client has written since it moved.</param>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Late_write_from_a_moved_sessions_old_connection_is_rejected_under_the_next_leader(bool isOrderly, bool hasWritten)
    {
        ScriptedEnsemble world = new(historyBytes: 1 << 20);
        ScriptedMember leader = world.Leader;
        ScriptedMember[] followers = world.Followers;
        TestClient old = followers[0].Connect();
        TestClient staying = followers[0].Connect();
        old.Made("/a");
        world.Settle();
        TestClient moved = followers[1].Reattach(old);
        if (hasWritten)
            Assert.Equal(ErrorCode.Ok, moved.SetData("/a", [2]).Error);
        if (isOrderly)
            leader.Turn(replica => replica.Ensemble!.HandOverTo(followers[1].Sid));
        else
            world.Crash(leader);
        world.Until(() => followers.Any(static member => member.IsLeading), "another one leads");
        world.Settle();

        old.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        world.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(hasWritten ? 1 : 0, moved.Stat("/a").Version);
        Assert.Equal(ErrorCode.Ok, moved.SetData("/a", [3]).Error);
        Assert.Equal("/b", staying.Made("/b"));
    }

    [Fact]
    public void Late_write_from_a_moved_session_is_rejected_on_the_former_leader()
    {
        ScriptedEnsemble world = new(historyBytes: 1 << 20);
        ScriptedMember former = world.Leader;
        ScriptedMember[] followers = world.Followers;
        TestClient old = former.Connect();
        old.Made("/a");
        world.Settle();
        TestClient moved = followers[0].Reattach(old);
        former.Turn(replica => replica.Ensemble!.HandOverTo(followers[1].Sid));
        world.Until(() => followers[1].IsLeading, "the successor leads");
        world.Settle();
        old.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        world.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(0, moved.Stat("/a").Version);
    }

    /// <summary>
    /// The session's creation is durable on a quorum but not yet on the leader, which must not report the session as missing.
    /// </summary>
    [Fact]
    public void Leader_with_a_slow_disk_accepts_a_session_that_the_followers_have_committed()
    {
        ScriptedEnsemble world = new();
        ScriptedMember leader = world.Leader;
        leader.IsDiskHeld = true;
        TestClient atFollower = world.Followers[0].Connect();
        TestClient atLeader = Return(atFollower, leader);
        world.Drain();
        Assert.Equal(0, atLeader.Waiting);
        Assert.Equal(CloseReason.None, atLeader.Closed);

        leader.IsDiskHeld = false;
        Assert.Equal(atFollower.SessionId, atLeader.ReadConnectResponse().SessionId);
        Assert.Equal("/a", atLeader.Made("/a"));
    }

    /// <summary>The client moves to another server before the session's creation is durable on the leader.</summary>
    [Fact]
    public void Session_move_takes_effect_before_the_session_is_durable_on_the_leader()
    {
        ScriptedEnsemble world = new();
        ScriptedMember leader = world.Leader;
        ScriptedMember[] followers = world.Followers;
        leader.IsDiskHeld = true;
        TestClient old = followers[0].Connect();
        TestClient back = Return(old, followers[1]);
        world.Drain();
        Assert.Equal(0, back.Waiting);
        old.Send(OpCode.Create, new CreateRequest("/late", [], Acl.Open, CreateMode.Persistent));
        world.Drain();
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);

        leader.IsDiskHeld = false;
        Assert.Equal(old.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/a", back.Made("/a"));
        Assert.Equal(["a", "zookeeper"], back.Children("/").Order(StringComparer.Ordinal));
    }

    /// <summary>
    /// The followers could commit without the leader's disk, but requests that need the leader's tree would never be answered.
    /// </summary>
    [Fact]
    public void Leader_with_a_hanging_disk_is_replaced()
    {
        ScriptedEnsemble world = new();
        ScriptedMember hung = world.Leader;
        ScriptedMember[] followers = world.Followers;
        TestClient client = followers[0].Connect();
        world.Settle();
        hung.IsDiskHeld = true;
        client.Made("/a");
        TestClient back = Return(client, followers[1]);
        world.Pass(3 * world.SyncMilliseconds);
        Assert.Contains(world.Leader, followers);
        Assert.Equal(client.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/b", back.Made("/b"));

        hung.IsDiskHeld = false;
        world.Settle();
    }

    /// <summary>No other member could lead, so stepping down would disconnect clients for nothing.</summary>
    /// <param name="voters">The number of voters. With three, one is down.</param>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void Leader_with_a_hanging_disk_keeps_leading_if_the_quorum_needs_it(int voters)
    {
        ScriptedEnsemble world = new(voters: voters);
        ScriptedMember hung = world.Leader;
        ScriptedMember[] followers = world.Followers;
        TestClient client = followers[0].Connect();
        world.Settle();
        foreach (ScriptedMember down in followers[1..])
        {
            world.Crash(down);
            hung.Turn(replica => replica.Ensemble!.SetReachable(down.Sid, false));
        }

        hung.IsDiskHeld = true;
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        world.Pass(5 * world.SyncMilliseconds);
        Assert.Equal((hung, 0, CloseReason.None), (world.Leader, client.Waiting, client.Closed));

        hung.IsDiskHeld = false;
        Assert.Equal("/a", client.Next().Read<CreateResponse>().Path);
    }

    /// <summary>Transactions that the leader originates have xid 0, and so does the first request of some clients.</summary>
    [Fact]
    public void Session_expiry_is_not_mistaken_for_the_reply_to_a_write_with_xid_zero()
    {
        ScriptedEnsemble world = new();
        TestClient client = world.Followers[0].Connect();
        world.Settle();
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent), xid: 0);
        world.Leader.Turn(replica => Assert.True(replica.ExpireSession(client.SessionId)));
        world.Drain();
        Assert.Equal((0, CloseReason.SessionExpired), (client.Waiting, client.Closed));
        world.Settle();
        Assert.All(world.Members, static member => Assert.Null(member.Replica!.State.Tree.Find("/a")));
    }

    /// <summary>
    /// The leader has revalidated the session, and the client waits until the follower has logged everything committed by then.
    /// </summary>
    [Fact]
    public void A_session_does_not_expire_while_its_client_waits_for_a_followers_slow_disk()
    {
        ScriptedEnsemble world = new(syncLimit: 100);
        ScriptedMember slow = world.Followers[1];
        TestClient old = world.Followers[0].Connect(timeout: Timeout);
        world.Settle();
        slow.IsDiskHeld = true;
        old.Made("/a");
        old.Disconnect();
        TestClient back = slow.Accept();
        back.SendConnect(new ConnectRequest(0, 0, Timeout, old.SessionId, old.Handshake.Password, false));
        world.Pass(3 * Timeout);
        Assert.Equal(0, back.Waiting);
        Assert.Equal(0, world.Leader.Replica!.Statistics.SessionsExpired);

        slow.IsDiskHeld = false;
        Assert.Equal(old.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/b", back.Made("/b"));
    }

    /// <summary>
    /// A leader does not read from its clients during a transfer. If the transfer fails, that time must not count against their sessions.
    /// </summary>
    [Fact]
    public void Session_survives_a_failed_leadership_transfer()
    {
        ScriptedEnsemble world = new(options: static options => options with { MinSessionTimeoutMilliseconds = 50 });
        ScriptedMember leader = world.Leader;
        TestClient client = leader.Connect(timeout: 50);
        world.StallTransfer(world.Followers[0], client);
        world.Pass(3 * 50);
        Assert.False(leader.Replica!.Ensemble!.MayPropose);

        world.Until(() => leader.Replica!.Ensemble!.MayPropose, "the hand-over has come to nothing");
        Assert.Equal(0, leader.Replica!.Statistics.SessionsExpired);
        Assert.Equal(ErrorCode.Ok, client.Next().Error);
        Assert.Equal("/b", client.Made("/b"));
    }

    /// <summary>The old server reports the session to the leader once more, with the shorter timeout that it negotiated.</summary>
    [Fact]
    public void Session_that_moves_with_a_longer_timeout_keeps_that_timeout()
    {
        ScriptedEnsemble world = new();
        TestClient old = world.Followers[0].Connect(timeout: Timeout);
        world.Settle();
        Assert.Equal(ErrorCode.Ok, old.Exists("/").Error);
        TestClient moved = world.Followers[1].Reattach(old);
        Assert.True(moved.Handshake.TimeoutMilliseconds > 10 * Timeout);
        world.Pass(5 * Timeout);
        Assert.Equal((0L, CloseReason.None), (world.Leader.Replica!.Statistics.SessionsExpired, moved.Closed));
    }

    /// <summary>
    /// The old server has unread bytes from the client, so it keeps the session alive during the transfer. The next leader knows no timeout
    /// yet and would adopt the first one that is reported.
    /// </summary>
    /// <param name="isCutOff">Whether the old server is partitioned, and so never learns that the client has moved.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Next_leader_does_not_adopt_the_shorter_timeout_from_a_moved_sessions_old_server(bool isCutOff)
    {
        ScriptedEnsemble world = new(syncLimit: 100, historyBytes: 1 << 20);
        ScriptedMember leader = world.Leader;
        ScriptedMember left = world.Followers[0];
        ScriptedMember next = world.Followers[1];
        TestClient old = left.Connect(timeout: Timeout);
        world.Settle();
        if (isCutOff)
        {
            world.Isolate(left);
            world.Until(() => !left.Replica!.IsServing, "the server that it leaves is cut off");
        }

        TestClient moved = next.Reattach(old);
        if (!isCutOff)
            world.Settle();
        leader.Turn(replica => Assert.True(replica.Ensemble!.HandOverTo(next.Sid)));
        if (isCutOff)
        {
            world.Until(() => next.IsLeading, "the successor leads");
            world.Heal();
        }

        world.Until(() => left.Replica is { IsServing: false, Status.State: PeerState.Following }, "the server that it has left finds the leader");
        Assert.Equal(CloseReason.None, old.Closed);
        left.Turn(replica => replica.Excuse(old.Link));
        world.Until(() => next.IsLeading, "the successor leads");
        world.Settle();
        world.Pass(5 * Timeout);
        Assert.Equal((0L, CloseReason.None), (next.Replica!.Statistics.SessionsExpired, moved.Closed));
    }

    [Fact]
    public void Closing_a_session_on_its_old_connection_closes_its_new_connection()
    {
        ScriptedEnsemble world = new();
        TestClient old = world.Followers[0].Connect();
        old.Made("/mine", CreateMode.Ephemeral);
        TestClient moved = world.Followers[1].Reattach(old);
        Assert.Equal(ErrorCode.Ok, old.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        world.Settle();
        Assert.Equal(CloseReason.SessionClosed, old.Closed);
        Assert.Equal(CloseReason.SessionExpired, moved.Closed);
        Assert.Equal(ErrorCode.NoNode, world.Leader.Connect().Exists("/mine").Error);
    }

    [Fact]
    public void Unknown_sessions_and_wrong_passwords_are_refused_at_a_follower()
    {
        ScriptedEnsemble world = new();
        TestClient client = world.Followers[0].Connect();
        TestClient stranger = world.Followers[1].Accept();
        stranger.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, new byte[16], false));
        Assert.Equal(0, stranger.ReadConnectResponse().SessionId);

        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.CloseSession, default(EmptyRecord)).Error);
        TestClient late = world.Followers[1].Reattach(client);
        Assert.Equal(0, late.SessionId);
        Assert.Equal(0, late.Handshake.TimeoutMilliseconds);
        Assert.Equal(CloseReason.HandshakeRefused, late.Closed);
    }

    [Fact]
    public void Session_stays_alive_through_pings_to_a_follower_and_expires_on_all_members()
    {
        ScriptedEnsemble world = new();
        TestClient client = world.Followers[0].Connect(timeout: 1000);
        client.Made("/mine", CreateMode.Ephemeral);
        for (int i = 0; i < 20; i++)
        {
            world.Pass(400);
            client.Send(OpCode.Ping, default(EmptyRecord));
            Assert.Equal(WellKnownXid.Ping, client.Next().Header.Xid);
        }

        world.Pass(2500);
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
        world.Settle();
        Assert.Single(world.Members, static member => member.Facts.Exists(static fact => fact.Kind == TraceKind.SessionExpired));
        foreach (ScriptedMember member in world.Members)
        {
            Assert.Null(member.Replica!.State.Tree.Find("/mine"));
            Transaction end = member.Log.Select(static entry => TransactionCodec.Read(entry.Bytes)).Last();
            Assert.Equal(["/mine"], Assert.IsType<CloseSessionTransaction>(end.Record).Paths!);
        }
    }

    [Fact]
    public void Server_refuses_a_client_that_has_seen_a_later_zxid()
    {
        ScriptedEnsemble world = new();
        ScriptedMember slow = world.Followers[0];
        slow.IsDiskHeld = true;
        TestClient client = world.Leader.Connect();
        long seen = client.Create("/a").Zxid;
        TestClient refused = slow.Accept();
        refused.SendConnect(new ConnectRequest(0, seen, 10_000, client.SessionId, client.Handshake.Password, false));
        Assert.Equal(CloseReason.ClientAhead, refused.Closed);
        slow.IsDiskHeld = false;
        world.Settle();
        Assert.Equal(client.SessionId, slow.Reattach(client, seen).SessionId);
    }

    [Fact]
    public void Client_that_has_seen_the_start_zxid_of_the_epoch_is_accepted()
    {
        ScriptedEnsemble world = new();
        int epoch = world.Leader.Replica!.Status.Epoch;
        foreach (ScriptedMember member in world.Members)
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

        ScriptedEnsemble world = new(starts: false);
        foreach (ScriptedMember member in world.Members)
        {
            member.Preload(header.Zxid, entry);
            member.Start();
        }

        world.Settle();
        foreach (ScriptedMember member in world.Members)
        {
            Assert.Null(member.Replica!.State.Tree.Find("/orphan"));
            Assert.Single(member.Log, static logged => TransactionCodec.Read(logged.Bytes).Record is CloseSessionTransaction);
        }
    }

    /// <summary>Sends a handshake that resumes a session, without waiting for the response.</summary>
    private static TestClient Return(TestClient earlier, ScriptedMember member)
    {
        TestClient client = member.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 30_000, earlier.SessionId, earlier.Handshake.Password, false));
        return client;
    }
}
