using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Testing;

namespace Coordination.Server.Tests.Replication.Ensemble;

public sealed class EnsembleFailoverTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestScale.Of(8, 20, 20))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Clients_of_followers_stay_connected_when_the_leader_dies(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        ScriptedMember dead = cluster.Leader;
        TestClient[] clients = [.. cluster.Followers.Select(static member => member.Connect())];
        clients[0].CreateOrFail("/mine", CreateMode.Ephemeral);
        cluster.Settle();
        cluster.Crash(dead);
        cluster.Settle();
        for (int i = 0; i < clients.Length; i++)
        {
            Assert.Equal(CloseReason.None, clients[i].Closed);
            Assert.Equal($"/after-{i}", clients[i].CreateOrFail($"/after-{i}"));
        }

        Assert.Equal(clients[0].SessionId, clients[1].Stat("/mine").EphemeralOwner);
        dead.Start();
        cluster.Settle();
        Assert.Equal(ErrorCode.Ok, dead.Connect().Exists("/after-1").Error);
    }

    /// <summary>
    /// An Apache leader does not tell its followers when a session moves to another server. If connections survived the failover, the next
    /// leader could apply a late write from the connection that such a session has left.
    /// </summary>
    [Fact]
    public void Clients_must_reconnect_when_an_Apache_leader_dies()
    {
        ScriptedEnsemble cluster = new(protocolVersion: LearnerInfo.ApacheVersion);
        ScriptedMember[] followers = cluster.Followers;
        TestClient client = followers[0].Connect();
        client.CreateOrFail("/mine", CreateMode.Ephemeral);
        cluster.Settle();
        cluster.Crash(cluster.Leader);
        cluster.Until(() => followers.All(static member => !member.Replica!.IsServing), "the loss is noticed");
        Assert.Equal(CloseReason.NotServing, client.Closed);
        TestClient back = followers[1].Reattach(client);
        Assert.Equal(client.SessionId, back.SessionId);
        Assert.Equal(client.SessionId, back.Stat("/mine").EphemeralOwner);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Failover_disconnects_clients_with_writes_in_flight_and_keeps_acknowledged_writes(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        ScriptedMember dead = cluster.Leader;
        List<(TestClient Client, List<string> Sent)> clients = [];
        foreach (ScriptedMember member in cluster.Followers)
        {
            for (int i = 0; i < 3; i++)
                clients.Add((member.Connect(), []));
        }

        TestClient idle = cluster.Followers[0].Connect();
        Random random = new(seed);
        for (int i = 0; i < 40; i++)
        {
            (TestClient client, List<string> sent) = clients[random.Next(clients.Count)];
            sent.Add($"/w{i}");
            client.Send(OpCode.Create, new CreateRequest($"/w{i}", [], Acl.Open, CreateMode.Persistent));
            for (int steps = random.Next(8); steps > 0; steps--)
                cluster.Step();
        }

        bool isDead = clients.Any(pair => pair.Client.Waiting < pair.Sent.Count);
        Assert.True(isDead, "No request is in flight.");
        cluster.Crash(dead);
        cluster.Settle();
        Assert.Equal(CloseReason.None, idle.Closed);
        TestClient reader = cluster.Leader.Connect();
        foreach ((TestClient client, List<string> sent) in clients)
        {
            int answered = client.Waiting;
            Assert.Equal(answered == sent.Count ? CloseReason.None : CloseReason.OutcomeUnknown, client.Closed);
            for (int i = 0; i < answered; i++)
            {
                Assert.Equal(ErrorCode.Ok, client.Next().Error);
                Assert.Equal(ErrorCode.Ok, reader.Exists(sent[i]).Error);
            }
        }
    }

    [Fact]
    public void Leader_without_a_quorum_acknowledges_nothing_and_disconnects_its_clients_after_syncLimit()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember alone = cluster.Leader;
        TestClient idle = alone.Connect();
        TestClient writing = alone.Connect();
        TestClient syncing = alone.Connect();
        idle.CreateOrFail("/a");
        cluster.Isolate(alone);
        long cutAt = cluster.Now;
        writing.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        syncing.Send(OpCode.Sync, new SyncRequest("/a"));
        cluster.Until(() => writing.Closed != CloseReason.None, "the leader has stepped down");
        Assert.Equal(CloseReason.OutcomeUnknown, writing.Closed);
        Assert.Equal(CloseReason.OutcomeUnknown, syncing.Closed);
        Assert.Equal(CloseReason.None, idle.Closed);
        cluster.Until(() => idle.Closed != CloseReason.None, "the idle client is disconnected");
        Assert.Equal(CloseReason.NotServing, idle.Closed);
        Assert.Equal(0, writing.Waiting + syncing.Waiting + idle.Waiting);
        Assert.InRange(cluster.Now - cutAt, 0, cluster.SyncMilliseconds + 400);

        TestClient late = alone.Accept();
        late.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        Assert.Equal(CloseReason.NotServing, late.Closed);
        cluster.Heal();
        cluster.Settle();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Clients_stay_connected_during_a_leadership_transfer(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        TestClient[] clients = [.. cluster.Members.Select(static member => member.Connect())];
        for (int round = 0; round < 4; round++)
        {
            ScriptedMember successor = cluster.Followers[round % 2];
            cluster.Leader.RunIteration(replica => replica.Ensemble!.TransferLeadershipTo(successor.Sid));
            cluster.Until(() => successor.IsLeading, "the successor leads");
            foreach (TestClient client in clients)
                Assert.Equal($"/{round}-{client.SessionId >> 56}", client.CreateOrFail($"/{round}-{client.SessionId >> 56}"));
            cluster.Settle();
        }
    }

    [Fact]
    public void Forwarded_requests_are_queued_up_to_a_limit_during_a_leadership_transfer()
    {
        ScriptedEnsemble cluster = new(maxHeldBytes: 3000);
        ScriptedMember leader = cluster.Leader;
        ScriptedMember successor = cluster.Followers[0];
        TestClient client = cluster.Followers[1].Connect();
        client.CreateOrFail("/a");
        cluster.StallTransfer(successor, leader.Connect());
        for (int i = 0; i < 20; i++)
            client.Send(OpCode.SetData, new SetDataRequest("/a", new byte[200], -1));
        cluster.Drain();
        Assert.Contains(leader.Trace, static line => line.Contains("queued during a leadership transfer", StringComparison.Ordinal));
        successor.IsDiskHeld = false;
        cluster.Until(() => !leader.IsLeading, "leadership is transferred");
        cluster.Settle();
        Assert.Equal(CloseReason.OutcomeUnknown, client.Closed);
        Assert.Equal("/b", cluster.Followers[0].Connect().CreateOrFail("/b"));
    }

    [Fact]
    public void Client_handshake_during_an_election_waits_for_the_new_leader()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember follower = cluster.Followers[0];
        cluster.Crash(cluster.Leader);
        cluster.Until(() => !follower.Replica!.IsServing, "the loss is noticed");
        TestClient client = follower.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 30_000, 0, new byte[16], false));
        Assert.Equal(0, client.Waiting);
        client.Handshake = client.ReadConnectResponse();
        Assert.Equal("/a", client.CreateOrFail("/a"));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Entry_logged_only_by_a_deposed_leader_is_discarded_when_it_rejoins(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        ScriptedMember deposed = cluster.Leader;
        TestClient lost = deposed.Connect();
        lost.CreateOrFail("/kept");
        cluster.Settle();
        cluster.Isolate(deposed);
        lost.Send(OpCode.Create, new CreateRequest("/lost", [], Acl.Open, CreateMode.Persistent));
        ScriptedMember[] others = [.. cluster.Members.Where(member => member != deposed)];
        cluster.Until(
            () => others.Count(static member => member.IsLeading) == 1 && !deposed.IsLeading && !deposed.IsDiskBusy,
            "another member leads");
        Assert.Contains(deposed.Log, entry => entry.Zxid > others[0].Log[^1].Zxid || entry.Zxid.Epoch < others[0].Replica!.Status.Epoch);

        // After the restart, the old leader's tree contains the lost write. It must not serve until that write is truncated.
        cluster.Crash(deposed);
        TestClient survivor = others.Single(static member => member.IsLeading).Connect();
        survivor.CreateOrFail("/new");
        deposed.Start();
        Assert.NotNull(deposed.Replica!.State.Tree.Find("/lost"));
        cluster.Heal();
        cluster.Settle();
        TestClient reader = deposed.Connect();
        Assert.Equal(["kept", "new", "zookeeper"], reader.Children("/").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Client_reconnects_after_a_snapshot_install_and_receives_the_missed_watch_event()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember away = cluster.Followers[0];
        TestClient watching = away.Connect();
        TestClient writing = cluster.Leader.Connect();
        writing.CreateOrFail("/a");
        watching.Call(OpCode.Sync, new SyncRequest("/"));
        long seen = watching.GetData("/a", watch: true).Zxid;
        cluster.Isolate(away);
        cluster.Until(() => !away.Replica!.IsServing, "the member has noticed");
        for (int i = 0; i < 5; i++)
            Assert.Equal(ErrorCode.Ok, writing.SetData("/a", new byte[2000]).Error);
        cluster.Heal();
        cluster.Until(() => watching.Closed != CloseReason.None, "the tree is replaced");
        Assert.Equal(CloseReason.StateReplaced, watching.Closed);
        cluster.Settle();

        TestClient again = away.Reattach(watching, seen);
        Assert.Equal(watching.SessionId, again.SessionId);
        again.Send(OpCode.SetWatches, new SetWatches(seen, ["/a"], [], []), xid: WellKnownXid.SetWatches);
        Assert.Equal((WatchEventType.NodeDataChanged, "/a"), again.NextEvent());
        Assert.Equal(ErrorCode.Ok, again.Next().Error);
    }

    /// <summary>The new leader's followers serve clients before the leader has applied all committed entries.</summary>
    [Fact]
    public void New_leader_answers_forwarded_requests_once_it_has_applied_all_commits()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember former = cluster.Leader;
        ScriptedMember next = cluster.Followers[^1];
        ScriptedMember other = cluster.Followers[0];
        TestClient writer = other.Connect();
        TestClient moving = former.Connect();
        cluster.Settle();

        next.HoldApplying();
        Assert.True(next.Replica!.LastProcessed < next.Replica.Ensemble!.LastCommitted);
        cluster.Crash(former);
        cluster.Until(() => next.Replica.Status is { State: PeerState.Leading, IsEstablished: true } && other.Replica!.IsServing, "another leader");
        writer.Send(OpCode.Create, new CreateRequest("/c", [], Acl.Open, CreateMode.Persistent));
        TestClient moved = other.Accept();
        moved.SendConnect(new ConnectRequest(0, 0, 30_000, moving.SessionId, moving.Handshake.Password, false));
        cluster.Drain();
        Assert.False(next.Replica.IsServing);

        next.ResumeApplying();
        Assert.Equal("/c", writer.Next().Read<CreateResponse>().Path);
        Assert.Equal(moving.SessionId, moved.ReadConnectResponse().SessionId);
        cluster.Settle();
    }
}
