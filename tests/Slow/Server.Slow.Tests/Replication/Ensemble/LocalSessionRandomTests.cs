using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Sessions;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>
/// Seeded random runs with read-only clients and local sessions that write, upgrade, disconnect and reconnect to any member, while members
/// crash, are partitioned and transfer leadership.
/// </summary>
public sealed class LocalSessionRandomTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 25)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_session_is_either_local_or_global_and_keeps_its_acknowledged_znodes(int seed)
    {
        ScriptedEnsemble world = new(
            seed,
            observers: 1,
            options: static options => options with { LocalSessions = true, UpgradesLocalSessions = true, ReadOnlyMode = true });
        Run run = new(world, new Random(seed));
        for (int i = 0; i < 1500; i++)
            run.Act();
        run.Finish();
    }

    private sealed class Run(ScriptedEnsemble world, Random chance)
    {
        private readonly List<Client> _clients = [];
        private readonly List<(long Session, string Path, bool IsEphemeral)> _acknowledged = [];
        private readonly HashSet<long> _closed = [];
        private int _lastPath;

        public void Act()
        {
            switch (chance.Next(100))
            {
                case < 5:
                    Connect();
                    break;
                case < 20:
                    Create();
                    break;
                case < 24:
                    End();
                    break;
                case < 25:
                    Disturb();
                    break;
                case < 26:
                    Repair();
                    break;
                case < 27:
                    world.Pass(chance.Next(1500));
                    break;
                default:
                    for (int steps = chance.Next(6); steps >= 0; steps--)
                        world.Step();
                    break;
            }

            foreach (Client client in _clients)
                Read(client);
            foreach (ScriptedMember member in world.Members)
                Check(member);
        }

        public void Finish()
        {
            Repair();
            world.Settle();
            foreach (Client client in _clients)
                Read(client);
            world.Settle();
            foreach (ScriptedMember member in world.Members)
            {
                Check(member);
                CommittedOnly(member);
            }

            Assert.NotEmpty(_acknowledged);
            Assert.Contains(_acknowledged, static created => created.IsEphemeral);
        }

        private void CommittedOnly(ScriptedMember member)
        {
            Replica replica = member.Replica!;
            Assert.False(replica.IsReadOnly);
            foreach ((long session, string path, bool isEphemeral) in _acknowledged)
            {
                bool lives = replica.State.Sessions.TryGet(session, out _);
                Assert.Equal(!isEphemeral || lives, replica.State.Tree.Find(path) is not null);
            }

            Assert.All(_closed, id => Assert.False(replica.State.Sessions.TryGet(id, out _)));
            Assert.All(replica.State.Tree.Indexes.SessionsWithEphemerals(), owner => Assert.True(replica.State.Sessions.TryGet(owner, out _)));
        }

        private static void Check(ScriptedMember member)
        {
            if (member.Replica is not { } replica)
                return;

            foreach (Session session in replica.LocalSessions)
            {
                Assert.Equal(member.Sid, session.Id >> 56);
                Assert.True(session.IsLocal);
                Assert.True(!replica.IsServing || session.IsUpgrading || !replica.State.Sessions.TryGet(session.Id, out _));
                Assert.True(replica.IsReadOnly || !session.IsReadOnly);
            }

            foreach (ClientLink link in replica.Links)
            {
                if (link is not { Stage: LinkStage.Serving, Session: { } session } || !replica.IsServing)
                    continue;
                bool isKnown = session.IsLocal
                    ? replica.LocalSessions.Contains(session)
                    : replica.State.Sessions.TryGet(session.Id, out Session? known) && ReferenceEquals(known, session);
                Assert.True(isKnown, $"{member}: session {session.Id:x} of a connection is in no table");
            }
        }

        private void Connect()
        {
            ScriptedMember[] running = [.. world.Members.Where(static member => member.Replica is not null)];
            Client[] gone = [.. _clients.Where(static client => client.IsConnected && client.Link.Closed != CloseReason.None)];
            _clients.RemoveAll(static client => client.Link.Closed != CloseReason.None);
            if (_clients.Count >= 8 || running.Length == 0)
                return;

            ScriptedMember member = running[chance.Next(running.Length)];
            Client? earlier = gone.Length > 0 && chance.Next(3) > 0 ? gone[0] : null;
            if (earlier is not null && chance.Next(3) > 0 && world[earlier.Id >> 56].Replica is not null)
                member = world[earlier.Id >> 56];
            TestClient link = member.Accept();
            link.SendConnect(new ConnectRequest(0, 0, 5_000, earlier?.Id ?? 0, earlier?.Link.Handshake.Password ?? new byte[16], chance.Next(2) == 0));
            _clients.Add(new Client(link));
        }

        private void Create()
        {
            if (Pick() is not { } client)
                return;
            bool isEphemeral = chance.Next(3) == 0;
            string path = $"/w{++_lastPath}";
            client.Sent.Enqueue((path, isEphemeral));
            client.Link.Send(OpCode.Create, new CreateRequest(path, [], Acl.Open, isEphemeral ? CreateMode.Ephemeral : CreateMode.Persistent));
        }

        private void End()
        {
            if (Pick() is not { } client)
                return;
            switch (chance.Next(3))
            {
                case 0:
                    client.Sent.Enqueue((null, false));
                    client.Link.Send(OpCode.CloseSession, default(EmptyRecord));
                    break;
                case 1:
                    client.Link.Disconnect();
                    _clients.Remove(client);
                    break;
                default:
                    client.Sent.Enqueue(("", false));
                    client.Link.Send(OpCode.Exists, new ExistsRequest("/", false));
                    break;
            }
        }

        private void Disturb()
        {
            if (!world.Members.All(static m => m.Replica is { IsServing: true }))
                return;

            ScriptedMember member = world[1 + chance.Next(4)];
            switch (chance.Next(4))
            {
                case 0:
                    world.Crash(member);
                    break;
                case 1:
                    world.Isolate(member);
                    break;
                case 2:
                    foreach (ScriptedMember other in world.Members)
                        world.Isolate(other);
                    break;
                default:
                    world.Members.First(static member => member.IsLeading).Turn(replica => replica.Ensemble!.HandOverTo(world.Followers[0].Sid));
                    break;
            }
        }

        private void Repair()
        {
            world.Heal();
            foreach (ScriptedMember member in world.Members.Where(static member => member.Replica is null))
                member.Start();
        }

        private Client? Pick()
        {
            Client[] open = [.. _clients.Where(static client => client.IsConnected && client.Link.Closed == CloseReason.None)];
            return open.Length == 0 ? null : open[chance.Next(open.Length)];
        }

        private void Read(Client client)
        {
            if (!client.IsConnected)
            {
                if (client.Link.Waiting == 0)
                    return;
                client.Link.Handshake = client.Link.ReadConnectResponse();
                client.IsConnected = client.Id != 0;
            }

            while (client.Link.Waiting > 0)
            {
                Reply reply = client.Link.Next();
                (string? path, bool isEphemeral) = client.Sent.Dequeue();
                if (client.Link.Handshake.ReadOnly == true && path is { Length: > 0 })
                {
                    Assert.Equal(ErrorCode.NotReadOnly, reply.Error);
                    continue;
                }

                Assert.True(reply.Error == ErrorCode.Ok, $"session {client.Id:x}: {path} {reply.Error} at {reply.Zxid:x}");
                if (path is null)
                    _closed.Add(client.Id);
                else if (path.Length > 0)
                    _acknowledged.Add((client.Id, path, isEphemeral));
            }
        }
    }

    private sealed class Client(TestClient link)
    {
        public TestClient Link { get; } = link;

        public long Id => Link.SessionId;

        public bool IsConnected { get; set; }

        public Queue<(string? Path, bool IsEphemeral)> Sent { get; } = new();
    }
}
