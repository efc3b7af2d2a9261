using System.Net;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests;

/// <summary>
/// Drives a replica in memory with a manual clock. Log writes are durable immediately unless <see cref="AutoPersist"/> is off.
/// </summary>
internal sealed class ReplicaDriver : IClientHost
{
    private long _lastLink;
    private Zxid _logged;

    public ReplicaDriver(ReplicaOptions? options = null, RecoveredState? state = null)
    {
        Options = options ?? new ReplicaOptions { TickMilliseconds = 2000, SessionIdSeedMilliseconds = 1_000_000 };
        Replica = new Replica(Options, state ?? new RecoveredState());
        _logged = Replica.LastProcessed;
        RunIteration(() => { });
    }

    public ReplicaOptions Options { get; }

    public Replica Replica { get; }

    /// <summary>The monotonic clock in milliseconds.</summary>
    public long Now { get; set; } = 5_000_000;

    /// <summary>The wall clock in milliseconds.</summary>
    public long Wall => Now + 1_700_000_000_000 + WallOffset;

    /// <summary>How far the wall clock has been set forward, or back if negative, in milliseconds.</summary>
    public long WallOffset { get; set; }

    /// <summary>Whether the log is persisted at the end of every call to <c>RunIteration</c>.</summary>
    public bool AutoPersist { get; set; } = true;

    public List<byte[]> Log { get; } = [];

    public List<TraceEvent> Trace { get; } = [];

    public List<AuditRecord> Audit { get; } = [];

    public List<SlowRequest> SlowRequests { get; } = [];

    public List<ClosedSession> ClosedSessions { get; } = [];

    public IEnumerable<Transaction> Transactions => Log.Select(static entry => TransactionCodec.Read(entry));

    /// <summary>Runs one event loop iteration of the replica, and then writes the new log entries and delivers the replies.</summary>
    public void RunIteration(Action inputs)
    {
        Replica.BeginIteration(new ReplicaTime(Now, Wall));
        inputs();
        ProcessOutput();
        if (AutoPersist)
            Persist();
    }

    /// <summary>Tells the replica that its log is durable up to the given zxid, or to its end by default.</summary>
    public void Persist(Zxid? upTo = null)
    {
        Replica.BeginIteration(new ReplicaTime(Now, Wall));
        Replica.LogPersisted(upTo ?? _logged);
        ProcessOutput();
    }

    public void Advance(long milliseconds)
    {
        Now += milliseconds;
        RunIteration(Replica.Tick);
    }

    /// <summary>Opens a connection without sending a handshake.</summary>
    public TestClient Accept(string address = "127.0.0.1", string? certificateSubject = null)
    {
        var link = new ClientLink(++_lastLink, new IPEndPoint(IPAddress.Parse(address), 40_000));
        RunIteration(() => Replica.Accept(link, certificateSubject));
        return new TestClient(this, link);
    }

    /// <summary>Opens a connection with a new session.</summary>
    public TestClient Connect(int timeout = 10_000, string address = "127.0.0.1", string? certificateSubject = null)
    {
        TestClient client = Accept(address, certificateSubject);
        client.SendConnect(new ConnectRequest(0, 0, timeout, 0, new byte[16], false));
        client.Handshake = client.ReadConnectResponse();
        return client;
    }

    void IClientHost.Deliver(ClientLink link, byte[] frame) => RunIteration(() => Replica.Receive(link, frame));

    void IClientHost.Drop(ClientLink link) => RunIteration(() => Replica.Disconnected(link));

    /// <summary>Returns immediately, because this driver has no background activity.</summary>
    void IClientHost.WaitFor(Func<bool> condition)
    {
    }

    /// <summary>Replays this replica's log into a new state, as a restart would.</summary>
    public RecoveredState Recover()
    {
        var state = new RecoveredState();
        foreach (byte[] entry in Log)
            state.Replay(entry);
        return state;
    }

    private void ProcessOutput()
    {
        ReplicaOutbox outbox = Replica.Outbox;
        foreach (LogEntrySpan span in outbox.Log.Entries)
        {
            Log.Add(outbox.Log.Bytes.WrittenSpan.Slice(span.Offset, span.Length).ToArray());
            Assert.True(span.Zxid > _logged, "log entries come in zxid order");
            _logged = span.Zxid;
        }

        Trace.AddRange(outbox.Trace);
        Audit.AddRange(outbox.Audit);
        SlowRequests.AddRange(outbox.SlowRequests);
        ClosedSessions.AddRange(outbox.ClosedSessions);
        outbox.Clear();
    }
}
