using System.Net;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Simulation.Ensemble;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>Connects test clients to one simulated server, and records what the server does.</summary>
internal sealed class ScriptedMember : IClientHost
{
    private readonly ScriptedEnsemble _ensemble;
    private readonly List<(ClientLink Link, Queue<byte[]> Frames)> _clients = [];

    public ScriptedMember(ScriptedEnsemble ensemble, SimulatedServer server)
    {
        (_ensemble, Server) = (ensemble, server);
        server.IterationCompleted += Record;
        server.PacketReceived += (type, zxid) => Received.Add((type, zxid));
    }

    public SimulatedServer Server { get; }

    public long Sid => Server.Sid;

    /// <summary>The server's replica, or null while the server is down.</summary>
    public Replica? Replica => Server.Replica;

    public bool IsLeading => Server.IsLeading;

    public bool IsDiskBusy => Server.IsDiskBusy;

    public bool IsDiskHeld
    {
        get => Server.DiskJobs.IsHeld;
        set => Server.DiskJobs.IsHeld = value;
    }

    public Zxid LastDurable => Server.Shadow.Durable;

    /// <summary>The durable history, including the part that a received snapshot covers.</summary>
    public List<(Zxid Zxid, byte[] Bytes)> Log =>
        [.. Server.Shadow.Entries.Take(Server.Shadow.DurableCount).Select(entry => (entry.Zxid, _ensemble.Entries[entry.Zxid]))];

    /// <summary>The packets received from other members.</summary>
    public List<(QuorumPacketType Type, Zxid Zxid)> Received { get; } = [];

    /// <summary>The log messages of the consensus layer.</summary>
    public List<string> Trace { get; } = [];

    public List<TraceEvent> TraceEvents { get; } = [];

    public override string ToString() => Server.ToString();

    public void Start() => Server.Start();

    /// <summary>Writes an entry to the log of a server that has never run.</summary>
    public void Preload(Zxid zxid, byte[] entry)
    {
        _ensemble.Entries[zxid] = entry;
        Server.Preload(zxid, entry);
    }

    public void RunIteration(Action<Replica> inputs)
    {
        Server.RunIteration(inputs);
        DeliverFrames();
    }

    /// <summary>Keeps the server from applying commits, with a read that gets no time and must be answered before the next write.</summary>
    public void HoldApplying()
    {
        TestClient client = Connect();
        Replica!.ResponseBudget = new NoShare();
        client.Send(OpCode.Delete, new DeleteRequest("/missing", -1));
        client.Send(OpCode.Exists, new ExistsRequest("/missing", false));
        client.Send(OpCode.Delete, new DeleteRequest("/missing", -1));
        _ensemble.Drain();
    }

    public void ResumeApplying()
    {
        Replica!.ResponseBudget = null;
        RunIteration(static replica => replica.ProcessWaiting());
    }

    /// <summary>Opens a connection without a handshake.</summary>
    public TestClient Accept()
    {
        var link = new ClientLink(++_ensemble.LastLink, new IPEndPoint(IPAddress.Loopback, 40_000));
        _clients.Add((link, new Queue<byte[]>()));
        RunIteration(replica => replica.Accept(link));
        return new TestClient(this, link);
    }

    /// <summary>Opens a connection with a new session.</summary>
    public TestClient Connect(int timeout = 30_000, long seen = 0)
    {
        TestClient client = Open(new ConnectRequest(0, seen, timeout, 0, new byte[16], false));
        Assert.NotEqual(0, client.SessionId);
        return client;
    }

    /// <summary>Opens another connection for an existing session.</summary>
    public TestClient Reattach(TestClient earlier, long seen = 0) =>
        Open(new ConnectRequest(0, seen, 30_000, earlier.SessionId, earlier.Handshake.Password, false));

    public void DisconnectClients()
    {
        foreach ((ClientLink link, _) in _clients)
            link.RequestClose(CloseReason.Stopping);
        _clients.Clear();
    }

    /// <summary>Passes queued frames to the replica until it stops reading.</summary>
    public void DeliverFrames()
    {
        while (_clients.Find(IsReadable) is ({ } link, { } frames))
            Server.RunIteration(replica => replica.Receive(link, frames.Dequeue()));
    }

    void IClientHost.Deliver(ClientLink link, byte[] frame)
    {
        _clients.Find(client => client.Link == link).Frames?.Enqueue(frame);
        DeliverFrames();
    }

    void IClientHost.Drop(ClientLink link)
    {
        if (_clients.RemoveAll(client => client.Link == link) > 0)
            RunIteration(replica => replica.Disconnected(link));
    }

    void IClientHost.WaitFor(Func<bool> condition) => _ensemble.Until(condition, $"a frame from server {Sid}");

    private static bool IsReadable((ClientLink Link, Queue<byte[]> Frames) client) =>
        client is { Frames.Count: > 0, Link: { AwaitsSession: false, IsHeld: false, Close: CloseReason.None } };

    private TestClient Open(ConnectRequest request)
    {
        TestClient client = Accept();
        client.SendConnect(request);
        client.Handshake = client.ReadConnectResponse();
        return client;
    }

    private void Record(Replica replica)
    {
        TraceEvents.AddRange(replica.Outbox.Trace);
        Trace.AddRange(replica.Ensemble!.Outbox.Trace.Select(static trace => trace.Detail));
        for (int i = 0; i < replica.Ensemble.Outbox.Log.Entries.Count; i++)
            _ensemble.Entries[replica.Ensemble.Outbox.Log.Entries[i].Zxid] = replica.Ensemble.Outbox.Log[i].ToArray();
    }

    private sealed class NoShare : IResponseBudget
    {
        public bool TryTake(ClientLink link, int length) => false;
    }
}
