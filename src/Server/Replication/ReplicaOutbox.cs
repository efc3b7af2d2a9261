using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>
/// The effects of one turn. The runtime must carry out all of them, in this order: log entries, output of dirty links, closes. Then it
/// clears the outbox.
/// </summary>
internal sealed class ReplicaOutbox(LogBatch log)
{
    /// <summary>The turn's serialized transactions.</summary>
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

    /// <summary>Whether the last entry of <see cref="Log"/> queues for a lock that has just changed hands. Only a standalone server sets it.</summary>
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

/// <summary>The subject of a <see cref="TraceEvent"/>.</summary>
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

    /// <summary>The leader has replaced a client's value in <c>/zookeeper</c> with the identity. The id is that value's zxid.</summary>
    IdentityRecovered,

    /// <summary><c>/zookeeper</c> has a client's value, and the leader knows no earlier identity. The id is that value's zxid.</summary>
    IdentityLost,

    /// <summary>The wait for new sessions after a restore has begun. The id is its length in milliseconds.</summary>
    RestoreHold,

    /// <summary>The server has started or stopped serving clients.</summary>
    ServiceChanged,
    Note,
}

/// <summary>An event that the core reports.</summary>
/// <param name="Kind">The subject.</param>
/// <param name="Id">The session, connection, server or transaction concerned.</param>
/// <param name="Detail">Text for the log.</param>
internal readonly record struct TraceEvent(TraceKind Kind, long Id, string Detail);
