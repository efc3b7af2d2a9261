using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>The state that all parts of a <see cref="Replica"/> share: settings, time, consensus, outbox and statistics.</summary>
internal sealed class ReplicaContext(ReplicaOptions options, IPeer peer, ReplicaStatistics statistics)
{
    public ReplicaOptions Options { get; } = options;

    public ResponseMemory ResponseMemory { get; } = new(options);

    public IPeer Peer { get; } = peer;

    /// <summary>
    /// Whether the server is standalone. Use this only where it treats clients differently; otherwise use <see cref="Peer"/>.
    /// </summary>
    public bool IsStandalone => Peer is StandalonePeer;

    /// <summary>The consensus layer of an ensemble member. Throws on a standalone server.</summary>
    public ZabPeer Ensemble => (ZabPeer)Peer;

    /// <summary>
    /// The effects of the current event loop iteration. In an ensemble, this outbox and the consensus layer's outbox share one batch of log
    /// entries, so that the entries from both stay in order.
    /// </summary>
    public ReplicaOutbox Outbox { get; } = new((peer as ZabPeer)?.Outbox.Log ?? new LogBatch());

    public ReplicaStatistics Statistics { get; } = statistics;

    /// <summary>
    /// The requests that wait for a commit or for the leader. The object is replaced after this member stops leading, following or
    /// observing, so do not keep a reference to it or to its collections.
    /// </summary>
    public RequestsInFlight InFlight { get; set; } = new();

    public ReplicaTime Time { get; set; }

    /// <summary>The time of the current event loop iteration in monotonic milliseconds.</summary>
    public long Now => Time.MonotonicMilliseconds;

    /// <summary>This member's server id; 0 on a standalone server.</summary>
    public long OwnSid { get; } = (peer as ZabPeer)?.Options.Sid ?? 0;

    /// <summary>Returns a reader that enforces the configured length limit.</summary>
    public JuteReader ReaderOf(ReadOnlySpan<byte> bytes) => new(bytes, Options.MaxBufferBytes);

    public void Trace(TraceKind kind, long id, string detail) => Outbox.Trace.Add(new TraceEvent(kind, id, detail));

    /// <summary>Describes a request for the audit log; null if auditing is off or does not cover the request.</summary>
    public AuditedWrite? Audit(ClientLink link, OpCode type, ReadOnlySpan<byte> frame) =>
        Options.Audits ? AuditedWrite.Describe(link, type, ReaderOf(frame[RequestHeader.Size..])) : null;

    public bool IsSlow(long receivedAt) => Now - receivedAt >= Options.SlowRequestMilliseconds;

    public void ReportSlow(ClientLink link, OpCode operation, string? path, long receivedAt) =>
        Outbox.SlowRequests.Add(new SlowRequest(link, link.SessionId, operation, path, Now - receivedAt));

    public void TraceService(string detail) => Trace(TraceKind.ServiceChanged, OwnSid, detail);
}
