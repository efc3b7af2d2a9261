using Coordination.Protocol;

namespace Coordination.Server.Replication;

/// <summary>
/// The requests that are in flight under one leader, and the session state that is valid only under that leader. When the leader changes,
/// <see cref="UnfinishedRequests"/> replaces the whole object, so that no stale state carries over.
/// </summary>
internal sealed class RequestsInFlight
{
    /// <summary>Leader: the proposals that are not applied yet, in zxid order.</summary>
    public Queue<Proposal> Proposals { get; } = new();

    /// <summary>The sum of <see cref="Proposal.ClientBytes"/> over <see cref="Proposals"/>.</summary>
    public long ProposedBytes { get; set; }

    public ForwardedRequests Forwarded { get; } = new();

    public Queue<PendingSync> Syncs { get; } = new();

    /// <summary>
    /// For each <c>sync</c> request that the leader has confirmed, oldest first, the zxid that this server must apply before it replies.
    /// </summary>
    public Queue<Zxid> ConfirmedSyncs { get; } = new();

    public WaitingReconnects Reconnects { get; } = new();

    /// <summary>Leader: for each session whose createSession is proposed but not applied, the server that its client uses.</summary>
    public Dictionary<long, (long Sid, Zxid MovedAt)> Openings { get; } = [];

    /// <summary>Leader: one cache per learner, with the auth identities of that learner's clients.</summary>
    public List<LearnerRelay> Relays { get; } = [];

    /// <summary>Observer master: maps each session that reconnected to this member or one of its observers to that server's id.</summary>
    public Dictionary<long, long> MovedWithin { get; } = [];

    public bool HasWrites => Proposals.Count > 0 || Forwarded.Count > 0;

    /// <summary>Whether the oldest write cannot be applied yet, because earlier reads on its connection must be answered first.</summary>
    public bool IsBlockedByReads =>
        (Proposals.TryPeek(out Proposal oldest) && oldest.Link is { HasDeferredReads: true, Stage: LinkStage.Serving }) || Forwarded.IsBlockedByReads;

    public void SessionEnded(long session)
    {
        MovedWithin.Remove(session);
        foreach (LearnerRelay relay in Relays)
            relay.Forget(session);
    }

    /// <summary>Saves the requests of this server's own clients for the next leader. The forwarded writes are moved, not copied.</summary>
    public void Park(ParkedRequests parked)
    {
        Forwarded.MoveTo(parked);
        foreach (PendingSync sync in Syncs)
        {
            if (sync.Link is not null)
                parked.Add(sync);
            else if (sync.Query is { Link: { } link, Request: var request })
                parked.Add(new Reconnect(request.SessionId, link, request.TimeoutMilliseconds));
        }

        Reconnects.Park(parked);
    }

    /// <summary>Audits the abandoned writes as having an unknown outcome, because a later leader may still commit them.</summary>
    public void AuditAbandoned(ReplicaOutbox outbox)
    {
        foreach (Proposal proposal in Proposals)
            proposal.Audit?.Report(AuditResult.Invoked, outbox);
        Forwarded.AuditAbandoned(outbox);
    }
}
