using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Clients of observers that replicate from a follower see the same behavior as on any other member.</summary>
public sealed class ObserverMasterTests
{
    private static (ScriptedEnsemble Cluster, ScriptedMember Observer, ScriptedMember Master) Begin(int voters = 3, int observers = 1)
    {
        ScriptedEnsemble cluster = new(voters: voters, observers: observers, observerMasters: true);
        ScriptedMember observer = cluster[voters + 1];
        return (cluster, observer, MasterOf(cluster, observer));
    }

    private static ScriptedMember MasterOf(ScriptedEnsemble cluster, ScriptedMember observer)
    {
        ScriptedMember master = cluster[observer.Replica!.Status.Master!.Value];
        Assert.False(master.IsLeading);
        return master;
    }

    [Fact]
    public void Observer_that_replicates_from_a_follower_serves_read_write_and_sync_requests()
    {
        (ScriptedEnsemble cluster, ScriptedMember observer, ScriptedMember master) = Begin();
        TestClient client = observer.Connect();
        TestClient atMaster = master.Connect();
        Assert.Equal("/a", client.CreateOrFail("/a"));
        Assert.Equal("/b", atMaster.CreateOrFail("/b"));
        Assert.Equal(ErrorCode.Ok, atMaster.Call(OpCode.Sync, new SyncRequest("/")).Error);
        Assert.Equal(ErrorCode.Ok, client.Call(OpCode.Sync, new SyncRequest("/")).Error);
        Assert.Equal(ErrorCode.Ok, client.Exists("/b").Error);
        Assert.Equal(ErrorCode.Ok, atMaster.Exists("/a").Error);
        Assert.Equal(ErrorCode.NodeExists, client.Create("/b").Error);
        cluster.Settle();
    }

    [Fact]
    public void Clients_stay_connected_when_their_observer_switches_to_another_observer_master()
    {
        (ScriptedEnsemble cluster, ScriptedMember observer, ScriptedMember master) = Begin();
        TestClient client = observer.Connect();
        Assert.Equal("/mine", client.CreateOrFail("/mine", CreateMode.Ephemeral));
        cluster.Crash(master);
        cluster.Until(() => observer.Replica is { IsServing: true } replica && replica.Status.Master != master.Sid, "another master");
        Assert.Equal("/after", client.CreateOrFail("/after"));
        Assert.Equal(CloseReason.None, client.Closed);

        // Make the observer switch to a follower that the leader does not consider the session's owner.
        master.Start();
        cluster.Settle();
        cluster.Cut(observer, MasterOf(cluster, observer));
        cluster.Until(() => observer.Replica is { IsServing: true } replica && replica.Status.Master == master.Sid, "the first master again");
        Assert.Equal("/again", client.CreateOrFail("/again"));
        Assert.Equal(CloseReason.None, client.Closed);
    }

    [Fact]
    public void Observers_replicate_from_followers_again_after_a_failover()
    {
        (ScriptedEnsemble cluster, _, _) = Begin(observers: 4);
        for (int i = 0; i < 4; i++)
        {
            // Wait until every observer has noticed that the previous leader is reachable again.
            cluster.Drain();
            ScriptedMember leader = cluster.Leader;
            cluster.Crash(leader);
            cluster.Settle();
            Assert.All([4, 5, 6, 7], sid => MasterOf(cluster, cluster[sid]));
            leader.Start();
            cluster.Settle();
        }
    }

    [Fact]
    public void Session_on_an_observer_lives_only_while_its_client_is_active()
    {
        (ScriptedEnsemble cluster, ScriptedMember observer, _) = Begin();
        TestClient active = observer.Connect(timeout: 400);
        TestClient silent = observer.Connect(timeout: 400);
        for (int i = 0; i < 40; i++)
        {
            Assert.Equal(ErrorCode.Ok, active.Exists("/").Error);
            cluster.Pass(130);
        }

        Assert.Equal(CloseReason.None, active.Closed);
        Assert.Equal(CloseReason.SessionExpired, silent.Closed);
    }

