using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>
/// The effects of one event loop iteration. The runtime must write the log entries, send the output of the connections in
/// <see cref="Dirty"/> and close those that are marked for closing, in that order. It must then clear the outbox.
/// </summary>
internal sealed class ReplicaOutbox(LogBatch log)
{
    /// <summary>The serialized transactions to append to the log.</summary>
    public LogBatch Log { get; } = log;

    /// <summary>The links that have new output or must be closed, each listed once.</summary>
    public List<ClientLink> Dirty { get; } = [];

    /// <summary>Diagnostic events for the server log, tests and the simulator. They are data because the replica has no logger.</summary>
    public List<TraceEvent> Trace { get; } = [];

    public List<SlowRequest> SlowRequests { get; } = [];

    /// <summary>Records for the audit log. Always empty unless <see cref="ReplicaOptions.Audits"/> is set.</summary>
    public List<AuditRecord> Audit { get; } = [];

    public List<ClosedSession> ClosedSessions { get; } = [];

    /// <summary>
    /// Whether the last entry of <see cref="Log"/> creates an ephemeral znode right after a sibling was deleted, as when a client releases
    /// a lock and queues for it again. Only a standalone server sets this. It may then briefly delay writing the entry.
    /// </summary>
    public bool JoinsQueue { get; set; }

    public void MarkDirty(ClientLink link)
    {
        if (link.IsDirty)
            return;

        link.IsDirty = true;
        Dirty.Add(link);
    }

    public void Clear()
    {
        foreach (ClientLink link in Dirty)
            link.IsDirty = false;
        Dirty.Clear();
        Trace.Clear();
        Audit.Clear();
        ClosedSessions.Clear();
        SlowRequests.Clear();
        Log.Clear();
        JoinsQueue = false;
    }
}

internal enum TraceKind
{
    SessionOpened,
    SessionReattached,
    SessionClosed,
    SessionExpired,
    SessionRefused,
    ProtocolViolation,
    AuthenticationFailed,
    ContainerReaped,
    SequenceNearlyExhausted,
    SequenceExhausted,
    QuotaExceeded,

    /// <summary>A transaction's digest differs from the tree's, so this member's tree or the leader's is damaged.</summary>
    DigestMismatch,

    /// <summary>The leader has put back an overwritten ensemble identity. The id is the zxid of the write that overwrote it.</summary>
    IdentityRecovered,

    /// <summary>A client overwrote <c>/zookeeper</c>, and the leader knows no identity to put back. The id is that write's zxid.</summary>
    IdentityLost,

    /// <summary>
    /// New sessions are blocked for a while after a restore from a backup. The event's id is the duration in milliseconds.
    /// </summary>
    RestoreHold,

    /// <summary>The server has started or stopped serving clients.</summary>
    ServiceChanged,
    Note,
}

/// <summary>An event that the replica reports for logging.</summary>
/// <param name="Id">The session, connection, server or transaction that the event concerns.</param>
internal readonly record struct TraceEvent(TraceKind Kind, long Id, string Detail);
