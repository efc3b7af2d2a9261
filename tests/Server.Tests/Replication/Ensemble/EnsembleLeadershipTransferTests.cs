using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Testing;

namespace Coordination.Server.Tests.Replication.Ensemble;

public sealed class EnsembleLeadershipTransferTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestScale.Of(10, 30, 30))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Leadership_transfer_executes_requests_in_flight_once_and_disconnects_no_client(int seed)
    {
        ScriptedEnsemble cluster = new(seed, voters: 3, observers: 1, historyBytes: 1 << 20);
        Busy busy = new(cluster, new Random(seed));
        for (int round = 0; round < 6; round++)
        {
            busy.Go(60);
            int epoch = cluster.Leader.Replica!.Status.Epoch;
            cluster.Until(() => cluster.Followers.Count(member => member.Replica!.Status.Epoch == epoch) == 2, "both followers have joined");
            ScriptedMember[] followers = cluster.Followers;
            cluster.Leader.RunIteration(replica => Assert.True(replica.Ensemble!.TransferLeadershipTo(followers[seed % followers.Length].Sid)));
            busy.Go(30);
            cluster.Until(() => cluster.Members.Any(static member => member.IsLeading), "a member leads");
            cluster.Until(() => followers[seed % followers.Length].IsLeading, "the successor leads");
        }

        busy.Finish();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [InlineData(67)] // In these runs, the other followers get the commit before the successor does.
    [InlineData(98)]
    [InlineData(155)]
    public void Removing_the_leader_disconnects_no_client(int seed)
    {
        ScriptedEnsemble cluster = new(seed, voters: 4, historyBytes: 1 << 20, spares: 0);
        Busy busy = new(cluster, new Random(seed));
        busy.Go(80);
        ScriptedMember old = cluster.Leader;
        TestClient administrator = cluster[seed % 4 + 1].Connect();
        administrator.Send(OpCode.Reconfig, EnsembleReconfigurationTests.Leave(old.Sid));
        busy.Go(200);
        cluster.Until(() => cluster.Members.Any(member => member.IsLeading && member != old), "another member leads");
        Assert.Equal(ErrorCode.Ok, administrator.Next().Error);
        busy.Finish();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Pending_requests_are_answered_by_the_next_leader_if_the_successor_crashes(int seed)
    {
        ScriptedEnsemble cluster = new(seed, voters: 5, historyBytes: 1 << 20);
        Busy busy = new(cluster, new Random(seed));
        busy.Go(100);
        ScriptedMember successor = cluster.Followers[seed % 4];
        busy.Leave(successor);
        cluster.Leader.RunIteration(replica => replica.Ensemble!.TransferLeadershipTo(successor.Sid));
        cluster.Until(() => !cluster.Members.Any(member => member != successor && member.IsLeading), "the leader steps down");
        cluster.Crash(successor);
        busy.Finish();
    }

    /// <summary>
    /// The client reconnects to the future leader, which asks the current leader to revalidate the session. That request is still
    /// unanswered, because the session's creation is not on the current leader's own disk yet.
    /// </summary>
    [Fact]
    public void Session_resumed_during_a_leadership_transfer_does_not_wait_for_another_sessions_write()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        ScriptedMember successor = cluster.Followers[0];
        TestClient writer = leader.Connect();
        cluster.Settle();
        leader.HoldApplying();
        TestClient earlier = cluster.Followers[1].Connect();
        writer.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        TestClient back = successor.Accept();
        back.SendConnect(new ConnectRequest(0, 0, 30_000, earlier.SessionId, earlier.Handshake.Password, false));
        cluster.Drain();
        Assert.Equal(0, back.Waiting);

        leader.RunIteration(replica => Assert.True(replica.Ensemble!.TransferLeadershipTo(successor.Sid)));
        cluster.Until(() => successor.IsLeading, "the successor leads");
        Assert.Equal(earlier.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/b", back.CreateOrFail("/b"));
    }

    /// <summary>The old leader had not finished revalidating the session, so it must forward the revalidation to its successor.</summary>
    [Fact]
    public void Session_resumed_on_the_old_leader_during_a_leadership_transfer_is_accepted_after_the_transfer()
    {
        ScriptedEnsemble cluster = new();
        ScriptedMember leader = cluster.Leader;
        ScriptedMember successor = cluster.Followers[0];
        TestClient earlier = cluster.Followers[1].Connect();
        cluster.Settle();
        leader.HoldApplying();
        TestClient back = leader.Accept();
        back.SendConnect(new ConnectRequest(0, 0, 30_000, earlier.SessionId, earlier.Handshake.Password, false));
        cluster.Drain();
        Assert.Equal(0, back.Waiting);

        leader.RunIteration(replica => Assert.True(replica.Ensemble!.TransferLeadershipTo(successor.Sid)));
        cluster.Until(() => successor.IsLeading, "the successor leads");
        leader.ResumeApplying();
        Assert.Equal(earlier.SessionId, back.ReadConnectResponse().SessionId);
        Assert.Equal("/b", back.CreateOrFail("/b"));
        Assert.Equal(CloseReason.None, back.Closed);
    }

    /// <summary>An Apache server hangs permanently if the commit of its write overtakes the response to its earlier sync.</summary>
    [Fact]
    public void Requests_of_an_Apache_follower_are_answered_in_order_after_a_failed_leadership_transfer()
    {
        ScriptedEnsemble cluster = new(protocolVersion: LearnerInfo.ApacheVersion);
        ScriptedMember leader = cluster.Leader;
        ScriptedMember apache = cluster.Followers[1];
        TestClient writer = apache.Connect();
        TestClient reader = apache.Connect();
        cluster.StallTransfer(cluster.Followers[0], leader.Connect());
        Zxid first = leader.Replica!.Ensemble!.History.Last.Next;
        writer.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        reader.Send(OpCode.Sync, new SyncRequest("/"));
        writer.Send(OpCode.Create, new CreateRequest("/b", [], Acl.Open, CreateMode.Persistent));
        cluster.Drain();
        apache.Received.Clear();
        foreach (TestClient client in new[] { writer, reader, writer })
            Assert.Equal(ErrorCode.Ok, client.Next().Error);
        Assert.Equal(
            [
                (QuorumPacketType.Proposal, first), (QuorumPacketType.Commit, first), (QuorumPacketType.Sync, Zxid.Zero),
                (QuorumPacketType.Proposal, first.Next), (QuorumPacketType.Commit, first.Next),
            ],
            apache.Received);
    }

    private sealed class Busy
    {
        private readonly ScriptedEnsemble _cluster;
        private readonly Random _random;
        private readonly List<(ScriptedMember Member, TestClient Client)> _clients = [];
        private readonly Dictionary<TestClient, Queue<(int Xid, OpCode Type)>> _sent = [];
        private readonly List<string> _created = [];
        private int _lastPath;

        public Busy(ScriptedEnsemble cluster, Random random)
        {
            _cluster = cluster;
            _random = random;
            foreach (ScriptedMember member in cluster.Members)
            {
                for (int i = 0; i < 2; i++)
                    Add(member, member.Connect());
            }
        }

        public void Leave(ScriptedMember member)
        {
            foreach ((ScriptedMember _, TestClient client) in _clients.Where(pair => pair.Member == member))
                _sent.Remove(client);
            _clients.RemoveAll(pair => pair.Member == member);
        }

        public void Go(int steps)
        {
            for (int i = 0; i < steps; i++)
            {
                if (_random.Next(3) == 0)
                    Ask();
                _cluster.Step();
                foreach ((ScriptedMember _, TestClient client) in _clients)
                    Read(client);
            }
        }

        public void Finish()
        {
            _cluster.Until(
                () =>
                {
                    foreach ((ScriptedMember _, TestClient client) in _clients)
                        Read(client);
                    return _sent.Values.All(static queue => queue.Count == 0);
                },
                "everything is answered");
            _cluster.Settle();
            foreach (ScriptedMember member in _cluster.Members.Where(static member => member.Replica is not null))
                Assert.All(_created, path => Assert.NotNull(member.Replica!.State.Tree.Find(path)));
            Assert.NotEmpty(_created);
        }

        private void Add(ScriptedMember member, TestClient client)
        {
            _clients.Add((member, client));
            _sent.Add(client, new Queue<(int, OpCode)>());
        }

        private void Ask()
        {
            (ScriptedMember _, TestClient client) = _clients[_random.Next(_clients.Count)];
            switch (_random.Next(5))
            {
                case 0:
                    _sent[client].Enqueue((client.Send(OpCode.Sync, new SyncRequest("/")), OpCode.Sync));
                    break;
                case 1:
                    _sent[client].Enqueue((client.Send(OpCode.Exists, new ExistsRequest("/", false)), OpCode.Exists));
                    break;
                default:
                    string path = $"/w{++_lastPath}";
                    _sent[client].Enqueue((client.Send(OpCode.Create, new CreateRequest(path, [], Acl.Open, CreateMode.Persistent)), OpCode.Create));
                    break;
            }
        }

        private void Read(TestClient client)
        {
            if (client.Closed != CloseReason.None)
                Assert.Fail($"Session {client.SessionId:x} was disconnected ({client.Closed}).\n  {_cluster}");
            while (client.Waiting > 0)
            {
                Reply reply = client.Next();
                (int xid, OpCode type) = _sent[client].Dequeue();
                Assert.Equal((xid, ErrorCode.Ok, type), (reply.Header.Xid, reply.Error, type));
                if (type == OpCode.Create)
                    _created.Add(reply.Read<CreateResponse>().Path);
            }
        }
    }
}
