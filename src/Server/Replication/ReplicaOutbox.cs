using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>
/// The effects of one loop iteration. The runtime must write the log entries, send the dirty links' output and close links, in that order,
/// and then clear the outbox.
/// </summary>
internal sealed class ReplicaOutbox(LogBatch log)
{
    /// <summary>The serialized transactions to append to the log.</summary>
    public LogBatch Log { get; } = log;

    /// <summary>The links that have new output or must be closed, each listed once.</summary>
    public List<ClientLink> Dirty { get; } = [];

    /// <summary>Events for the log, tests and the simulator. The core has no logger.</summary>
    public List<TraceEvent> Trace { get; } = [];

    /// <summary>Requests that took at least <see cref="ReplicaOptions.SlowRequestMilliseconds"/>.</summary>
    public List<SlowRequest> SlowRequests { get; } = [];

    /// <summary>Records for the audit log. Always empty unless <see cref="ReplicaOptions.Audits"/> is set.</summary>
    public List<AuditRecord> Audit { get; } = [];

    public List<ClosedSession> ClosedSessions { get; } = [];

    /// <summary>Standalone only: whether the last entry of <see cref="Log"/> adds a waiter to a lock that has just been released.</summary>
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

    /// <summary>A client has written to <c>/zookeeper</c>, and the leader knows no earlier identity. The id is that write's zxid.</summary>
    IdentityLost,

    /// <summary>New sessions are blocked for a while after a restore. The id is the duration in milliseconds.</summary>
    RestoreHold,

    /// <summary>The server has started or stopped serving clients.</summary>
    ServiceChanged,
    Note,
}

/// <summary>An event that the replica reports for logging.</summary>
/// <param name="Id">The session, connection, server or transaction that the event concerns.</param>
internal readonly record struct TraceEvent(TraceKind Kind, long Id, string Detail);