    [Fact]
    public void Session_on_an_observer_stays_alive_even_if_the_observer_master_does_not_know_the_session_yet()
    {
        ScriptedEnsemble cluster = new(observers: 1, observerMasters: true, syncLimit: 20);
        ScriptedMember master = MasterOf(cluster, cluster[4]);
        master.HoldApplying();
        TestClient client = cluster[4].Connect(timeout: 400);
        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(ErrorCode.Ok, client.Exists("/").Error);
            cluster.Pass(130);
        }

        Assert.False(master.Replica!.State.Sessions.TryGet(client.SessionId, out _));
        master.ResumeApplying();
        cluster.Settle();
        Assert.Equal(ErrorCode.Ok, client.Exists("/").Error);
    }

    [Fact]
    public void Write_through_an_observer_is_rejected_after_the_session_has_moved_away()
    {
        (ScriptedEnsemble cluster, ScriptedMember first, ScriptedMember master) = Begin(voters: 2, observers: 2);
        ScriptedMember second = cluster[4];
        Assert.Equal(master, MasterOf(cluster, second));
        TestClient old = first.Connect();
        old.CreateOrFail("/a");
        cluster.Settle();
        TestClient moved = second.Reattach(old);
        Assert.Equal(old.SessionId, moved.SessionId);
        old.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        cluster.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(0, moved.Stat("/a").Version);

        // Move the session to the master itself, and then away from it.
        TestClient atMaster = master.Reattach(moved);
        moved.Send(OpCode.SetData, new SetDataRequest("/a", [2], -1), xid: 1000);
        cluster.Pass(100);
        Assert.Equal(0, atMaster.Stat("/a").Version);
        TestClient back = first.Reattach(atMaster);
        Assert.NotEqual(CloseReason.None, atMaster.Closed);
        Assert.Equal(ErrorCode.Ok, back.SetData("/a", [3]).Error);
        cluster.Settle();
    }

    [Fact]
    public void Observer_that_switches_to_another_observer_master_does_not_reclaim_a_session_that_has_moved_away()
    {
        (ScriptedEnsemble cluster, ScriptedMember first, ScriptedMember master) = Begin(observers: 2);
        ScriptedMember second = cluster[5];
        TestClient old = first.Connect();
        old.CreateOrFail("/a");
        cluster.Settle();
        TestClient moved = second.Reattach(old);
        Assert.Equal(ErrorCode.Ok, moved.SetData("/a", [1]).Error);

        // The first observer does not know about the move, and connects to another follower.
        cluster.Cut(first, master);
        cluster.Until(() => first.Replica is { IsServing: true } replica && replica.Status.Master != master.Sid, "another master");
        old.Send(OpCode.SetData, new SetDataRequest("/a", [9], -1));
        cluster.Pass(100);
        Assert.Equal(CloseReason.SessionMovedAway, old.Closed);
        Assert.Equal(ErrorCode.Ok, moved.SetData("/a", [2]).Error);
        Assert.Equal(2, moved.Stat("/a").Version);
        Assert.Equal(CloseReason.None, moved.Closed);
    }

    /// <summary>
    /// If the session survived, its write could reach the leader after later requests sent through the new observer master.
    /// </summary>
    [Fact]
    public void Local_session_with_a_write_in_flight_expires_when_the_observer_loses_its_master()
    {
        ScriptedEnsemble cluster = new(
            observers: 1, observerMasters: true, options: static options => options with { LocalSessions = true, UpgradesLocalSessions = true });
        ScriptedMember observer = cluster[4];
        ScriptedMember master = MasterOf(cluster, observer);
        TestClient idle = observer.Connect();
        TestClient writing = observer.Connect();
        writing.Send(OpCode.Create, new CreateRequest("/late", [], Acl.Open, CreateMode.Persistent));
        cluster.Cut(observer, master);
        cluster.Until(() => observer.Replica is { IsServing: true } replica && replica.Status.Master != master.Sid, "another master");
        Assert.Equal((CloseReason.None, CloseReason.SessionExpired), (idle.Closed, writing.Closed));
        Assert.Equal(0, observer.Reattach(writing).SessionId);
        Assert.Equal("/a", idle.CreateOrFail("/a"));
    }

    /// <summary>
    /// The request to make the session global may have reached the leader, so only a leader knows whether the session exists.
    /// </summary>
    [Fact]
    public void Read_only_observer_does_not_report_a_local_session_as_expired_while_it_is_being_made_global()
    {
        ScriptedEnsemble cluster = new(
            observers: 1,
            observerMasters: true,
            options: static options => options with { LocalSessions = true, UpgradesLocalSessions = true, ReadOnlyMode = true });
        ScriptedMember observer = cluster[4];
        TestClient client = observer.Connect();
        long seen = client.Exists("/").Zxid;
        Assert.True(seen > 0);
        client.Send(OpCode.Create, new CreateRequest("/e", [], Acl.Open, CreateMode.Ephemeral));
        cluster.Isolate(observer);
        cluster.Until(() => observer.Replica!.IsReadOnly, "the member is read-only");
        Assert.Equal(CloseReason.SessionExpired, client.Closed);
        TestClient back = observer.Accept();
        back.SendConnect(new ConnectRequest(0, seen, 10_000, client.SessionId, client.Handshake.Password, true));
        Assert.Equal((CloseReason.NotServing, 0), (back.Closed, back.Waiting));
    }

    /// <summary>
    /// A server omits oversized auth info when it forwards a request. An Apache server still waits for that request's transaction, so the
    /// leader must log an error transaction.
    /// </summary>
    [Theory]
    [InlineData(LearnerInfo.OwnVersion, ErrorCode.AuthFailed)]
    [InlineData(LearnerInfo.ApacheVersion, ErrorCode.BadArguments)]
    public void Request_forwarded_without_auth_info_fails_with_both_the_Apache_and_the_native_protocol(int version, ErrorCode expected)
    {
        ScriptedEnsemble cluster = new(observers: 1, observerMasters: true, protocolVersion: version);
        TestClient client = cluster[4].Connect();
        using var request = new FrameBuffer();
        var writer = new JuteWriter(request);
        QuorumPacketWriter.WriteRequest(ref writer, new ForwardedRequestHeader(client.SessionId, 9, OpCode.Auth), [], null);
        writer.Flush();
        MasterOf(cluster, cluster[4]).RunIteration(replica =>
        {
            Assert.True(QuorumPacketReader.TryRead(request.WrittenSpan, 100, out QuorumPacketView packet));
            ((IPeerEvents)replica).Requested(new PeerLink(0, isIncoming: true, isForObservers: true) { Sid = 4 }, packet);
        });
        cluster.Drain();
        Transaction last = TransactionCodec.Read(cluster.Leader.Log[^1].Bytes);
        Assert.Equal((client.SessionId, 9), (last.Header.SessionId, last.Header.Cxid));
        Assert.Equal(expected, Assert.IsType<ErrorTransaction>(last.Record).Code);
    }

    [Fact]
    public void Graceful_leadership_transfer_does_not_affect_an_observers_client()
    {
        (ScriptedEnsemble cluster, ScriptedMember observer, _) = Begin();
        TestClient client = observer.Connect();
        ScriptedMember leader = cluster.Leader;
        leader.RunIteration(static replica => replica.Ensemble!.TransferLeadershipTo(null));
        client.Send(OpCode.Create, new CreateRequest("/during", [], Acl.Open, CreateMode.Persistent));
        cluster.Until(() => client.Waiting > 0 || client.Closed != CloseReason.None, "an answer");
        Assert.Equal(CloseReason.None, client.Closed);
        cluster.Settle();
        Assert.NotEqual(leader, cluster.Leader);
        Assert.NotNull(cluster.Leader.Replica!.State.Tree.Find("/during"));
    }
}
